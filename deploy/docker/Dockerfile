# An image of one broker, or of a restore. Build it from the repository's root:
#   docker build --file deploy/docker/Dockerfile --tag skep .

# Its glibc must be at least as new as that of the machine or image that built the program.
ARG BASE=debian:trixie-slim

FROM rust:1.100-trixie AS build
WORKDIR /source
COPY . .
# Shown by `skep --version`. The build context has no git history.
ARG SKEP_COMMIT
RUN ./distribution && mkdir /out && tar -xzf dist/skep-distribution-*.tar.gz --strip-components=1 -C /out

FROM ${BASE}
# Certificates to trust an S3 server by. OpenShift runs the image as any user of group 0.
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --system --uid 1000 --home-dir /usr/local/skep skep \
    && mkdir -p /usr/local/skep/data \
    && chown skep:0 /usr/local/skep/data \
    && chmod 770 /usr/local/skep/data
COPY --from=build /out /usr/local/skep
# If the base is too old for the program, the build fails here.
RUN /usr/local/skep/bin/skep --version
WORKDIR /usr/local/skep
USER 1000
ENV PATH="/usr/local/skep/bin:${PATH}" \
    ZEEBE_BROKER_DATA_DIRECTORY=/usr/local/skep/data
# The container's loopback is unreachable, so publishing a port is what opens it. Any configured address overrides this.
ENV SKEP_DEFAULT_ADDRESS=0.0.0.0
# The command 'healthcheck' tests readiness. It is no default HEALTHCHECK: Swarm would kill a restore, or a broker
# that waits for a quorum.
# Clients, by gRPC and REST; other brokers; management.
EXPOSE 26500 8080 26502 9600
VOLUME /usr/local/skep/data
# SIGTERM, which stops a container, stops the broker in order. With ZEEBE_RESTORE=true it restores instead of running.
ENTRYPOINT ["skep"]
CMD ["broker"]

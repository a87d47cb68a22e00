//! The keys of the HTTP ports.

use super::{Property, also, key, list, secret};

pub(super) const PROPERTIES: &[Property] = &[
    also(
        key(
            "management.endpoint.backups.enabled",
            "true",
            "Whether /actuator/backups is served (Zeebe 8.1's switch; there its default is false).",
        ),
        &["MANAGEMENT_ENDPOINTS_BACKUPS_ENABLED"],
    ),
    key(
        "management.endpoint.health.showDetails",
        "always",
        "Whether health responses list the node's problems: always or never. when-authorized means never.",
    ),
    key(
        "management.endpoints.enabledByDefault",
        "true",
        "false serves only the endpoints that have management.endpoint.ID.enabled or .access.",
    ),
    key(
        "management.endpoints.access.default",
        "unrestricted",
        "Access to endpoints without management.endpoint.ID.access: none, read-only or unrestricted.",
    ),
    key(
        "management.endpoints.access.maxPermitted",
        "unrestricted",
        "Upper limit for the access to every endpoint.",
    ),
    list(key(
        "management.endpoints.web.exposure.include",
        "*",
        "Endpoints that are served, separated by commas: backups, health, prometheus, partitions, exporting, exporters, rebalance, cluster, loggers, clock, jobstreams; * for all.",
    )),
    list(key(
        "management.endpoints.web.exposure.exclude",
        "",
        "Endpoints that are not served even if they are included; * for all.",
    )),
    key(
        "management.server.port",
        "9600",
        "Port of the management API (HTTP).",
    ),
    key(
        "management.server.address",
        "",
        "Address that the management API listens on. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.",
    ),
    key(
        "management.server.authentication.mode",
        "NONE",
        "With sign-in, the management API requires the credentials of a user or client, except for health probes and metrics, unless NONE is set explicitly, outside the distributed file. PERMISSIONS requires them only for changes. BASIC requires those of an operator, also without sign-in. Set it on every broker and gateway.",
    ),
    list(secret(
        "management.server.authentication.basic.users",
        "BASIC: the operators with their passwords, such as admin:secret,cron:other.",
    )),
    key(
        "management.server.ssl.enabled",
        "true",
        "Whether the management API uses TLS if it has a certificate.",
    ),
    key(
        "management.server.ssl.certificate",
        "",
        "PEM file with the certificate of the management API, and those of authorities between it and a root.",
    ),
    key(
        "management.server.ssl.certificatePrivateKey",
        "",
        "PEM file with the key of that certificate.",
    ),
    key(
        "management.server.ssl.trustCertificate",
        "",
        "PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.",
    ),
    key(
        "management.server.ssl.clientAuth",
        "",
        "need or want makes trustCertificate mandatory. With trustCertificate, client certificates are always required.",
    ),
    key(
        "server.port",
        "8080",
        "Port of the REST API. If it is given and management.server.port is not, the management API is served there as well, as in Zeebe 8.1, unless authentication is on.",
    ),
    key(
        "server.address",
        "",
        "Address that the REST API listens on. If not given, all addresses if the port requires credentials, otherwise 127.0.0.1.",
    ),
    list(key(
        "server.allowedHosts",
        "",
        "Host names that the REST API and the management API accept besides localhost and IP addresses, such as skep.example.com or *.example.com; * for all. If not given, the Host header is checked only on loopback connections without TLS.",
    )),
    list(key(
        "server.trustedProxies",
        "",
        "Addresses or networks of reverse proxies, such as 10.1.0.0/16, for the gRPC, REST and management APIs. Failed logins are counted by their X-Forwarded-For header, and their new connections are not rate-limited.",
    )),
    key(
        "server.ssl.enabled",
        "true",
        "Whether the REST API uses TLS if it has a certificate.",
    ),
    key(
        "server.ssl.certificate",
        "",
        "PEM file with the certificate of the REST API, and those of authorities between it and a root.",
    ),
    key(
        "server.ssl.certificatePrivateKey",
        "",
        "PEM file with the key of that certificate.",
    ),
    key(
        "server.ssl.trustCertificate",
        "",
        "PEM file with the certificates of authorities. Clients must show a certificate that one of them has signed. If not given, they need none.",
    ),
    key(
        "server.ssl.clientAuth",
        "",
        "need or want makes trustCertificate mandatory. With trustCertificate, client certificates are always required.",
    ),
    key(
        "camunda.rest.enabled",
        "true",
        "Whether the gateway serves the REST API. If the default port is taken, the broker starts without it.",
    ),
    key(
        "camunda.rest.console.enabled",
        "true",
        "Whether the port of the REST API serves the web console, too. docs/guides/console.md explains it.",
    ),
    key(
        "camunda.mcp.enabled",
        "false",
        "Whether the port of the REST API serves tools for AI agents at /mcp/cluster and /mcp/processes. docs/guides/mcp.md explains it.",
    ),
];

# Publishes the tag vX.Y.Z: packages as a GitHub release, wheels on PyPI, and the image and the Helm chart on ghcr.io.
# Nothing is published until all tests have passed. docs/guides/deployment.md names the settings that this needs.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
concurrency: release-${{ github.ref }}
defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    outputs:
      version: ${{ steps.names.outputs.version }}
      image: ${{ steps.names.outputs.image }}
      charts: ${{ steps.names.outputs.charts }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - id: names
        name: Compare the tag with Cargo.toml
        run: |
          version="$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -1)"
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but Cargo.toml has the version $version. Tag it v$version."
            exit 1
          fi
          # Registries accept only lower case.
          registry="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
          printf '%s\n' "version=$version" "image=$registry/skep" "charts=oci://$registry/charts" >>"$GITHUB_OUTPUT"

  test:
    needs: version
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: ./.github/actions/test-setup
      - run: .ci/run

  dependencies:
    needs: version
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: EmbarkStudios/cargo-deny-action@91bf2b620e09e18d6eb78b92e7861937469acedb # v2.0.17

  packages:
    needs: version
    runs-on: ubuntu-24.04
    # The Debian package's dependencies are those of this system.
    container: rust:1.100-bookworm
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - name: Install the toolchains
        run: |
          # The checkout belongs to another user, and the program's version names its commit.
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -q
          apt-get install -y -q --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user python3-venv
          rustup toolchain install
          rustup target add aarch64-unknown-linux-gnu
          tools/arm64 check
      - run: ./release
      - name: Require glibc 2.28 at most
        run: ls dist/*-manylinux_2_28_{x86_64,aarch64}.whl
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: packages
          path: |
            dist/*.tar.gz
            dist/*.deb
            dist/*.whl
            dist/SHA256SUMS

  chart:
    needs: version
    runs-on: ubuntu-24.04
    env:
      VERSION: ${{ needs.version.outputs.version }}
      IMAGE: ${{ needs.version.outputs.image }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: azure/setup-helm@1a275c3b69536ee54be43f2070a358922e12c8d4 # v4.3.1
      - run: tools/helm-package "$VERSION" "$IMAGE" dist
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: chart
          path: dist/*.tgz

  # On real machines of both kinds, without qemu.
  install:
    needs: [version, packages]
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, machine: x86_64, suffix: "" }
          - { runner: ubuntu-24.04-arm, machine: aarch64, suffix: -aarch64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    env:
      VERSION: ${{ needs.version.outputs.version }}
      IMAGE: ${{ needs.version.outputs.image }}
      MACHINE: ${{ matrix.machine }}
      SUFFIX: ${{ matrix.suffix }}
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: packages
          path: dist
      - name: Archive and wheel
        run: tools/package-tour "dist/skep-distribution-$VERSION$SUFFIX.tar.gz" dist/*_"$MACHINE".whl
      - name: Debian package
        if: matrix.machine == 'x86_64'
        run: |
          sudo apt-get install -y ./dist/skep_*.deb
          tools/package-tour /usr/bin/skep
      - name: Image
        run: |
          tar -xzf "dist/skep-image-$VERSION-$MACHINE.tar.gz" -C "$RUNNER_TEMP"
          context="$RUNNER_TEMP/skep-image-$VERSION-$MACHINE" tag="$IMAGE:$VERSION-$MACHINE"
          docker build --build-context build="$context" --tag "$tag" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label "org.opencontainers.image.version=$VERSION" \
            --label "org.opencontainers.image.revision=$GITHUB_SHA" "$context"
          docker run --rm --volume "$PWD:/source:ro" --entrypoint /source/tools/smoke-test "$tag" bin/skep
          docker save --output "image-$MACHINE.tar" "$tag"
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: image-${{ matrix.machine }}
          path: image-*.tar

  registry:
    needs: [version, test, dependencies, install, chart]
    runs-on: ubuntu-24.04
    permissions:
      packages: write
      id-token: write
      attestations: write
    env:
      VERSION: ${{ needs.version.outputs.version }}
      IMAGE: ${{ needs.version.outputs.image }}
      CHARTS: ${{ needs.version.outputs.charts }}
      TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          merge-multiple: true
      - uses: azure/setup-helm@1a275c3b69536ee54be43f2070a358922e12c8d4 # v4.3.1
      - id: image
        name: Push the image
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          for machine in x86_64 aarch64; do
            docker load --input "image-$machine.tar"
            docker push "$IMAGE:$VERSION-$machine"
          done
          docker buildx imagetools create --tag "$IMAGE:$VERSION" "$IMAGE:$VERSION-x86_64" "$IMAGE:$VERSION-aarch64"
          digest="$(docker buildx imagetools inspect "$IMAGE:$VERSION" --format '{{json .Manifest}}' | jq -r .digest)"
          echo "digest=$digest" >>"$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
        with:
          subject-name: ${{ env.IMAGE }}
          subject-digest: ${{ steps.image.outputs.digest }}
          push-to-registry: true
      - name: Push the chart
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm push "skep-$VERSION.tgz" "$CHARTS"

  github:
    needs: [version, registry]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
      attestations: write
    env:
      VERSION: ${{ needs.version.outputs.version }}
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: packages
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: chart
      - name: Check the files
        run: |
          sha256sum "skep-$VERSION.tgz" >>SHA256SUMS
          sha256sum --check SHA256SUMS
      - uses: actions/attest-build-provenance@96278af6caaf10aea03fd8d33a09a777ca52d62f # v3.2.0
        with:
          subject-checksums: SHA256SUMS
      - name: Create the release
        run: |
          options=(--verify-tag --title "Skep $VERSION")
          [[ $VERSION != *-* ]] || options+=(--prerelease)
          changelog="$GITHUB_SERVER_URL/$GH_REPO/blob/v$VERSION/CHANGELOG.md"
          gh release create "v$VERSION" "${options[@]}" --notes "Read the [changelog]($changelog) before you upgrade." ./*

  # Last, since PyPI never accepts a version twice.
  pypi:
    needs: github
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: packages
      - run: mkdir dist && mv ./*.whl dist/
      - uses: pypa/gh-action-pypi-publish@ed0c53931b1dc9bd32cbe73a98c7f6766f8a527e # v1.13.0

# The full test suite on Linux x86-64, smoke tests of the other platforms and of the image, and weekly long campaigns.
name: ci
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    # New advisories and fresh seeds need no change of ours.
    - cron: "17 5 * * 1"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: ./.github/actions/test-setup
      - run: .ci/run

  campaign:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/test-setup
      - run: ./test campaign

  platform:
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
      # On macOS, /bin/bash is version 3.2.
      - name: Build
        run: /bin/bash run --version
      - name: Pack and unpack
        run: |
          SKEP_PROGRAM=target/release/skep /bin/bash distribution
          tar -xzf dist/skep-distribution-*.tar.gz -C "$RUNNER_TEMP"
      - name: Smoke test
        run: /bin/bash tools/smoke-test "$RUNNER_TEMP"/skep-distribution-*/bin/skep

  image:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - run: docker build --file deploy/docker/Dockerfile --build-arg SKEP_COMMIT="${GITHUB_SHA::9}" --tag skep .
      - name: Third-party notices
        run: docker run --rm --entrypoint grep skep -q Zstandard THIRD-PARTY-NOTICES
      - name: Smoke test
        run: docker run --rm --volume "$PWD:/source:ro" --entrypoint /source/tools/smoke-test skep bin/skep

  dependencies:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@11d5960a326750d5838078e36cf38b85af677262 # v4.4.0
      - uses: EmbarkStudios/cargo-deny-action@91bf2b620e09e18d6eb78b92e7861937469acedb # v2.0.17

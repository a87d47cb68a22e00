name: Set up ./test
description: Provides micromamba and the languages of the clients, and caches Rust libraries and the tools that ./test installs.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@add3a49764cedee8ee24e82dfde87f5bc2914462 # v2.0.7
      with:
        init-shell: none
        micromamba-binary-path: ${{ runner.temp }}/micromamba/micromamba
    - run: |
        echo "$RUNNER_TEMP/micromamba" >>"$GITHUB_PATH"
        echo "SKEP_TOOLS=$HOME/.cache/skep/tools" >>"$GITHUB_ENV"
        rustup toolchain install
        "$RUNNER_TEMP/micromamba/micromamba" create -q -y -p "$RUNNER_TEMP/languages" --override-channels -c conda-forge \
          python=3.15 nodejs=26 openjdk=25 maven=3.10 go-nocgo=1.27
        echo "$RUNNER_TEMP/languages/bin" >>"$GITHUB_PATH"
        echo "JAVA_HOME=$RUNNER_TEMP/languages/lib/jvm" >>"$GITHUB_ENV"
      shell: bash
    - uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
    - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with:
        path: ~/.cache/skep/tools
        key: tools-${{ github.job }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('tests/**', 'tools/previous-build', 'examples/workers/**') }}

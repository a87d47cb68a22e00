name: Set up ./test
description: Provides micromamba, and caches Rust libraries and the tools that ./test installs.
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
      shell: bash
    - uses: Swatinem/rust-cache@6323deb102c322ba6fcbdcafc7e3dddab59af2b6 # v2.9.2
    - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
      with:
        path: ~/.cache/skep/tools
        key: tools-${{ github.job }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('tests/**', 'tools/previous-build', 'examples/workers/**') }}

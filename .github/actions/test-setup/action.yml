name: Set up ./test
description: Provides micromamba, and caches Rust libraries and the tools that ./test installs.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        micromamba-binary-path: ${{ runner.temp }}/micromamba/micromamba
    - run: |
        echo "$RUNNER_TEMP/micromamba" >>"$GITHUB_PATH"
        echo "SKEP_TOOLS=$HOME/.cache/skep/tools" >>"$GITHUB_ENV"
        rustup toolchain install
      shell: bash
    - uses: Swatinem/rust-cache@v2
    - uses: actions/cache@v4
      with:
        path: ~/.cache/skep/tools
        key: tools-${{ github.job }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('tests/**', 'tools/previous-build', 'examples/workers/**') }}

name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    # .ci/run gets the reference binaries and host tools from Debian's packages.
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      # Labs need to create namespaces and mounts.
      options: --privileged
    timeout-minutes: 90
    steps:
      - name: Install the build tools
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends build-essential ca-certificates curl git
      - uses: actions/checkout@v4
      - name: Install Rust
        run: |
          curl -fsS https://sh.rustup.rs | sh -s -- -y --profile minimal --component clippy,rustfmt
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - name: Run the gate
        shell: bash
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run

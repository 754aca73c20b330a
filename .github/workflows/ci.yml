name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    # .ci/run gets the reference binaries and host tools from Debian's packages.
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      # Labs need to create namespaces and mounts.
      options: --privileged
    timeout-minutes: 180
    steps:
      - name: Install the build tools
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends build-essential ca-certificates curl git valgrind
      - uses: actions/checkout@v4
        with:
          # The gate compares with an earlier commit to find the labs that changed.
          fetch-depth: 0
      - name: Install Rust
        run: |
          curl -fsS https://sh.rustup.rs | sh -s -- -y --profile minimal --component clippy,rustfmt
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - name: Run the gate, or at night all checks
        shell: bash
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
          SCRIPT: ${{ github.event_name == 'schedule' && '.ci/full' || '.ci/run' }}
        run: |
          git config --global --add safe.directory "$PWD"
          "$SCRIPT"

  spelling-and-dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - uses: crate-ci/typos@v1
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check bans licenses sources

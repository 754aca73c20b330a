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
    strategy:
      fail-fast: false
      matrix:
        command: >-
          ${{ fromJSON(github.event_name == 'schedule'
            && '[".ci/full tests user references", ".ci/full labs", ".ci/full mutate",
            ".ci/full dist platforms", ".ci/full class", ".ci/full upstream built"]' || '[".ci/run"]') }}
    env:
      # Warnings are errors, so a new release of clippy must not reach the gate by itself.
      RUSTUP_TOOLCHAIN: 1.95.0
    steps:
      - name: Install the build tools
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends build-essential bzip2 ca-certificates curl git valgrind
      - uses: actions/checkout@v4
        with:
          # The gate compares with an earlier commit to choose its tests and proofs.
          fetch-depth: 0
      - name: Install Rust
        run: |
          curl -fsS https://sh.rustup.rs | sh -s -- -y --profile minimal --component clippy,rustfmt \
            --default-toolchain "$RUSTUP_TOOLCHAIN"
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      # Keeps the compiled dependencies. Only main writes the cache, so pull requests can't evict it.
      - uses: Swatinem/rust-cache@v2
        with:
          save-if: ${{ github.event_name == 'push' }}
      - if: endsWith(matrix.command, 'built')
        uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Run the gate, or at night all checks
        shell: bash
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          git config --global --add safe.directory "$PWD"
          ${{ matrix.command }}

  oldest-rust:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - name: Check the program with the rust-version of Cargo.toml
        run: |
          version=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          rustup toolchain install "$version" --profile minimal
          cargo "+$version" check --locked --bin kubedrill

  spelling-and-dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - uses: crate-ci/typos@v1
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check bans licenses sources
      # Only at night: a new advisory must not fail an unrelated change.
      - if: github.event_name == 'schedule'
        uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories

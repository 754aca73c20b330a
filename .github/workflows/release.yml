name: Release

# A tag such as v0.2.0 publishes a release with one static binary per architecture, and the licence
# texts that must accompany it.
on:
  push:
    tags: ["v*"]
  # A manual run builds the binaries without publishing them.
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    strategy:
      matrix:
        include:
          - { machine: x86_64, runner: ubuntu-24.04 }
          - { machine: aarch64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    env:
      TARGET: ${{ matrix.machine }}-unknown-linux-musl
      PROGRAM: kubedrill-${{ matrix.machine }}
    steps:
      - uses: actions/checkout@v4
      - name: Install the target
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends musl-tools
          rustup toolchain install stable --profile minimal --target "$TARGET"
      - name: Build
        # ring needs a C compiler. For why the binary is not position-independent, see build.rs.
        run: |
          export "CC_${TARGET//-/_}=musl-gcc"
          RUSTFLAGS="-C relocation-model=static" \
            cargo build --profile dist --locked --bin kubedrill --target "$TARGET"
          install -D "target/$TARGET/dist/kubedrill" "dist/$PROGRAM"
      - name: Test the binary in an empty directory
        run: |
          if readelf --dynamic "dist/$PROGRAM" | grep NEEDED; then exit 1; fi
          sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
          cd "$(mktemp -d)"
          cp "$GITHUB_WORKSPACE/dist/$PROGRAM" kubedrill
          ./kubedrill doctor
          ./kubedrill verify etcd-backup-restore
      - name: Collect the licence texts
        run: |
          mkdir licenses
          cp LICENSE-* NOTICE licenses
          .ci/licenses >licenses/THIRD-PARTY
          cp /usr/share/doc/musl/copyright licenses/THIRD-PARTY-musl
          tar -czf "dist/$PROGRAM-licenses.tar.gz" licenses
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ env.PROGRAM }}
          path: dist/
          if-no-files-found: error

  release:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: dist
          merge-multiple: true
      - name: Publish the binaries with their checksums
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          cd dist
          sha256sum kubedrill-* | tee SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --generate-notes \
            kubedrill-* SHA256SUMS

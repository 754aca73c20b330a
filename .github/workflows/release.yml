name: Release

# A tag such as v0.2.0 publishes a release with one static binary per architecture, and the licence
# texts that must accompany it. It also publishes a container image for both architectures.
on:
  push:
    tags: ["v*"]
  # A manual run builds the binaries and the images without publishing them.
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
          export KUBEDRILL_XTERM=$RUNNER_TEMP/xterm
          .ci/xterm "$KUBEDRILL_XTERM"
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
      - name: Build the image from that binary
        run: |
          program=$RUNNER_TEMP/program
          install -D "dist/$PROGRAM" "$program/usr/local/bin/kubedrill"
          install -D -m 644 -t "$program/usr/share/doc/kubedrill" licenses/*
          docker build -f Containerfile --build-context "program=$program" -t "$PROGRAM" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker save "$PROGRAM" | gzip >"$RUNNER_TEMP/$PROGRAM.tar.gz"
      - name: Test the image
        run: |
          run=(docker run --rm --security-opt seccomp=unconfined
            --security-opt apparmor=unconfined --security-opt systempaths=unconfined)
          "${run[@]}" "$PROGRAM" doctor
          "${run[@]}" "$PROGRAM" verify --quick etcd-backup-restore prepare-a-machine
          "${run[@]}" --detach --name desk -p 127.0.0.1:7680:7680 "$PROGRAM"
          curl --fail --silent --show-error --retry 20 --retry-delay 1 --retry-all-errors \
            --output /dev/null http://127.0.0.1:7680/xterm/xterm.mjs
          docker stop desk
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.machine }}
          path: ${{ runner.temp }}/${{ env.PROGRAM }}.tar.gz
          if-no-files-found: error

  image:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: image-*
          merge-multiple: true
      - name: Publish both images under one name
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          name=ghcr.io/${GITHUB_REPOSITORY,,}
          image=$name:$GITHUB_REF_NAME
          for machine in x86_64 aarch64; do
            docker load --input "kubedrill-$machine.tar.gz"
            docker tag "kubedrill-$machine" "$image-$machine"
            docker push "$image-$machine"
          done
          docker buildx imagetools create --tag "$image" --tag "$name:latest" \
            "$image-x86_64" "$image-aarch64"

  release:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: kubedrill-*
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

name: Set up kubedrill
description: Puts kubedrill on the PATH, and checks that the runner can run labs. See book/src/class.md.

inputs:
  release-url:
    description: >-
      Download kubedrill from this release, such as
      https://github.com/OWNER/kubedrill/releases/download/v0.2.0, and check it against the
      release's SHA256SUMS. Without this and `path`, it is built from the action's own sources.
    default: ""
  sha256:
    description: The checksum that the download or the file at `path` must have.
    default: ""
  path:
    description: Use this file as kubedrill.
    default: ""
  run-labs:
    description: >-
      `true` allows user namespaces on a GitHub-hosted runner, and runs `kubedrill doctor`.
      A job that only writes reports can say `false`.
    default: "true"

runs:
  using: composite
  steps:
    - name: Choose where kubedrill comes from
      id: source
      shell: bash
      env:
        RELEASE_URL: ${{ inputs.release-url }}
        SHA256: ${{ inputs.sha256 }}
        PROGRAM: ${{ inputs.path }}
        RUN_LABS: ${{ inputs.run-labs }}
      run: |
        fail() { echo "::error::$1"; exit 1; }
        [ "$RUNNER_OS" = Linux ] || fail "kubedrill needs a Linux runner"
        [[ $RUN_LABS =~ ^(true|false)$ ]] || fail "run-labs must be true or false"
        [[ $SHA256 =~ ^([0-9a-f]{64})?$ ]] || fail "sha256 must be 64 lower-case hexadecimal digits"
        [ -z "$RELEASE_URL" ] || [ -z "$PROGRAM" ] || fail "give either release-url or path, not both"
        [ -z "$PROGRAM" ] || [ -f "$PROGRAM" ] || fail "path must be a file"
        if [ -n "$RELEASE_URL$PROGRAM" ]; then
          echo build=false >>"$GITHUB_OUTPUT"
        else
          [ -z "$SHA256" ] || fail "sha256 needs release-url or path: a build has no known checksum"
          cd "$GITHUB_ACTION_PATH"
          sources=$(find Cargo.* build.rs labs src -type f -print0 | LC_ALL=C sort -z |
            xargs -0 sha256sum | sha256sum)
          # A program that was built with a newer C library doesn't start with an older one.
          libc=$(getconf GNU_LIBC_VERSION)
          printf '%s\n' build=true "key=kubedrill-$(uname -m)-${libc// /-}-${sources%% *}" >>"$GITHUB_OUTPUT"
        fi

    - name: Download or copy kubedrill
      if: steps.source.outputs.build == 'false'
      shell: bash
      env:
        RELEASE_URL: ${{ inputs.release-url }}
        SHA256: ${{ inputs.sha256 }}
        PROGRAM: ${{ inputs.path }}
      run: |
        fail() { echo "::error::$1"; exit 1; }
        download() {
          curl --fail --silent --show-error --location --retry 3 --proto =https,file \
            --proto-redir =https --output "$work/$1" --url "${RELEASE_URL%/}/$1" ||
            fail "could not download $1; release-url must be the https address of a release's files"
        }
        check() {
          actual=$(sha256sum <"$PROGRAM" | cut -d ' ' -f 1)
          [ "$actual" = "$1" ] || fail "kubedrill has the checksum $actual, which is not the one in $2"
        }
        work=$(mktemp -d -p "$RUNNER_TEMP")
        if [ -n "$RELEASE_URL" ]; then
          name=kubedrill-$(uname -m)
          download SHA256SUMS
          download "$name"
          PROGRAM=$work/$name
          check "$(awk -v name="$name" '$2 == name { print $1 }' "$work/SHA256SUMS")" SHA256SUMS
        fi
        [ -z "$SHA256" ] || check "$SHA256" "the input sha256"
        install -D -- "$PROGRAM" "$RUNNER_TEMP/kubedrill-bin/kubedrill"

    - name: Look for an earlier build
      id: cache
      if: steps.source.outputs.build == 'true'
      uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/kubedrill-bin
        key: ${{ steps.source.outputs.key }}

    - name: Build kubedrill
      if: steps.source.outputs.build == 'true' && steps.cache.outputs.cache-hit != 'true'
      shell: bash
      run: |
        command -v cargo >/dev/null ||
          { echo "::error::building kubedrill needs Rust; install it, or give release-url or path"; exit 1; }
        cd "$GITHUB_ACTION_PATH"
        export CARGO_TARGET_DIR=$RUNNER_TEMP/kubedrill-build
        cargo build --release --locked --bin kubedrill
        install -D "$CARGO_TARGET_DIR/release/kubedrill" "$RUNNER_TEMP/kubedrill-bin/kubedrill"

    # Not at the end of the job: by then, other people's scripts have run on this machine.
    - name: Save the build
      if: steps.source.outputs.build == 'true' && steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/kubedrill-bin
        key: ${{ steps.source.outputs.key }}

    - name: Put kubedrill on the PATH
      shell: bash
      run: |
        "$RUNNER_TEMP/kubedrill-bin/kubedrill" --version
        echo "$RUNNER_TEMP/kubedrill-bin" >>"$GITHUB_PATH"

    # A self-hosted runner outlives the job, so its settings are left to its owner.
    - name: Allow user namespaces
      if: inputs.run-labs == 'true' && runner.environment == 'github-hosted'
      shell: bash
      run: |
        # In a container, there is usually no sudo, and the settings are the host's.
        command -v sudo >/dev/null || exit 0
        if [ "$(sysctl -n kernel.apparmor_restrict_unprivileged_userns 2>/dev/null)" = 1 ]; then
          kubedrill doctor --apparmor-profile >"$RUNNER_TEMP/kubedrill.apparmor"
          sed -i "s|^profile kubedrill [^ ]*|profile kubedrill $RUNNER_TEMP/kubedrill-bin/kubedrill|" \
            "$RUNNER_TEMP/kubedrill.apparmor"
          sudo apparmor_parser --replace "$RUNNER_TEMP/kubedrill.apparmor"
        fi
        if ! command -v newuidmap >/dev/null; then
          sudo apt-get -qq update
          sudo apt-get -qq install --yes uidmap
        fi

    - name: Check that labs can run
      if: inputs.run-labs == 'true'
      shell: bash
      run: kubedrill doctor

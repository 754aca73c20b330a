name: Release

# A tag such as v0.2.0 publishes the files that .ci/release builds.
on:
  push:
    tags: ["v*"]
  # A manual run builds the files without publishing them.
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - run: sudo --preserve-env env "PATH=$PATH" .ci/release
      - run: sudo .ci/platform debian
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: target/publish/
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
          name: release
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --generate-notes ./*

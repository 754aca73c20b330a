# Tests that the labs and packs grade correctly. README.md lists the settings.
name: Prove the labs

on:
  push:
    paths-ignore: ["submissions/**"]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: prove-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  prove:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - name: Check the settings
        env:
          REPOSITORY: ${{ vars.KUBEDRILL_REPOSITORY }}
        run: |
          [ -n "$REPOSITORY" ] ||
            { echo "::error::set the variable KUBEDRILL_REPOSITORY; see README.md"; exit 1; }
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/checkout@v6
        with:
          repository: ${{ vars.KUBEDRILL_REPOSITORY }}
          ref: ${{ vars.KUBEDRILL_REF }}
          path: .kubedrill
          persist-credentials: false
      - uses: ./.kubedrill
        with:
          release-url: ${{ vars.KUBEDRILL_RELEASE_URL }}
      - name: Check the files
        # Status 1 means that there are only warnings.
        run: kubedrill lint labs --format github || [ $? = 1 ]
      - name: Run every solution and wrong turn, and take each exam
        run: kubedrill verify labs labs/packs

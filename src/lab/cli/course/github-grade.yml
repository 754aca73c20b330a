# Grades submissions/ASSIGNMENT against labs/packs/ASSIGNMENT.toml. README.md lists the settings.
name: Grade the class

# Only by hand. Never add pull_request or pull_request_target: whoever can change the files that
# this workflow runs can read the secret and choose the grades.
on:
  workflow_dispatch:
    inputs:
      assignment:
        description: The name of a pack in labs/packs, and of its folder in submissions
        default: homework-1
        required: true

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  # Builds kubedrill once for all shards, and gives them the same commit of it.
  prepare:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    outputs:
      commit: ${{ steps.kubedrill.outputs.commit }}
    steps:
      - name: Check the settings
        env:
          PRIVATE: ${{ github.event.repository.private }}
          REPOSITORY: ${{ vars.KUBEDRILL_REPOSITORY }}
          HAS_SECRET: ${{ secrets.KUBEDRILL_SECRET != '' }}
        run: |
          fail() { echo "::error::$1"; exit 1; }
          [ "$PRIVATE" = true ] || fail "make this repository private: everybody could read the grades"
          [ -n "$REPOSITORY" ] || fail "set the variable KUBEDRILL_REPOSITORY; see README.md"
          [ "$HAS_SECRET" = true ] || fail "set the secret KUBEDRILL_SECRET; see README.md"
      - uses: actions/checkout@v6
        id: kubedrill
        with:
          repository: ${{ vars.KUBEDRILL_REPOSITORY }}
          ref: ${{ vars.KUBEDRILL_REF }}
          path: .kubedrill
          persist-credentials: false
      - uses: ./.kubedrill
        with:
          release-url: ${{ vars.KUBEDRILL_RELEASE_URL }}
          run-labs: false

  grade:
    needs: prepare
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        # For more machines, count on: [1, 2, 3, 4].
        shard: [1, 2]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/checkout@v6
        with:
          repository: ${{ vars.KUBEDRILL_REPOSITORY }}
          ref: ${{ needs.prepare.outputs.commit }}
          path: .kubedrill
          persist-credentials: false
      - uses: ./.kubedrill
        with:
          release-url: ${{ vars.KUBEDRILL_RELEASE_URL }}
      # After "Re-run failed jobs". Unlike `name`, a pattern may match nothing.
      - name: Fetch the results of the last attempt
        uses: actions/download-artifact@v8
        with:
          pattern: results-${{ matrix.shard }}
          merge-multiple: true
          path: ${{ runner.temp }}/results
      - name: Grade
        # Less than the job has, which leaves time to keep the results.
        timeout-minutes: 150
        env:
          ASSIGNMENT: ${{ inputs.assignment }}
          SHARD: ${{ matrix.shard }}/${{ strategy.job-total }}
          KUBEDRILL_SECRET: ${{ secrets.KUBEDRILL_SECRET }}
        run: |
          kubedrill grade "labs/packs/$ASSIGNMENT.toml" --class "submissions/$ASSIGNMENT" \
            --shard "$SHARD" --results "$RUNNER_TEMP/results" --time-limit 300 --no-fail
      - name: Keep the results
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: results-${{ matrix.shard }}
          path: ${{ runner.temp }}/results
          overwrite: true
          if-no-files-found: ignore
          retention-days: 30

  report:
    needs: [prepare, grade]
    # Also if a shard has failed: the report says what is missing.
    if: ${{ !cancelled() && needs.prepare.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          repository: ${{ vars.KUBEDRILL_REPOSITORY }}
          ref: ${{ needs.prepare.outputs.commit }}
          path: .kubedrill
          persist-credentials: false
      - uses: ./.kubedrill
        with:
          release-url: ${{ vars.KUBEDRILL_RELEASE_URL }}
          run-labs: false
      - uses: actions/download-artifact@v8
        with:
          pattern: results-*
          path: results
      - name: Write the gradebook
        run: |
          mkdir -p results gradebook
          status=0
          kubedrill report results --format csv >gradebook/grades.csv || status=$?
          kubedrill report results --format html >gradebook/report.html || status=$?
          kubedrill report results --format markdown >>"$GITHUB_STEP_SUMMARY" || status=$?
          exit "$status"
      - name: Keep the gradebook
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: gradebook
          path: gradebook
          overwrite: true
          retention-days: 30

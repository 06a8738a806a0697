# Rehearses a pull request's rollout on temporary Debian or Ubuntu machines with real daemons. It needs no secrets and contacts no host. The workflow
# "comment" adds the result to the review. To turn rehearsals off, set the repository variable QUORATE_REHEARSAL to "false".
name: rehearsal
on:
  pull_request:
  merge_group:
    types: [checks_requested]

permissions: {}

concurrency:
  group: rehearsal-${{ github.event.pull_request.number || github.ref }}
  cancel-in-progress: true

jobs:
  # Using root is safe, because the runner is discarded afterwards and the author of a pull request can already run anything on it.
  rehearse:
    if: vars.QUORATE_REHEARSAL != 'false'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read # to check out the revision
    env:
      BASE: ${{ github.event.merge_group.base_sha || 'HEAD^1' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup

      # There is nothing to rehearse if no host changes, or if the review rejects the change.
      - name: Check whether a host changes
        id: review
        run: node_modules/.bin/quorate comment --dry-run --base "$BASE" >/dev/null

      - name: Install the rehearsal's dependencies
        if: steps.review.outputs.hosts != '0' && steps.review.outputs.stop != 'true'
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends debian-archive-keyring iputils-ping mmdebstrap procps systemd-container

      - name: Rehearse the rollout
        if: steps.review.outputs.hosts != '0' && steps.review.outputs.stop != 'true'
        run: |
          set -o pipefail
          mkdir -p "$RUNNER_TEMP/rehearsal"
          sudo env "PATH=$PATH" GITHUB_ACTIONS=true node_modules/.bin/quorate rehearse --base "$BASE" \
            --report "$RUNNER_TEMP/rehearsal/rehearsal.json" --format markdown |
            tee "$RUNNER_TEMP/rehearsal/rehearsal.md" "$GITHUB_STEP_SUMMARY"

      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: ${{ !cancelled() }}
        with:
          name: rehearsal
          path: ${{ runner.temp }}/rehearsal
          if-no-files-found: ignore

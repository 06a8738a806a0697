# Shows what a pull request changes on the hosts, and how it would be rolled out. It needs no secrets and contacts no host, so it works for forks.
# The workflow "comment" posts the results. In a merge queue, the same checks run on the queued commit, and no comment is posted.
# The rehearsal runs separately, in rehearsal.yml.
name: pull-request
on:
  pull_request:
  merge_group:
    types: [checks_requested]

permissions: {}

concurrency:
  group: pull-request-${{ github.event.pull_request.number || github.ref }}
  cancel-in-progress: true

jobs:
  review:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read # to check out the revision
    env:
      # GitHub checks out the pull request's merge commit, whose first parent is the current head of the target branch. A merge queue
      # may add several commits, so it names its base.
      BASE: ${{ github.event.merge_group.base_sha || 'HEAD^1' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup

      # The next deployment includes commits that are merged but not yet deployed, and may be held by one that failed.
      - name: Fetch the deployed and unfinished refs
        env:
          GH_TOKEN: ${{ github.token }}
        run: bash .github/actions/deployed.sh fetch

      - name: Check the lab
        run: |
          mkdir -p "$RUNNER_TEMP/review"
          # Exit code 1 means that the lab has errors. The second run annotates the affected lines.
          node_modules/.bin/quorate check --json >"$RUNNER_TEMP/review/problems.json" || [ "$?" = 1 ]
          node_modules/.bin/quorate check

      - name: Render every host
        run: node_modules/.bin/quorate render --out "$RUNNER_TEMP/review/bundles"

      - name: Show what changes
        run: |
          set -o pipefail
          node_modules/.bin/quorate diff --base "$BASE" --json >"$RUNNER_TEMP/review/changes.json"
          node_modules/.bin/quorate diff --base "$BASE" --format markdown | tee "$RUNNER_TEMP/review/changes.md"

      - name: Show the rollout
        run: |
          set -o pipefail
          # Exit code 4 means that the rollout is refused. The second run prints the reason.
          node_modules/.bin/quorate plan --base "$BASE" --json >"$RUNNER_TEMP/review/rollout.json" || [ "$?" = 4 ]
          node_modules/.bin/quorate plan --base "$BASE" | tee "$RUNNER_TEMP/review/plan.txt"

      - name: Write the job summary
        id: summary
        if: ${{ !cancelled() }}
        env:
          QUORATE_DEPLOY: ${{ vars.QUORATE_DEPLOY }}
        run: node_modules/.bin/quorate comment --review "$RUNNER_TEMP/review" --dry-run >>"$GITHUB_STEP_SUMMARY"

      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: ${{ !cancelled() }}
        with:
          name: review
          path: ${{ runner.temp }}/review
          if-no-files-found: ignore

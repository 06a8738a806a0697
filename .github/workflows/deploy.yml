# Deploys the main branch to the hosts. Disabled until the repository variable QUORATE_DEPLOY is "true", or "manual" to deploy only when someone
# runs this workflow. The environment "production" needs the secrets SSH_KEY (a private key that the hosts accept) and SOPS_AGE_KEY (decrypts
# lab/secrets.yaml). A private repository on GitHub Free has no environment secrets, so use repository secrets there. If the hosts are not
# reachable from the internet, set the variable QUORATE_RUNNER to a runner in the lab, or the secret WIREGUARD to a WireGuard configuration.
#
# If the lab has many independent cells, the variable QUORATE_CELLS sets how many are deployed in parallel, each in its own job. The job "deploy"
# then has nothing left to change, and reports the result for all hosts.
#
# A deployment that does not finish on all hosts blocks the next one. To continue, run this workflow manually with a commit in "at".
name: deploy
on:
  push:
    branches: [main]
  workflow_dispatch:
    inputs:
      at:
        description: 'The commit to deploy: an older one to roll back, or the newest to continue after a failed deployment. Defaults to the head of the branch'
        default: ''

permissions: {}

# Deployments run one at a time. A running one is never cancelled, because that could leave a host in the middle of a step. Queued ones are not
# cancelled either: by default, GitHub replaces a queued run with a newer one, so a merge could displace a manual rollback. "max" queues up to 100
# runs (docs.github.com, "Control the concurrency of workflows and jobs").
concurrency:
  group: deploy
  cancel-in-progress: false
  queue: max

jobs:
  # Runs before any host is contacted, so that no other commit is deployed automatically if the remaining jobs fail.
  begin:
    if: vars.QUORATE_DEPLOY == 'true' || (vars.QUORATE_DEPLOY == 'manual' && github.event_name == 'workflow_dispatch')
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write # to mark the commit as unfinished
    outputs:
      commit: ${{ steps.commit.outputs.commit }}
      marked: ${{ steps.mark.outputs.marked }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false

      - name: Resolve the commit
        id: commit
        env:
          AT: ${{ inputs.at }}
        run: |
          commit=$(git rev-parse --verify --end-of-options "${AT:-HEAD}^{commit}")
          echo "commit=$commit" >>"$GITHUB_OUTPUT"

      - name: Mark the commit as unfinished
        id: mark
        env:
          GH_TOKEN: ${{ github.token }}
          COMMIT: ${{ steps.commit.outputs.commit }}
        run: |
          marked=$(bash .github/actions/deployed.sh begin "$COMMIT")
          echo "marked=$marked" >>"$GITHUB_OUTPUT"

  # Lists the cells that change. The first deployment, and a deployment of an older commit, are not split into cells.
  plan:
    needs: begin
    if: vars.QUORATE_CELLS != '' && inputs.at == ''
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read # to check out the revision
    outputs:
      cells: ${{ steps.plan.outputs.cells }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup

      - name: Fetch the deployed ref
        env:
          GH_TOKEN: ${{ github.token }}
        run: bash .github/actions/deployed.sh fetch

      # One job per cell, or per several cells if GitHub's job limit would be exceeded. If there is no safe order, the job "deploy" reports why.
      - name: List the cells
        id: plan
        run: |
          base=$(git for-each-ref --format='%(objectname)' refs/quorate/deployed)
          [ -n "$base" ] && node_modules/.bin/quorate plan --base "$base" --json >"$RUNNER_TEMP/plan.json" || exit 0
          cells=$(jq -c '(.cells // {} | keys) as $all | ($all | length / 256 | ceil) as $each |
            if ($all | length) < 2 then [] else [range(0; $all | length; $each) as $at | $all[$at:$at + $each] | join(" ")] end' \
            "$RUNNER_TEMP/plan.json")
          echo "cells=$cells" >>"$GITHUB_OUTPUT"

  cells:
    needs: plan
    if: needs.plan.outputs.cells != '' && needs.plan.outputs.cells != '[]'
    strategy:
      # A cell that fails is rolled back automatically. The other cells must not be cancelled halfway.
      fail-fast: false
      max-parallel: ${{ fromJSON(vars.QUORATE_CELLS || '1') }}
      matrix:
        cells: ${{ fromJSON(needs.plan.outputs.cells || '[]') }}
    runs-on: ${{ vars.QUORATE_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 360 # the maximum on GitHub's runners
    environment: production
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup

      - name: Fetch the deployed and unfinished refs
        env:
          GH_TOKEN: ${{ github.token }}
        run: bash .github/actions/deployed.sh fetch

      - name: Connect to the lab's network
        env:
          WIREGUARD: ${{ secrets.WIREGUARD }}
        run: bash .github/actions/vpn.sh up

      - name: Write the SSH key to a private file
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
        run: |
          : "${SSH_KEY:?is empty. Add it as an environment secret, or as a repository secret if the repository is private on GitHub Free}"
          umask 077
          printf '%s\n' "$SSH_KEY" >"$RUNNER_TEMP/identity"

      - name: Deploy these cells
        id: deploy
        env:
          SOPS_AGE_KEY: ${{ secrets.SOPS_AGE_KEY }}
          QUORATE_TIME_LIMIT: 285 # minutes; leaves time to finish the running steps before the job is killed
          CELLS: ${{ matrix.cells }}
        run: |
          read -ra cells <<<"$CELLS"
          node_modules/.bin/quorate deploy --apply --cells "${cells[@]}" --identity "$RUNNER_TEMP/identity" --json \
            --artifacts "$RUNNER_TEMP/outcome.json" >"$RUNNER_TEMP/outcome.json"

      - name: Delete the SSH key and disconnect
        if: always()
        run: |
          rm -f "$RUNNER_TEMP/identity"
          bash .github/actions/vpn.sh down

      - name: Delete the outcome if it contains a secret
        if: always() && steps.deploy.outputs.leak == 'true'
        run: rm -f "$RUNNER_TEMP/outcome.json"

      # Needed to report a failed cell, because the job "deploy" does not run in that case.
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: failure()
        with:
          name: outcome
          path: ${{ runner.temp }}/outcome.json
          if-no-files-found: ignore
          overwrite: true

  deploy:
    needs: [begin, plan, cells]
    if: "!cancelled() && needs.begin.result == 'success' && !contains(needs.*.result, 'failure') && !contains(needs.*.result, 'cancelled')"
    runs-on: ${{ vars.QUORATE_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 360 # the maximum on GitHub's runners
    environment: production
    permissions:
      contents: read # to check out the revision
    outputs:
      from: ${{ steps.before.outputs.deployed }}
      to: ${{ steps.after.outputs.deployed }}
      unfinished-from: ${{ steps.before.outputs.unfinished }}
      unfinished-to: ${{ steps.after.outputs.unfinished }}
      # The refs are moved only if this output is set. A runner that is lost does not set it.
      seen: ${{ steps.after.outputs.seen }}
      exit: ${{ steps.deploy.outputs.exit || steps.deploy.outcome }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup

      # quorate reads these refs to find the previous hosts and to decide whether it may start, and updates them locally. A mark set by this run says nothing
      # about the hosts, so it is hidden from quorate, which sets it again at the first step. A run that starts no step therefore blocks no later run.
      - name: Fetch the deployed and unfinished refs
        id: before
        env:
          GH_TOKEN: ${{ github.token }}
          OWN: ${{ needs.begin.outputs.marked == 'made' && github.run_attempt == 1 && needs.cells.result == 'skipped' }}
        run: |
          bash .github/actions/deployed.sh fetch
          {
            echo "deployed=$(git for-each-ref --format='%(objectname)' refs/quorate/deployed)"
            echo "unfinished=$(git for-each-ref --format='%(objectname)' refs/quorate/unfinished)"
          } >>"$GITHUB_OUTPUT"
          [ "$OWN" != true ] || git update-ref -d refs/quorate/unfinished

      # An error in the current lab must not prevent a rollback.
      - name: Check the lab
        if: inputs.at == ''
        run: node_modules/.bin/quorate check

      - name: Connect to the lab's network
        env:
          WIREGUARD: ${{ secrets.WIREGUARD }}
        run: bash .github/actions/vpn.sh up

      - name: Write the SSH key to a private file
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
        run: |
          : "${SSH_KEY:?is empty. Add it as an environment secret, or as a repository secret if the repository is private on GitHub Free}"
          umask 077
          printf '%s\n' "$SSH_KEY" >"$RUNNER_TEMP/identity"

      - name: Deploy
        id: deploy
        env:
          SOPS_AGE_KEY: ${{ secrets.SOPS_AGE_KEY }}
          QUORATE_TIME_LIMIT: 285 # minutes; leaves time to finish the running steps before the job is killed
          AT: ${{ inputs.at && needs.begin.outputs.commit }}
        run: |
          exit=0
          node_modules/.bin/quorate deploy --apply ${AT:+--at "$AT"} --identity "$RUNNER_TEMP/identity" --json \
            --artifacts "$RUNNER_TEMP/outcome.json" >"$RUNNER_TEMP/outcome.json" || exit=$?
          echo "exit=$exit" >>"$GITHUB_OUTPUT"
          exit "$exit"

      - name: Read the updated refs
        id: after
        if: always() && steps.before.outcome == 'success'
        run: |
          {
            echo "deployed=$(git for-each-ref --format='%(objectname)' refs/quorate/deployed)"
            echo "unfinished=$(git for-each-ref --format='%(objectname)' refs/quorate/unfinished)"
            echo "seen=yes"
          } >>"$GITHUB_OUTPUT"

      - name: Delete the SSH key and disconnect
        if: always()
        run: |
          rm -f "$RUNNER_TEMP/identity"
          bash .github/actions/vpn.sh down

      # Neither the job summary nor an artifact may show a leaked secret.
      - name: Delete the outcome if it contains a secret
        if: always() && steps.deploy.outputs.leak == 'true'
        run: rm -f "$RUNNER_TEMP/outcome.json"

      - name: Write the job summary
        if: always()
        env:
          COMMIT: ${{ needs.begin.outputs.commit }}
          EXIT: ${{ steps.deploy.outputs.exit || steps.deploy.outcome }}
          HELD: ${{ steps.after.outputs.seen == 'yes' && steps.after.outputs.unfinished == '' && 'no' || 'yes' }}
        run: |
          node_modules/.bin/quorate announce --outcome "$RUNNER_TEMP/outcome.json" --commit "$COMMIT" --exit "$EXIT" --held "$HELD" --dry-run \
            >>"$GITHUB_STEP_SUMMARY"

      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: outcome
          path: ${{ runner.temp }}/outcome.json
          if-no-files-found: ignore

  # Pushes the refs to the origin. This job can write to the repository, so it gets no lab secrets and installs nothing.
  record:
    needs: [begin, deploy]
    if: always() && needs.begin.result == 'success'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: write # to move the refs, and to prepare a revert branch
    outputs:
      revert: ${{ steps.revert.outputs.revert }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false

      - name: Move the refs
        if: needs.deploy.outputs.seen == 'yes'
        env:
          GH_TOKEN: ${{ github.token }}
          FROM: ${{ needs.deploy.outputs.from }}
          TO: ${{ needs.deploy.outputs.to }}
          UNFINISHED_FROM: ${{ needs.deploy.outputs.unfinished-from }}
          UNFINISHED_TO: ${{ needs.deploy.outputs.unfinished-to }}
        run: |
          bash .github/actions/deployed.sh move deployed "$FROM" "$TO"
          bash .github/actions/deployed.sh move unfinished "$UNFINISHED_FROM" "$UNFINISHED_TO"

      - name: Prepare a revert branch
        id: revert
        if: always() && needs.deploy.result != 'success'
        env:
          GH_TOKEN: ${{ github.token }}
          COMMIT: ${{ needs.begin.outputs.commit }}
        run: |
          bash .github/actions/deployed.sh fetch
          revert=$(bash .github/actions/deployed.sh revert "$COMMIT")
          echo "revert=$revert" >>"$GITHUB_OUTPUT"

  # Reports the result. This job cannot write to any branch and gets no lab secrets.
  announce:
    needs: [begin, deploy, record]
    if: always() && needs.begin.result == 'success'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read # to check out the revision
      deployments: write # to record the result
      issues: write # to keep an issue open after a failed deployment
      pull-requests: write # to comment on the merged pull request
      statuses: write # to set the commit status
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup

      # A runner that was lost leaves no outcome, which is also reported.
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        continue-on-error: true
        with:
          name: outcome
          path: ${{ runner.temp }}/outcome

      - name: Report the result
        env:
          GITHUB_TOKEN: ${{ github.token }}
          COMMIT: ${{ needs.begin.outputs.commit }}
          EXIT: ${{ needs.deploy.outputs.exit }}
          REVERT: ${{ needs.record.outputs.revert || 'none' }}
          HELD: ${{ needs.record.result == 'success' && needs.deploy.outputs.seen == 'yes' && needs.deploy.outputs.unfinished-to == '' && 'no' || 'yes' }}
        run: |
          node_modules/.bin/quorate announce --outcome "$RUNNER_TEMP/outcome/outcome.json" --commit "$COMMIT" --exit "$EXIT" \
            --revert "$REVERT" --held "$HELD"

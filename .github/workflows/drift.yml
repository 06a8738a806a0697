# Compares the hosts with the last deployment every day, and keeps one issue open while they differ. Disabled until the repository variable
# QUORATE_DRIFT is "true". The environment "drift" needs the secret SSH_KEY. If the hosts are not reachable from the internet, add the secret WIREGUARD
# or set QUORATE_RUNNER to a runner in the lab. Do not require a reviewer, or every nightly run waits for approval. The lab's secrets are not needed.
name: drift
on:
  schedule:
    - cron: '17 4 * * *'
  workflow_dispatch:

permissions: {}

concurrency:
  group: drift
  cancel-in-progress: false

jobs:
  drift:
    if: vars.QUORATE_DRIFT == 'true'
    runs-on: ${{ vars.QUORATE_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 15
    environment: drift
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup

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

      # Exit code 1 means that drift was found, which is not a failure of this run.
      - name: Check for drift
        run: |
          node_modules/.bin/quorate drift --identity "$RUNNER_TEMP/identity" --json >"$RUNNER_TEMP/drift.json" || [ "$?" = 1 ]

      - name: Delete the SSH key and disconnect
        if: always()
        run: |
          rm -f "$RUNNER_TEMP/identity"
          bash .github/actions/vpn.sh down

      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: drift
          path: ${{ runner.temp }}/drift.json
          if-no-files-found: ignore

  announce:
    needs: drift
    if: "!cancelled() && needs.drift.result != 'skipped'"
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read # to check out the revision
      issues: write # to keep an issue open while there is drift
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup

      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: drift
          path: ${{ runner.temp }}/drift

      - name: Report the drift
        env:
          GITHUB_TOKEN: ${{ github.token }}
        run: node_modules/.bin/quorate announce --drift "$RUNNER_TEMP/drift/drift.json"

# Restores the newest backup of every guest that has "backup", tries it and removes it, once a week; the run fails where one is no good. Off until the
# repository's variable QUORATE_RESTORE_TEST is "true". The environment "upkeep" is set up as "drift" is.
name: restore-test
on:
  schedule:
    - cron: '41 5 * * 6'
  workflow_dispatch:

permissions: {}

# quorate has one lock. In the queue of deployments, a merge waits for this run and is deployed afterwards.
concurrency:
  group: deploy
  cancel-in-progress: false
  queue: max

jobs:
  restore-test:
    if: vars.QUORATE_RESTORE_TEST == 'true'
    runs-on: ${{ vars.QUORATE_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 350
    environment: upkeep
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup

      - name: Enter the lab's network
        env:
          WIREGUARD: ${{ secrets.WIREGUARD }}
        run: bash .github/actions/vpn.sh up

      - name: Keep the key where only this job reads it
        env:
          SSH_KEY: ${{ secrets.SSH_KEY }}
        run: |
          umask 077
          printf '%s\n' "$SSH_KEY" >"$RUNNER_TEMP/identity"

      - name: Restore and try
        run: node_modules/.bin/quorate restore-test --apply --identity "$RUNNER_TEMP/identity"

      - name: Forget the key
        if: always()
        run: |
          rm -f "$RUNNER_TEMP/identity"
          bash .github/actions/vpn.sh down

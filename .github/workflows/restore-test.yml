# Once a week, restores the newest backup of every guest that has "backup", tests the restored guest and removes it. The run fails if a backup is
# unusable. Disabled until the repository variable QUORATE_RESTORE_TEST is "true". Set up the environment "upkeep" in the same way as "drift".
name: restore-test
on:
  schedule:
    - cron: '41 5 * * 6'
  workflow_dispatch:

permissions: {}

# quorate has a single lock, so this run shares the deployment queue. A merge waits for it and is deployed afterwards.
concurrency:
  group: deploy
  cancel-in-progress: false
  queue: max

jobs:
  restore-test:
    if: vars.QUORATE_RESTORE_TEST == 'true'
    runs-on: ${{ vars.QUORATE_RUNNER || 'ubuntu-24.04' }}
    timeout-minutes: 360 # the maximum on GitHub's runners
    environment: upkeep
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

      - name: Restore and test the backups
        env:
          QUORATE_TIME_LIMIT: 240 # minutes; leaves time to finish the current guest before the job is killed
        run: node_modules/.bin/quorate restore-test --apply --identity "$RUNNER_TEMP/identity"

      - name: Delete the SSH key and disconnect
        if: always()
        run: |
          rm -f "$RUNNER_TEMP/identity"
          bash .github/actions/vpn.sh down

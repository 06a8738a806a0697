# If the repository variable QUORATE_UPKEEP is "report", checks for updates once a week and keeps one issue open while any are pending. If it is
# "true", also installs them during the maintenance window in lab.yaml. Set up the environment "upkeep" in the same way as "drift".
name: upkeep
on:
  schedule:
    - cron: '37 6 * * 1'
    # The runs for the window in lab.yaml follow. "npx --no-install quorate upgrade" writes them.
  workflow_dispatch:

permissions: {}

# quorate has a single lock, so this run shares the deployment queue. A merge waits for it and is deployed afterwards.
concurrency:
  group: deploy
  cancel-in-progress: false
  queue: max

jobs:
  upkeep:
    if: vars.QUORATE_UPKEEP == 'true' || (vars.QUORATE_UPKEEP == 'report' && (github.event_name != 'schedule' || github.event.schedule == '37 6 * * 1'))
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

      - name: Check for updates or install them
        env:
          QUORATE_TIME_LIMIT: 240 # minutes; leaves time to finish the current host before the job is killed
          IN_WINDOW: ${{ github.event_name == 'schedule' && github.event.schedule != '37 6 * * 1' }}
        run: |
          how=()
          [ "$IN_WINDOW" = false ] || how=(--apply --unattended)
          node_modules/.bin/quorate upkeep "${how[@]}" --identity "$RUNNER_TEMP/identity" --json >"$RUNNER_TEMP/upkeep.json"

      - name: Delete the SSH key and disconnect
        if: always()
        run: |
          rm -f "$RUNNER_TEMP/identity"
          bash .github/actions/vpn.sh down

      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: upkeep
          path: ${{ runner.temp }}/upkeep.json
          if-no-files-found: ignore

  announce:
    needs: upkeep
    if: "!cancelled() && needs.upkeep.result != 'skipped'"
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read # to check out the revision
      issues: write # to keep an issue open while updates are pending
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup

      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: upkeep
          path: ${{ runner.temp }}/upkeep

      - name: Report pending updates
        env:
          GITHUB_TOKEN: ${{ github.token }}
        run: node_modules/.bin/quorate announce --upkeep "$RUNNER_TEMP/upkeep/upkeep.json"

# Publishes the lab's documentation on GitHub Pages. Disabled until the repository variable QUORATE_SITE is "true", because the site is public even
# if the repository is private (except on GitHub Enterprise). It shows addresses, ports and files, but no secrets. In the Pages settings, set
# "Source" to "GitHub Actions".
name: site
on:
  push:
    branches: [main]
  workflow_dispatch:

permissions: {}

concurrency:
  group: site
  cancel-in-progress: false

jobs:
  build:
    if: vars.QUORATE_SITE == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 2
          persist-credentials: false
      - uses: ./.github/actions/setup

      # The site omits the rollout if there is no earlier commit, or if that commit can no longer be rendered.
      - name: Plan the rollout of the last merge
        run: |
          mkdir -p "$RUNNER_TEMP/review"
          node_modules/.bin/quorate plan --base HEAD^1 --json >"$RUNNER_TEMP/review/rollout.json" || echo "no safe rollout (exit $?)"

      - name: Generate the site
        run: node_modules/.bin/quorate site --out "$RUNNER_TEMP/site" --review "$RUNNER_TEMP/review"

      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        with:
          path: ${{ runner.temp }}/site

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment:
      name: github-pages
      url: ${{ steps.publish.outputs.page_url }}
    permissions:
      id-token: write # to prove to Pages which workflow built the site
      pages: write # to publish the site
    steps:
      - id: publish
        uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0

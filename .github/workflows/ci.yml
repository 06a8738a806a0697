# quorate's own tests.
name: ci
on:
  push:
    branches: [main]
  pull_request:
  merge_group:
    types: [checks_requested]

permissions: {}

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # A fresh machine, as a contributor has it. npm test takes two to seven minutes.
  plain:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 2 # the parent commit is needed to find the changed files
      - uses: ./.github/actions/setup
      - run: npm test -- --no-skips

  # Debian 12, as on the hosts, with the daemons installed. No test may be skipped.
  # Together, these jobs do the same as .ci/run, which takes up to 70 minutes on two cores.
  debian:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        mode: [quick, rest 1/3, rest 2/3, rest 3/3]
    container:
      image: node:26.15.1-bookworm
      # The daemons and rehearsal hosts run in their own namespaces, which an unprivileged container cannot create.
      options: --privileged
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 2 # the parent commit is needed to find the changed files
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Needed to install sops, which Debian does not package, docker-compose, and the pinned act, ruff and mypy.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - env:
          MODE: ${{ matrix.mode }}
        shell: bash
        run: |
          read -ra words <<<"$MODE"
          .ci/run "${words[@]}"

  # The only check that a branch protection rule needs to require.
  ci-ok:
    if: always()
    needs: [plain, debian]
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    env:
      PLAIN: ${{ needs.plain.result }}
      DEBIAN: ${{ needs.debian.result }}
    steps:
      - run: |
          echo "plain $PLAIN, debian $DEBIAN"
          [ "$PLAIN" = success ] && [ "$DEBIAN" = success ]

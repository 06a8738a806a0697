# Runs what ci.yml leaves out every night: the slow tests, and all cases of the tests that normally run only a sample.
name: nightly
on:
  schedule:
    - cron: '41 1 * * *'
  workflow_dispatch:

permissions: {}

concurrency:
  group: nightly
  cancel-in-progress: false

jobs:
  long:
    runs-on: ubuntu-24.04
    # A part takes about an hour. The parts are uneven if test/runner/slow-durations.json lacks their files.
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        part: [1/8, 2/8, 3/8, 4/8, 5/8, 6/8, 7/8, 8/8]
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
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Needed to install sops, which Debian does not package, and the pinned ruff and mypy.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - env:
          PART: ${{ matrix.part }}
        run: .ci/run "$PART"

  guards:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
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
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Needed to install sops, which Debian does not package, and the pinned ruff and mypy.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: .ci/run guards

  workflows:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: node:26.15.1-bookworm
      # The jobs under test run in their own namespaces, which an unprivileged container cannot create.
      options: --privileged
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 0 # the last release is taken from the history
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Needed to install act.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - run: .ci/run workflows

  # A job of its own, because the emulated machine has to finish each step before its rollback timer fires.
  vm:
    runs-on: ubuntu-24.04
    timeout-minutes: 240 # the suite takes one to three hours on two cores
    container:
      image: node:26.15.1-bookworm
      # For mmdebstrap's mounts, a network namespace and a TAP device.
      options: --privileged
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run vm

  # Checks the formatting of all files. Other runs check only the changed files.
  format:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: .ci/format --all

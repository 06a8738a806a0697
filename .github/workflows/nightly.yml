# All of quorate's own tests, every night: also those that take too long for every change, and every case of those that try a few.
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
  everything:
    runs-on: ubuntu-24.04
    # GitHub ends a job after six hours.
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        part: [1/8, 2/8, 3/8, 4/8, 5/8, 6/8, 7/8, 8/8]
    container:
      image: node:20.20.2-bookworm
      # The daemons, and the twin's machines, run in namespaces of their own, which a container may not make otherwise.
      options: --privileged
    permissions:
      contents: read # to check out the revision
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Brings sops, which Debian does not have.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - env:
          PART: ${{ matrix.part }}
        run: .ci/run "$PART"

  # A job of its own, because the emulated machine has to finish each step before its rollback timer fires.
  vm:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: node:20.20.2-bookworm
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

  # A change is asked only for the files that it changes.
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

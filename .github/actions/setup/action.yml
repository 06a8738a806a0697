name: Set up quorate
description: Installs Node.js and the packages in the lock file, without running their install scripts
inputs:
  node-version:
    description: Node.js version. Defaults to the current LTS
    default: lts/*
runs:
  using: composite
  steps:
    - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
      with:
        node-version: ${{ inputs.node-version }}
        # A deployment must not use a cache that a pull request could poison.
        package-manager-cache: false
    - shell: bash
      run: npm ci --ignore-scripts --no-audit --no-fund

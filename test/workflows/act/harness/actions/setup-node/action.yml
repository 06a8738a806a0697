name: setup-node
description: A test double that leaves the job with the Node.js of the tests
inputs:
  node-version: { description: Ignored }
  package-manager-cache: { description: Ignored }
runs:
  using: composite
  steps:
    - { shell: bash, run: 'true' }

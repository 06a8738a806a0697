name: checkout
description: A test double that fetches from the bare repository in TEST_ORIGIN
inputs:
  fetch-depth: { description: 0 fetches all branches with their history, default: '1' }
  persist-credentials: { description: Never persisted here, default: 'false' }
runs:
  using: composite
  steps:
    - shell: bash
      env:
        DEPTH: ${{ inputs.fetch-depth }}
      run: |
        git init --quiet --initial-branch=unborn
        git remote add origin "file://$TEST_ORIGIN"
        history=('+refs/heads/*:refs/remotes/origin/*')
        [ "$DEPTH" = 0 ] || history=("--depth=$DEPTH")
        git -c fetch.unpackLimit=1 fetch --quiet --no-auto-gc origin "$GITHUB_SHA" "${history[@]}"
        git checkout --quiet --detach "$GITHUB_SHA"
        # The repository is private, so later steps reach it only with a token.
        for program in upload receive; do
          git config "remote.origin.${program}pack" ": \"\${GH_TOKEN:?a private repository needs a token}\"; git $program-pack"
        done

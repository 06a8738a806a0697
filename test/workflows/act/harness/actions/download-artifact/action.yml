name: download-artifact
description: A test double that copies artifacts out of TEST_ARTIFACTS/RUN
inputs:
  name: { description: One artifact that must exist, default: '' }
  pattern: { description: 'Any number of artifacts, such as {a,b}', default: '*' }
  merge-multiple: { description: Whether the artifacts share one folder, default: 'false' }
  path: { description: The target folder, required: true }
  run-id: { description: Another run. It needs github-token, default: '' }
  github-token: { description: Any token, default: '' }
runs:
  using: composite
  steps:
    - shell: bash
      env:
        RUN: ${{ env.TEST_ARTIFACTS }}/${{ inputs.github-token && inputs.run-id || github.run_id }}
        NAME: ${{ inputs.name }}
        PATTERN: ${{ inputs.pattern }}
        MERGE: ${{ inputs.merge-multiple }}
        TARGET: ${{ inputs.path }}
      run: |
        shopt -s extglob nullglob
        cd "$RUN"
        artifacts=(${NAME:-@($(tr -d '{}' <<<"$PATTERN" | tr , '|'))})
        for artifact in "${artifacts[@]}"; do
          folder=$TARGET/$artifact
          [ "$MERGE" != true ] && [ "${#artifacts[@]}" != 1 ] || folder=$TARGET
          [ -d "$artifact" ] || { echo "Artifact not found for name: $artifact" && exit 1; }
          mkdir -p "$folder"
          cp -r "$artifact/." "$folder"
        done

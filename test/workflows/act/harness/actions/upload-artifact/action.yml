name: upload-artifact
description: A test double that copies a file, or the contents of a folder, to TEST_ARTIFACTS/RUN/NAME
inputs:
  name: { description: The name of the artifact, required: true }
  path: { description: One file or folder, required: true }
  if-no-files-found: { description: Only "error" fails, default: warn }
  overwrite: { description: Whether an existing artifact is replaced, default: 'false' }
runs:
  using: composite
  steps:
    - shell: bash
      env:
        TARGET: ${{ env.TEST_ARTIFACTS }}/${{ github.run_id }}/${{ inputs.name }}
        SOURCE: ${{ inputs.path }}
        IF_MISSING: ${{ inputs.if-no-files-found }}
        OVERWRITE: ${{ inputs.overwrite }}
      run: |
        if [ -z "$(find "$SOURCE" -type f 2>/dev/null)" ]; then
          [ "$IF_MISSING" != error ]
          exit
        fi
        # The real action rejects the characters that some file systems cannot store.
        if find "$SOURCE" -type f -printf '%P\n' | grep '[":<>|*?]'; then
          echo 'The path for one of the files in artifact is not valid' && exit 1
        fi
        [ "$OVERWRITE" != true ] || rm -rf "$TARGET"
        mkdir "$TARGET"
        [ ! -d "$SOURCE" ] || SOURCE+=/.
        cp -r "$SOURCE" "$TARGET"

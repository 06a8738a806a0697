# Posts the results of the workflow "pull-request" as one comment on the pull request. This file, and all code that runs here, comes from the default
# branch. Only documents are taken from the pull request, and they are treated as untrusted input.
name: comment
on:
  workflow_run:
    workflows: [pull-request]
    types: [completed]

permissions: {}

# One run at a time per branch, so that the comment ends up showing the latest push.
concurrency:
  group: comment-${{ github.event.workflow_run.head_repository.id }}-${{ github.event.workflow_run.head_branch }}
  cancel-in-progress: false

jobs:
  comment:
    # Skips runs that were cancelled by a later push or have not been approved yet.
    if: >-
      github.event.workflow_run.event == 'pull_request' &&
      contains(fromJSON('["success", "failure", "timed_out"]'), github.event.workflow_run.conclusion)
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      actions: read # to download the run's artifacts
      contents: read # to check out the default branch
      pull-requests: write # to write the comment
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup

      # If the run failed, one or both artifacts may be missing. The comment then says what is unknown.
      - name: Download the review and the rehearsal
        uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: '{review,rehearsal}'
          merge-multiple: true
          path: ${{ runner.temp }}/review
          run-id: ${{ github.event.workflow_run.id }}
          github-token: ${{ github.token }}

      - name: Write the comment
        env:
          GITHUB_TOKEN: ${{ github.token }}
        run: node_modules/.bin/quorate comment --review "$RUNNER_TEMP/review"

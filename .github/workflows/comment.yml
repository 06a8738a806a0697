# Posts the results of the workflows "pull-request" and "rehearsal" as one comment on the pull request. This file, and all code that runs here, comes
# from the default branch. Only documents are taken from the pull request, and they are treated as untrusted input.
name: comment
on:
  workflow_run:
    workflows: [pull-request, rehearsal]
    types: [completed]

permissions: {}

jobs:
  comment:
    # Skips a rehearsal that is turned off, and runs that have not been approved yet.
    if: >-
      github.event.workflow_run.event == 'pull_request' &&
      !contains(fromJSON('["skipped", "action_required"]'), github.event.workflow_run.conclusion)
    # One job at a time per branch. Every job reports on the latest push, whichever run started it, so a waiting job can be replaced by the next.
    concurrency:
      group: comment-${{ github.event.workflow_run.head_repository.id }}-${{ github.event.workflow_run.head_branch }}
      cancel-in-progress: false
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      actions: read # to list the runs and download their artifacts
      contents: read # to check out the default branch
      pull-requests: write # to write the comment
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup

      - name: Find the runs of the latest push
        id: find
        env:
          GITHUB_TOKEN: ${{ github.token }}
          QUORATE_REHEARSAL: ${{ vars.QUORATE_REHEARSAL }}
        run: node_modules/.bin/quorate comment --find-runs

      # A run that failed may have no artifact, which "pattern" allows. The comment then says what is unknown.
      - name: Download the review
        if: steps.find.outputs.review != ''
        uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: review
          merge-multiple: true
          path: ${{ runner.temp }}/review
          run-id: ${{ steps.find.outputs.review }}
          github-token: ${{ github.token }}

      - name: Download the rehearsal
        if: steps.find.outputs.rehearsal != ''
        uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: rehearsal
          merge-multiple: true
          path: ${{ runner.temp }}/review
          run-id: ${{ steps.find.outputs.rehearsal }}
          github-token: ${{ github.token }}

      - name: Write the comment
        if: steps.find.outputs.review != ''
        env:
          GITHUB_TOKEN: ${{ github.token }}
          QUORATE_DEPLOY: ${{ vars.QUORATE_DEPLOY }}
          RUNS: ${{ steps.find.outputs.runs }}
        run: node_modules/.bin/quorate comment --review "$RUNNER_TEMP/review" --runs "$RUNS"

import { Option } from 'commander'
import { revertBranchStates } from '../../lib/review/github/revert-branch.ts'
import type { RegisterCliCommand } from './add-command.ts'

/** Registers the commands that report to GitHub. */
export function registerGitHubCliCommands(add: RegisterCliCommand): void {
  add(
    'comment',
    'post or update the pull request comment',
    'comment --dry-run',
    async () => (await import('../../commands/comment.ts')).runPullRequestCommentCommand,
  )
    .option(
      '--review <dir>',
      'folder with saved --json output: problems.json, changes.json, rollout.json and rehearsal.json. Missing files are skipped. With --base, or if the default folder does not exist, --dry-run reviews the working tree (default: review)',
    )
    .option('--lab <dir>', "with --dry-run: the lab's folder (default: lab)")
    .option('--base <rev>', 'with --dry-run: revision to compare with (default: the merge base with the main branch)')
    .option('--repository <owner/name>', "the pull request's repository (default: GITHUB_REPOSITORY)")
    .option('--pull-request <number>', "the pull request's number (default: read from GITHUB_EVENT_PATH)")
    .option('--artifact <url>', 'link to the full results (default: the workflow run)')
    .option('--author <login>', 'author of the comment to update (default: the account of GITHUB_TOKEN)')
    .option(
      '--find-runs',
      "post nothing, but set the step outputs review and rehearsal (the run IDs for the pull request's latest push) and runs",
    )
    .option('--runs <json>', 'the step output runs of --find-runs')
    .option('--dry-run', 'print the comment instead of posting it; also works outside a workflow', false)

  add(
    'announce',
    'report the result of deploy, drift or upkeep on GitHub',
    'announce --outcome outcome.json --dry-run',
    async () => (await import('../../commands/announce.ts')).runAnnounceCommand,
  )
    .option(
      '--outcome <file>',
      'output of "deploy --json"; sets the commit status, records a deployment, and opens an issue on failure',
    )
    .option('--drift <file>', 'output of "drift --json"; keeps an issue open while there is drift')
    .option('--upkeep <file>', 'output of "upkeep --json"; keeps an issue open while updates are pending')
    .option('--commit <hash>', 'the commit being deployed, if the outcome file does not name it')
    .option('--head <hash>', 'the head of the main branch; a commit that a later one has overtaken is not reported')
    .option('--exit <code>', 'exit code of "deploy", used if there is no outcome file')
    .addOption(
      new Option('--revert <state>', 'state of the branch that reverts the change').choices(revertBranchStates),
    )
    .addOption(
      new Option('--held <state>', 'ignored, because the outcome says whether later commits are held').choices([
        'yes',
        'no',
      ]),
    )
    .option('--repository <owner/name>', 'the repository to report to (default: GITHUB_REPOSITORY)')
    .option('--author <login>', 'author of earlier reports, which are updated (default: the account of GITHUB_TOKEN)')
    .option('--dry-run', 'print the report instead of posting it', false)
}

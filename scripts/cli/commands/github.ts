import { Option } from 'commander'
import { revertBranchStates } from '../../lib/review/github/revert-branch.ts'
import type { AddCommand } from './add-command.ts'

/** Registers the commands that report to GitHub. */
export function addGitHubCommands(add: AddCommand): void {
  add(
    'comment',
    'in a workflow: post or update the comment on the pull request; with --dry-run, anywhere: show it',
    'comment --dry-run',
    async () => (await import('../../comment.ts')).comment,
  )
    .option(
      '--review <dir>',
      'the folder with problems.json, changes.json, rollout.json and rehearsal.json, as written with --json; missing ones are skipped (default: review; without that folder, --dry-run reviews the working tree)',
    )
    .option('--lab <dir>', "with --dry-run: the lab's folder (default: lab)")
    .option(
      '--base <rev>',
      'with --dry-run: the revision to compare with (default: the merge base with the main branch)',
    )
    .option('--repository <owner/name>', 'where the pull request is (default: GITHUB_REPOSITORY)')
    .option('--pull-request <number>', 'its number (default: that of the event in GITHUB_EVENT_PATH)')
    .option('--artifact <url>', 'link to the full results (default: the workflow run)')
    .option('--author <login>', 'author of the comment to update (default: the account of GITHUB_TOKEN)')
    .option('--dry-run', 'print the comment and send nothing', false)

  add(
    'announce',
    'in a workflow: report on GitHub how a deployment ended, or what has drifted',
    'announce --outcome outcome.json --dry-run',
    async () => (await import('../../announce.ts')).announce,
  )
    .option(
      '--outcome <file>',
      'the output of "deploy --json"; sets a status and a deployment, and opens an issue if something is wrong',
    )
    .option('--drift <file>', 'the output of "drift --json"; an issue is open for as long as there is drift')
    .option('--upkeep <file>', 'the output of "upkeep --json"; an issue is open for as long as updates are pending')
    .option('--commit <hash>', 'the commit that was to be deployed, if the outcome does not name it')
    .option('--exit <code>', 'the exit code of "deploy", if there is no outcome')
    .addOption(
      new Option('--revert <state>', 'what happened to the branch that reverts the change').choices(revertBranchStates),
    )
    .addOption(
      new Option(
        '--held <state>',
        'whether later commits have to wait until a person has acted, as refs/quorate/unfinished says (default: yes)',
      ).choices(['yes', 'no']),
    )
    .option('--repository <owner/name>', 'the repository to report to (default: GITHUB_REPOSITORY)')
    .option('--author <login>', 'author of earlier reports, which are updated (default: the account of GITHUB_TOKEN)')
    .option('--dry-run', 'print the text and send nothing', false)
}

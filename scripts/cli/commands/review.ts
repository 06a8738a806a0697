/** Registers the commands that inspect a lab or a change to it, and those that report to GitHub. */
import { Argument, Option } from 'commander'
import { buildGitHubAnnotations, createGitHubAnnotationPrinter } from '../../lib/review/github/workflow-commands.ts'
import { rehearsalFaultNames } from '../../lib/rehearsal/fault.ts'
import { revertBranchStates } from '../../lib/review/github/revert-branch.ts'
import { withLabOption, withLabAndSshOptions, type RegisterCliCommand, type CliCommandHandler } from './add-command.ts'

/** With `isWorkflow`, the commands also annotate the pull request's lines with problems. */
export function registerReviewCliCommands(addCommand: RegisterCliCommand, isWorkflow: boolean): void {
  const add = withLabOption(addCommand)
  const addWithSsh = withLabAndSshOptions(addCommand)
  const wrap = isWorkflow ? withAnnotations : <Options>(handler: CliCommandHandler<Options>) => handler
  const loadCheck = async () => wrap((await import('../../commands/check.ts')).runCheckCommand)
  add('check', "validate the lab's files", 'check --lab lab', loadCheck)
    .option(
      '--daemons',
      "also validate the rendered files with the daemons' own checkers, if they are installed",
      false,
    )
    .option('--require-checkers', 'like --daemons, but fail if a checker is not installed', false)
    .addOption(saveJsonOption())

  const loadRender = async () => wrap((await import('../../commands/render.ts')).runRenderCommand)
  add('render', "write the hosts' files to a folder", 'render --out out', loadRender)
    .option('--out <dir>', 'output folder; files are written to DIR/<host>/<path on the host>')
    .option('--host <name...>', 'limit to these hosts', [])

  const loadDiff = async () => wrap((await import('../../commands/diff.ts')).runDiffCommand)
  add('diff', 'show which files change on which host', 'diff --base main', loadDiff)
    .option(
      '--base <rev>',
      'revision to compare with (default: the merge base with the main branch or, if nothing differs from that, the deployed commit)',
    )
    .addOption(formatOption(['text', 'markdown', 'mermaid', 'json']))
    .addOption(saveJsonOption())

  const loadPlan = async () => wrap((await import('../../commands/plan.ts')).runPlanCommand)
  add('plan', 'show the steps for a change, without connecting to the hosts', 'plan --base main', loadPlan)
    .option(
      '--base <rev>',
      'revision that is deployed on the hosts (default: the merge base with the main branch or, if nothing differs from that, the deployed commit)',
    )
    .addOption(formatOption(['text', 'mermaid', 'json']))
    .option('--verbose', 'list the steps wave by wave, with the reasons for their order', false)
    .addOption(saveJsonOption())

  const loadFailures = async () => (await import('../../commands/failures.ts')).runFailuresCommand
  add('failures', 'show what breaks if a host fails, and how to fix it', 'failures', loadFailures)

  const loadSite = async () => wrap((await import('../../commands/site.ts')).runSiteCommand)
  addWithSsh('site', "write the lab's documentation as web pages", 'site --out quorate-site', loadSite)
    .option('--out <dir>', 'output folder; open its index.html in a browser')
    .option(
      '--review <dir>',
      'include the plan and the rehearsal from this folder: rollout.json from "plan --json" and rehearsal.json from "rehearse --json"',
    )
    .option('--live', 'connect to the hosts and include what is deployed, as shown by "status"', false)

  const loadNext = async () => (await import('../../commands/next.ts')).runNextCommand
  add('next', 'find a free address, VMID, virtual router ID or port', 'next address cluster', loadNext)
    .addArgument(new Argument('<what>', 'what to find').choices(['address', 'vmid', 'vrid', 'port']))
    .argument('[of]', 'the network (for an address) or the service (for a port)')

  const loadExplain = async () => (await import('../../commands/explain.ts')).runExplainCommand
  add('explain', 'describe a lab file, service or key, or search for one', 'explain haproxy', loadExplain).argument(
    '[key...]',
    'a path such as haproxy.backends, or a word to search for, such as backup (default: list all files and services)',
  )

  const loadRehearse = async () => (await import('../../commands/rehearse.ts')).runRehearseCommand
  add('rehearse', 'test the rollout on temporary machines', 'rehearse --base main', loadRehearse)
    .option('--base <rev>', 'revision that is deployed on the hosts (default: the merge base with the main branch)')
    .option(
      '--fault <name...>',
      `repeat the rollout once per fault, injecting that fault. Write NAME[:HOST][@STEP[.PHASE]], such as node-killed:pve2@3.armed or line-cut:pve1-pve2. Names: ${rehearsalFaultNames.join(', ')}`,
      [],
    )
    .addOption(formatOption(['text', 'markdown', 'json']))
    .option('--report <file>', 'also write the report to this file, as JSON')
    .option(
      '--each-node',
      'after the rollout, test the failure of each node in turn, not only of the active router',
      false,
    )
    .option('--accept-outage <group...>', 'allow these groups to fall below their minimum, as in deploy', [])
    .option('--node-image <dir>', 'boot the nodes from this root file system, which has Proxmox VE installed')
    .option('--keep', 'keep the rehearsal hosts running until you press Ctrl-C', false)
    .option('--shell <host>', 'open a shell on a rehearsal host left running by --keep')
}

function formatOption(formats: readonly string[]): Option {
  return new Option('--format <form>', 'output format').choices(formats).default('text')
}

/** Skips annotations in JSON mode, because they go to standard output, which must then contain only the document. */
function withAnnotations<Options extends { readonly json: boolean; readonly format?: string }>(
  handler: CliCommandHandler<Options>,
): CliCommandHandler<Options> {
  return async (options, terminal) => {
    if (options.json || options.format === 'json') return await handler(options, terminal)
    const annotate = await createGitHubAnnotationPrinter()
    return await handler(options, { ...terminal, show: (problems) => annotate(buildGitHubAnnotations(problems)) })
  }
}

function saveJsonOption(): Option {
  return new Option('--save-json <file>', 'also write the document of --json to this file')
}

export function registerGitHubCliCommands(add: RegisterCliCommand): void {
  const loadComment = async () => (await import('../../commands/comment.ts')).runCommentCommand
  add('comment', 'post or update the pull request comment', 'comment --dry-run', loadComment)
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

  const loadAnnounce = async () => (await import('../../commands/announce.ts')).runAnnounceCommand
  const example = 'announce --outcome outcome.json --dry-run'
  const revert = new Option('--revert <state>', 'state of the branch that reverts the change')
  add('announce', 'report the result of deploy, drift or upkeep on GitHub', example, loadAnnounce)
    .option(
      '--outcome <file>',
      'output of "deploy --json"; sets the commit status, records a deployment, and opens an issue on failure',
    )
    .option('--drift <file>', 'output of "drift --json"; keeps an issue open while there is drift or a fault')
    .option('--upkeep <file>', 'output of "upkeep --json"; keeps an issue open while updates are pending')
    .option('--commit <hash>', 'the commit being deployed, if the outcome file does not name it')
    .option('--head <hash>', 'the head of the main branch; a commit that a later one has overtaken is not reported')
    .option('--exit <code>', 'exit code of "deploy", used if there is no outcome file')
    .addOption(revert.choices(revertBranchStates))
    .option('--repository <owner/name>', 'the repository to report to (default: GITHUB_REPOSITORY)')
    .option('--author <login>', 'author of earlier reports, which are updated (default: the account of GITHUB_TOKEN)')
    .option('--dry-run', 'print the report instead of posting it', false)
}

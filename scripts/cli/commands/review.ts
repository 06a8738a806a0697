import { Argument, Option } from 'commander'
import { buildGitHubAnnotations, createGitHubAnnotationPrinter } from '../../lib/review/github/workflow-commands.ts'
import { rehearsalFaultNames } from '../../lib/rehearsal/faults/fault.ts'
import {
  addSshAccessCliOptions,
  addLabFolderCliOption,
  type RegisterCliCommand,
  type CliCommandHandler,
} from './add-command.ts'

/**
 * Registers the commands that inspect a lab or a change to it. With `isWorkflow`, they also annotate the pull request's
 * lines with problems.
 */
export function registerReviewCliCommands(add: RegisterCliCommand, isWorkflow: boolean): void {
  const wrap = isWorkflow ? withAnnotations : <Options>(handler: CliCommandHandler<Options>) => handler
  const loadCheck = async () => wrap((await import('../../commands/check.ts')).runCheckCommand)
  addLabFolderCliOption(add('check', "validate the lab's files", 'check --lab lab', loadCheck))
    .option(
      '--daemons',
      "also validate the rendered files with the daemons' own checkers, if they are installed",
      false,
    )
    .option('--require-checkers', 'like --daemons, but fail if a checker is not installed', false)

  const loadRender = async () => wrap((await import('../../commands/render.ts')).runRenderCommand)
  addLabFolderCliOption(add('render', "write the hosts' files to a folder", 'render --out out', loadRender))
    .option('--out <dir>', 'output folder; files are written to DIR/<host>/<path on the host>')
    .option('--host <name...>', 'limit to these hosts', [])

  const loadDiff = async () => wrap((await import('../../commands/diff.ts')).runDiffCommand)
  addLabFolderCliOption(add('diff', 'show which files change on which host', 'diff --base main', loadDiff))
    .option(
      '--base <rev>',
      'revision to compare with (default: the merge base with the main branch or, if nothing differs from that, the deployed commit)',
    )
    .addOption(
      new Option('--format <form>', 'output format').choices(['text', 'markdown', 'mermaid', 'json']).default('text'),
    )

  const loadPlan = async () => wrap((await import('../../commands/plan.ts')).runPlanCommand)
  addLabFolderCliOption(
    add('plan', 'show the rollout: the steps that would deploy the change', 'plan --base main', loadPlan),
  )
    .option(
      '--base <rev>',
      'revision that is deployed on the hosts (default: the merge base with the main branch or, if nothing differs from that, the deployed commit)',
    )
    .addOption(new Option('--format <form>', 'output format').choices(['text', 'mermaid', 'json']).default('text'))

  const loadFailures = async () => (await import('../../commands/failures.ts')).runFailureAnalysisCommand
  addLabFolderCliOption(
    add('failures', 'show what breaks if a host fails, and how to fix it', 'failures', loadFailures),
  )

  const loadSite = async () => wrap((await import('../../commands/site.ts')).runDocsSiteCommand)
  addSshAccessCliOptions(add('site', "write the lab's documentation as web pages", 'site --out quorate-site', loadSite))
    .option('--out <dir>', 'output folder; open its index.html in a browser')
    .option(
      '--review <dir>',
      'include the plan and the rehearsal from this folder: rollout.json from "plan --json" and rehearsal.json from "rehearse --json"',
    )
    .option('--live', 'connect to the hosts and include what is deployed, as shown by "status"', false)

  const loadNext = async () => (await import('../../commands/next.ts')).runNextFreeValueCommand
  addLabFolderCliOption(
    add('next', 'find a free address, VMID, virtual router ID or port', 'next address cluster', loadNext),
  )
    .addArgument(new Argument('<what>', 'what to find').choices(['address', 'vmid', 'vrid', 'port']))
    .argument('[of]', 'the network (for an address) or the service (for a port)')

  const loadExplain = async () => (await import('../../commands/explain.ts')).runExplainCommand
  addLabFolderCliOption(
    add('explain', 'describe a lab file, service or key, or search for one', 'explain haproxy', loadExplain),
  ).argument(
    '[key...]',
    'a path such as haproxy.backends, or a word to search for, such as backup (default: list all files and services)',
  )

  const loadRehearse = async () => (await import('../../commands/rehearse.ts')).runRehearseCommand
  addLabFolderCliOption(add('rehearse', 'test the rollout on temporary machines', 'rehearse --base main', loadRehearse))
    .option('--base <rev>', 'revision that is deployed on the hosts (default: the merge base with the main branch)')
    .option(
      '--fault <name...>',
      `repeat the rollout once per fault, injecting that fault. Write NAME[:HOST][@STEP[.PHASE]], such as node-killed:pve2@3.armed or line-cut:pve1-pve2. Names: ${rehearsalFaultNames.join(', ')}`,
      [],
    )
    .addOption(new Option('--format <form>', 'output format').choices(['text', 'markdown', 'json']).default('text'))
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

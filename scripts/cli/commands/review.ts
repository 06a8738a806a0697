import { Argument, Option } from 'commander'
import { buildGitHubAnnotations } from '../../lib/review/github/annotations.ts'
import { createAnnotationPrinter } from '../../lib/review/github/workflow-commands.ts'
import { rehearsalFaultNames } from '../../lib/twin/faults/fault.ts'
import { type AddCommand, type CommandHandler, withHostOptions, withLabOption } from './add-command.ts'

/**
 * Registers the commands that inspect a lab or a change to it. With `isWorkflow`, they also annotate the pull request's
 * lines with problems.
 */
export function addReviewCommands(add: AddCommand, isWorkflow: boolean): void {
  const wrap = isWorkflow ? withAnnotations : <Options>(handler: CommandHandler<Options>) => handler
  const loadCheck = async () => wrap((await import('../../check.ts')).check)
  withLabOption(add('check', "find every problem in the lab's files", 'check --lab lab', loadCheck))
    .option(
      '--daemons',
      "also test the files with the daemons' own checkers, as far as they are installed on this machine",
      false,
    )
    .option('--require-checkers', 'the same, and a checker that is not installed is an error', false)

  const loadRender = async () => wrap((await import('../../render.ts')).render)
  withLabOption(add('render', "write every host's files", 'render --out out', loadRender))
    .option('--out <dir>', 'the folder to write to: DIR/<host>/<path on the host>')
    .option('--host <name...>', 'these hosts only', [])

  const loadDiff = async () => wrap((await import('../../diff.ts')).diff)
  withLabOption(add('diff', 'show what changes on which host', 'diff --base main', loadDiff))
    .option('--base <rev>', 'the revision to compare with (default: where this branch left the main branch)')
    .addOption(
      new Option('--format <form>', 'how to print it').choices(['text', 'markdown', 'mermaid', 'json']).default('text'),
    )

  const loadPlan = async () => wrap((await import('../../plan.ts')).plan)
  withLabOption(add('plan', 'show the steps in which the change would be deployed', 'plan --base main', loadPlan))
    .option('--base <rev>', 'the revision the hosts are at (default: where this branch left the main branch)')
    .addOption(new Option('--format <form>', 'how to print it').choices(['text', 'mermaid', 'json']).default('text'))

  const loadFailures = async () => (await import('../../failures.ts')).failures
  withLabOption(
    add('failures', 'show what stops working when a host fails, and how to repair it', 'failures', loadFailures),
  )

  const loadSite = async () => wrap((await import('../../site.ts')).site)
  withHostOptions(add('site', "write the lab's documentation as web pages", 'site --out quorate-site', loadSite))
    .option('--out <dir>', 'the folder to write to; open its index.html')
    .option(
      '--review <dir>',
      'a folder with the output of "plan --json" as rollout.json and of "rehearse --json" as rehearsal.json, to show that as well',
    )
    .option('--live', 'also ask the hosts what is deployed on them, as "status" does, and show it', false)

  const loadNext = async () => (await import('../../next.ts')).next
  withLabOption(add('next', 'find a free address, VMID, virtual router id or port', 'next address cluster', loadNext))
    .addArgument(new Argument('<what>', 'what to find').choices(['address', 'vmid', 'vrid', 'port']))
    .argument('[of]', 'the network of the address, or the service of the port')

  const loadExplain = async () => (await import('../../explain.ts')).explain
  withLabOption(
    add('explain', 'explain a file, a service or a key of the lab', 'explain haproxy', loadExplain),
  ).argument(
    '[key...]',
    'for example haproxy or haproxy.backends; without a key, everything that can be explained is listed',
  )

  const loadRehearse = async () => (await import('../../rehearse.ts')).rehearse
  withLabOption(
    add('rehearse', 'test the rollout on throwaway copies of the hosts', 'rehearse --base main', loadRehearse),
  )
    .option('--base <rev>', 'the revision the hosts are at (default: where this branch left the main branch)')
    .option(
      '--fault <name...>',
      `repeat the rollout for each fault, and cause it on the way: NAME[:HOST][@STEP[.PHASE]], for example node-killed:pve2@3.armed, or line-cut:pve1-pve2; names: ${rehearsalFaultNames.join(', ')}`,
      [],
    )
    .addOption(new Option('--format <form>', 'how to print it').choices(['text', 'markdown', 'json']).default('text'))
    .option('--report <file>', 'also write the report to this file, as JSON')
    .option(
      '--each-node',
      'after the rollout, let every node fail in turn, and not only the one that is the router',
      false,
    )
    .option('--accept-outage <group...>', 'let these groups fall below their minimum, as in deploy', [])
    .option('--node-image <dir>', 'boot the nodes from this root file system, which has the real Proxmox VE installed')
    .option('--keep', 'keep the copies running afterwards, until Ctrl-C', false)
    .option('--shell <host>', 'open a shell on a copy that is kept running')
}

/** Skips annotations in JSON mode, because they go to standard output, which must then contain only the document. */
function withAnnotations<Options extends { readonly json: boolean; readonly format?: string }>(
  handler: CommandHandler<Options>,
): CommandHandler<Options> {
  return async (options, terminal) => {
    if (options.json || options.format === 'json') return await handler(options, terminal)
    const annotate = await createAnnotationPrinter()
    return await handler(options, { ...terminal, show: (problems) => annotate(buildGitHubAnnotations(problems)) })
  }
}

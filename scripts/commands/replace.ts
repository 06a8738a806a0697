/** `quorate replace`: replaces a permanently lost node with a new server. */
import { resolve } from 'node:path'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { loadRevisionToDeploy } from '../lib/bundle/revisions/deploy-target.ts'
import { planNodeReplacement, prepareNodeReplacement, type ReplacementPlan } from '../lib/procedures/replace-node.ts'
import { checkOutageNames } from '../lib/deploy/outage-names.ts'
import { listOutageNames } from '../lib/rollout/outage-names.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import type { ExitCode } from '../lib/failure.ts'
import {
  buildNodeReplacementJsonOutput,
  formatNodeReplacementReport,
  type ReplacementResult,
} from '../lib/review/text/replacement-text.ts'
import { openCheckout, openGuestNameHistory } from '../cli/git-history.ts'
import {
  createLockHolderIdentity,
  sshTransport,
  createProgressPrinter,
  createLabConnector,
} from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { planReplacementOperations } from '../lib/deploy/operation-kinds/node-replacement.ts'
import { estimateRunDuration } from '../lib/hosts/operations/durations.ts'
import { addDurations, type DurationEstimate } from '../lib/rollout/typical-times.ts'
import { deployLab, wholeLabOptions, type DeployCommandOptions } from '../cli/deploy-lab.ts'
import { printResult, redirectToStderr } from '../cli/print-result.ts'

export interface ReplaceCommandOptions extends Omit<DeployCommandOptions, keyof typeof wholeLabOptions> {
  /** Confirms that the old server will never boot again from its old disks. */
  readonly offForGood: boolean
  /** Positional argument: the node. */
  readonly positionals: readonly string[]
}

/**
 * Returns the exit code of the deployment that adds the new server. Throws a FailureError if it fails before that
 * deployment.
 */
export async function runReplaceCommand(
  options: ReplaceCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const { rendering: target, renderers } = await loadRevisionToDeploy(options, terminal)
  refuseUnknownHostNames(target, [...options.positionals, ...options.without], 'quorate replace')
  const request = {
    node: options.positionals[0] ?? '',
    isOldServerOff: options.offForGood,
    apply: options.apply,
    without: options.without,
    interruption: options.interruption,
    target,
    renderers,
    ...(options.at === undefined ? await openCheckout(lab, renderers) : {}),
    ...openGuestNameHistory(lab),
    connect: await createLabConnector(target, options, transport),
    clock: transport.clock,
    report: createProgressPrinter(terminal),
    ...createLockHolderIdentity(),
    run: 'quorate replace',
  }
  const replacement = await planNodeReplacement(request)
  checkOutageNames(options.acceptOutage, listOutageNames(Object.values(target.hosts)), replacement.facts)
  const deployOptions = toDeployOptions(options, replacement)
  const { membership, guests } = replacement
  const estimates = [estimateRunDuration(planReplacementOperations(membership, guests))]
  const stderr = redirectToStderr(terminal)
  // Do not remove a node from the cluster until a dry run shows that the new server can be deployed to.
  if (!options.apply || membership.state === 'taken') {
    const onEstimate = (each: DurationEstimate) => void estimates.push(each)
    const dryRun = { ...deployOptions, apply: false, removedNode: request.node, onEstimate }
    const dryRunExit = await deployLab(dryRun, stderr, transport)
    if (dryRunExit !== 0) {
      // The failed dry run tells the user to deploy again, but the right next step is to rerun `quorate replace`.
      const at = options.at === undefined ? ' (add --at COMMIT if a commit is required)' : ''
      terminal.note(`nothing was changed. Fix the error above, then run quorate replace ${request.node} again${at}\n`)
      return dryRunExit
    }
  }
  const print = (result: ReplacementResult) => {
    const document = buildNodeReplacementJsonOutput(target.lab, replacement, result)
    printResult(terminal, options.json && sortKeysDeep(document), () => formatNodeReplacementReport(document))
  }
  if (!options.apply) {
    print({ deployment: null, estimate: addDurations(estimates) })
    return 0
  }
  const operations = await prepareNodeReplacement(request, replacement)
  const deployExit = await deployLab(deployOptions, stderr, transport)
  print({ deployment: deployExit, operations })
  return deployExit
}

/** Options that deploy to the whole lab, except for hosts that are down. */
function toDeployOptions(options: ReplaceCommandOptions, plan: ReplacementPlan): DeployCommandOptions {
  const { positionals: _node, offForGood: _isOff, ...shared } = options
  const { without, replacedKeyIds: acceptKey } = plan
  const unreachable = without.filter((host) => !options.without.includes(host))
  const skipReasons = Object.fromEntries(unreachable.map((host) => [host, 'unreachable']))
  return { ...shared, ...wholeLabOptions, json: false, without, skipReasons, acceptKey, outerCommand: 'replace' }
}

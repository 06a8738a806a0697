/** `quorate replace`: replaces a permanently lost node with a new server. */
import { resolve } from 'node:path'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { loadRevisionToDeploy } from '../lib/bundle/revisions/deploy-target.ts'
import {
  planNodeReplacement,
  prepareNodeReplacement,
  type NodeReplacementPlan,
} from '../lib/procedures/replace-node.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import { mergeOldAndNewSshRoutes } from '../lib/ssh/routes.ts'
import type { ExitCode } from '../lib/failure.ts'
import { buildNodeReplacementJsonOutput, formatNodeReplacementReport } from '../lib/review/text/replacement-text.ts'
import { createGitAncestryCheck, openGuestNameHistory } from '../cli/git-history.ts'
import { createLockHolderIdentity, sshConnectorAndClock, type HostConnectorAndClock } from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { planReplacementOperations } from '../lib/deploy/operation-kinds/node-replacement.ts'
import { estimateRunDuration } from '../lib/hosts/operations/durations.ts'
import { addDurations } from '../lib/rollout/typical-times.ts'
import { deployLab, type DeployCommandOptions } from '../cli/deploy-lab.ts'
import { printResult } from '../cli/print-result.ts'
import { createProgressPrinter } from '../cli/deploy-output.ts'

type SharedOptionNames =
  | 'lab'
  | 'apply'
  | 'at'
  | 'without'
  | 'adopt'
  | 'override'
  | 'acceptOutage'
  | 'acceptLoss'
  | 'identity'
  | 'knownHosts'
  | 'json'
  | 'interruption'

export interface ReplaceNodeCommandOptions extends Pick<DeployCommandOptions, SharedOptionNames> {
  /** Confirms that the old server will never boot again from its old disks. */
  readonly offForGood: boolean
  /** Positional argument: the node. */
  readonly positionals: readonly string[]
}

/**
 * Returns the exit code of the deployment that adds the new server. Throws a FailureError if it fails before that
 * deployment.
 */
export async function runReplaceNodeCommand(
  options: ReplaceNodeCommandOptions,
  terminal: TerminalOutput,
  transport: HostConnectorAndClock = sshConnectorAndClock,
): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const note = (text: string) => terminal.note(text)
  const { rendering: target, renderers } = await loadRevisionToDeploy({ ...options, lab }, terminal)
  refuseUnknownHostNames(target, [...options.positionals, ...options.without], 'quorate replace')
  const request = {
    node: options.positionals[0] ?? '',
    isOldServerOff: options.offForGood,
    apply: options.apply,
    without: options.without,
    interruption: options.interruption,
    target,
    renderers,
    ...(options.at === undefined ? await createGitAncestryCheck(lab, terminal) : {}),
    ...openGuestNameHistory(lab),
    connect: await transport.connect(mergeOldAndNewSshRoutes(target, {}), { ...options, lab }),
    clock: transport.clock,
    report: createProgressPrinter(terminal),
    ...createLockHolderIdentity(),
    run: 'quorate replace',
  }
  const replacement = await planNodeReplacement(request)
  const deployOptions = toDeployOptions(options, replacement)
  const { membership, guests } = replacement
  const estimates = [estimateRunDuration(planReplacementOperations(membership, guests))]
  const print = (deployment: ExitCode | null) => {
    const estimate = deployment === null ? addDurations(estimates) : undefined
    const document = buildNodeReplacementJsonOutput(target.lab, replacement, deployment, estimate)
    printResult(terminal, options.json && sortKeysDeep(document), () => formatNodeReplacementReport(document))
  }
  // Do not remove a node from the cluster until a dry run shows that the new server can be deployed to.
  const needsDryRun = !options.apply || membership.state === 'taken'
  const dryRunExit = needsDryRun
    ? await deployLab(
        { ...deployOptions, apply: false, removedNode: request.node, onEstimate: (each) => void estimates.push(each) },
        redirectToStderr(terminal),
        transport,
      )
    : 0
  if (dryRunExit !== 0) {
    // The failed dry run tells the user to deploy again, but the right next step is to rerun `quorate replace`.
    const at = options.at === undefined ? ' (add --at COMMIT if a commit is required)' : ''
    note(`nothing was changed. Fix the error above, then run quorate replace ${request.node} again${at}\n`)
    return dryRunExit
  }
  if (!options.apply) {
    print(null)
    return 0
  }
  await prepareNodeReplacement(request, replacement)
  const exit = await deployLab(deployOptions, redirectToStderr(terminal), transport)
  print(exit)
  return exit
}

/** Standard output is reserved for the result of the replacement. */
function redirectToStderr(terminal: TerminalOutput): TerminalOutput {
  return { ...terminal, out: (text) => terminal.note(text) }
}

/** Options that deploy to the whole lab, except for hosts that are down. */
function toDeployOptions(
  options: ReplaceNodeCommandOptions,
  { without, replacedKeyIds }: NodeReplacementPlan,
): DeployCommandOptions {
  const { positionals: _node, offForGood: _isOff, ...shared } = options
  const wholeLab = { only: [], cells: [], keep: false, artifacts: [], json: false }
  const unreachable = without.filter((host) => !options.without.includes(host))
  const skipReasons = Object.fromEntries(unreachable.map((host) => [host, 'unreachable']))
  return { ...shared, ...wholeLab, without, skipReasons, acceptKey: replacedKeyIds, outerCommand: 'replace' }
}

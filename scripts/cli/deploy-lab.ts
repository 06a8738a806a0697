/** Runs a deployment and prints it, for `deploy` and for the commands that end with one. */
import { resolve } from 'node:path'
import { loadRevisionToDeploy } from '../lib/bundle/revisions/deploy-target.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import { refuseUncreatableGuests } from '../lib/bundle/select-hosts.ts'
import {
  checkAllHostsReachedCommit,
  describeMissingHistory,
  readDeploymentGitRefs,
  createDeploymentGitRefUpdater,
  createGitHistoryCallbacks,
  isRollbackToEarlierCommit,
} from '../lib/deploy/git-refs.ts'
import { runDeployment as rollOut } from '../lib/deploy/deploy.ts'
import type { DeployRequest } from '../lib/engine/request.ts'
import { mergeOldAndNewSshRoutes } from '../lib/ssh/routes.ts'
import type { ExitCode } from '../lib/failure.ts'
import { formatDeploymentCommitRange } from '../lib/review/text/deployed-commit-text.ts'
import { listJumpHosts } from '../lib/rollout/planner-options.ts'
import { selectHostsToDeploy } from '../lib/deploy/select-hosts.ts'
import type { DurationEstimate } from '../lib/rollout/typical-times.ts'
import { unique } from '../../renderers/shared/collections.ts'
import { createRedactingTerminal } from './redacting-terminal.ts'
import {
  findHostsThisProcessDependsOn,
  sshConnectorAndClock,
  createLockHolderIdentity,
  type HostConnectorAndClock,
} from './host-transport.ts'
import type { TerminalOutput } from './terminal.ts'
import { parseTimeLimit, type TimeLimitOptions } from './time-limit.ts'
import type { HostCommandOptions } from './options.ts'
import { createDeployProgressPrinter } from './deploy-output.ts'
import { loadDeploySecrets } from './deploy-secrets.ts'

export interface DeployCommandOptions
  extends HostCommandOptions, TimeLimitOptions, Pick<DeployRequest, 'outerCommand' | 'skipReasons'> {
  readonly apply: boolean
  /** Deploy this revision instead of the working tree. */
  readonly at?: string
  readonly only: readonly string[]
  /** Deploy only the cells of these hosts. Empty means the whole lab. */
  readonly cells: readonly string[]
  readonly without: readonly string[]
  readonly adopt: boolean
  readonly override: readonly string[]
  readonly acceptOutage: readonly string[]
  readonly acceptCephCheck?: readonly string[]
  readonly acceptLoss?: readonly string[]
  readonly acceptKey: readonly string[]
  /** Do not reboot any guest in this run. If absent, guests reboot as planned. */
  readonly postponeRestarts?: boolean
  readonly backupFirst?: boolean
  readonly createEmpty?: readonly string[]
  /** The guests that `restore` or `rebuild` has yet to bring back. */
  readonly unrestoredVmids?: readonly number[]
  readonly keep: boolean
  readonly reviewed?: string
  /** A node that `quorate replace` will remove from the cluster right before the real deployment. Only for dry runs. */
  readonly removedNode?: string
  /** Files and folders that will be published. They are scanned for secrets after the run. */
  readonly artifacts: readonly string[]
  /** For a command that adds the duration of this dry run to its own. */
  readonly onEstimate?: (estimate: DurationEstimate) => void
  /** For a command that prints the failure itself, once it knows its own exit code. */
  readonly deferFailure?: (print: (exit: ExitCode) => void) => void
}

/**
 * Prints the progress, then the outcome. Throws a FailureError if it fails before it contacts a host. `adapt` is for
 * the benchmark's simulated hosts.
 */
export async function deployLab(
  given: DeployCommandOptions,
  output: TerminalOutput,
  transport: HostConnectorAndClock = sshConnectorAndClock,
  adapt = (rendering: LabRendering) => rendering,
): Promise<ExitCode> {
  const terminal = createRedactingTerminal(output)
  const options = { ...given, lab: resolve(given.lab), ...parseTimeLimit(given, transport.clock) }
  const loaded = await loadRevisionToDeploy(given, terminal)
  const target = { ...loaded, rendering: adapt(loaded.rendering) }
  refuseUncreatableGuests(target.rendering, given.createEmpty ?? [])
  const refs = await readDeploymentGitRefs(options.lab, target, options.at)
  terminal.note(
    formatDeploymentCommitRange(refs.since, target.commit, target.uncommitted) + (await describeMissingHistory(refs)),
  )

  const { wholeLab, ...hosts } = await selectHostsToDeploy(refs, options.cells)
  const connect = await transport.connect(mergeOldAndNewSshRoutes(wholeLab, hosts.previousRoutes), options)
  const secrets = await loadDeploySecrets(hosts.target, options, terminal)
  const printer = await createDeployProgressPrinter(refs, options, terminal)
  const refUpdater = createDeploymentGitRefUpdater(refs, options)
  const outcome = await rollOut({
    ...options,
    ...hosts,
    ...(await hostsToDeployLast(hosts.target, transport)),
    ...createGitHistoryCallbacks(refs),
    ...createLockHolderIdentity(),
    renderers: target.renderers,
    commit: target.commit,
    reviewed: options.reviewed ?? null,
    relocatesGuests: true,
    isRollback: (hostCommits) => isRollbackToEarlierCommit(refs, hostCommits),
    secrets,
    connect,
    clock: transport.clock,
    onFirstWrite: refUpdater.markUnfinished,
    report: printer.report,
  })

  printer.finish(outcome)
  const only = options.cells.length === 0 ? options.only : Object.keys(hosts.target.hosts)
  terminal.note(
    await refUpdater.finish(
      outcome,
      checkAllHostsReachedCommit(outcome, { ...options, only }, Object.keys(target.rendering.hosts)),
    ),
  )
  return outcome.exit
}

/** The jump hosts of guests, plus the hosts that this process runs on or is routed through. */
async function hostsToDeployLast(rendering: LabRendering, transport: HostConnectorAndClock) {
  const deployerHosts = await findHostsThisProcessDependsOn(rendering, transport)
  return { deployLast: unique([...listJumpHosts(rendering), ...deployerHosts]).toSorted(), deployerHosts }
}

/** The state of a deployment run: its request, its hosts and its progress. */
import type { Rollout } from '../rollout/rollout.ts'
import type { CephReading } from '../proxmox/ceph/read-cluster.ts'
import { collectChecks, type CollectedChecks } from '../hosts/operations/checks.ts'
import type { OperationDescription } from '../hosts/operations/operation.ts'
import { createOperationRunner, type OperationRunner } from '../hosts/operations/runner.ts'
import type { PackageInstallResult } from '../hosts/packages/install-packages.ts'
import { mergeSshRoutes } from '../ssh/routes.ts'
import type { AdoptedExistingFile } from '../hosts/state/adopted.ts'
import type { ManualFileEditDiff } from '../hosts/state/manual-edits.ts'
import type { MeasuredUpdate } from '../hosts/application-data/description.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import { refuseIfStopped } from '../hosts/stop.ts'
import type { LeasedHosts } from '../hosts/lease/with-lease.ts'
import { withHosts, type Hosts } from '../hosts/hosts.ts'
import { createApplicationProgress, type ApplicationProgress } from './held-applications.ts'
import type { PartHold } from './held-parts.ts'
import type { LeftOutProgress } from './left-out.ts'
import type { DeployEventListener } from '../hosts/event.ts'
import type { DeployOutcome } from './outcome.ts'
import type { DeployRequest } from './request.ts'
import type { FailingServices } from '../hosts/container-problems.ts'
import type { StepContext } from './step/context.ts'
import type { StepResults } from './step/step-result.ts'
import type { ReplacedGuest } from '../proxmox/guests/identity.ts'

export interface DeploymentRun extends DeployRequest, Hosts, Omit<StepContext, 'secrets'> {
  readonly progress: RunProgress
}

/** A run that holds the lease and may write to the hosts. */
export interface LockedRun extends DeploymentRun, LeasedHosts {
  /** The hosts' facts, read after all other runs were locked out. */
  readonly facts: LabFacts
  /** Reads the hosts' facts again. Throws a FailureError if the run must not continue. */
  inspectHosts(): Promise<LabFacts>
}

/** The parts of a run that its outcome depends on. */
export type DeploymentOutcomeInput = Pick<
  DeploymentRun,
  'target' | 'commit' | 'apply' | 'only' | 'without' | 'skipReasons' | 'progress'
>

export interface RunProgress extends LeftOutProgress, ApplicationProgress {
  facts: LabFacts
  rollout: Rollout | null
  readonly checks: CollectedChecks
  readonly operations: OperationRunner
  /** Files that were on the hosts before quorate managed them, and that are left unchanged. */
  adopted?: readonly AdoptedExistingFile[]
  /** Edited or unmanaged files that block the run, because quorate must not overwrite them. */
  edits?: readonly ManualFileEditDiff[]
  /** What Ceph reported before the first step. */
  ceph?: CephReading
  /** The run deploys an earlier commit. Determined only if nodes run Ceph. */
  isRollback?: boolean
  /** The findings of the checks. */
  notices?: Pick<
    DeployOutcome,
    'snippets' | 'held' | 'broken' | 'containerLogs' | 'applicationData' | 'leftOut' | 'isOtherwiseDeployed'
  >
  /** By host, the containers that had a problem before the first change. */
  failingServices?: Readonly<Record<string, FailingServices>>
  /** The updates whose steps have begun. */
  updates?: readonly MeasuredUpdate[]
  /** Every warning that the run has reported. */
  readonly warnings: Set<string>
  /** By host, the units that were made to start at boot outside of a step, or would be in a dry run. */
  repairedUnits?: Map<string, readonly string[]>
  /** Set if other guests have the VMIDs of guests that are in the lab, or are leaving it. */
  replacedGuests?: Readonly<Record<'inLab' | 'departing', readonly ReplacedGuest[]>>
  /** What the latest plan has taken out of the lab. */
  holds?: readonly PartHold[]
  /** The guests that were shut down for the restart of their storage server, and started again. */
  restartedDependants?: Set<string>
  /** By guest, the migration or new name that waits for a restart. */
  postponedRelocations?: Map<string, string>
  /** The packages that this run has installed. */
  readonly installed: PackageInstallResult[]
  readonly stepResults: StepResults
  /** The rollback result of each confirmed step, by step id. */
  readonly rollbackResults: Map<number, 'reverted' | 'unknown'>
  /** The hosts on which quorate updated its own records outside of a rollout step. */
  readonly recorded: Set<string>
}

export function withDeploymentRun<T>(request: DeployRequest, work: (run: DeploymentRun) => Promise<T>): Promise<T> {
  const progress: RunProgress = {
    facts: new Map(),
    rollout: null,
    checks: collectChecks(),
    operations: createOperationRunner((operation) => {
      if (!isWindingUp(operation)) refuseIfStopped(request, `${operation.title} (${operation.subject})`)
    }),
    stepResults: new Map(),
    rollbackResults: new Map(),
    recorded: new Set(),
    warnings: new Set(),
    installed: [],
    ...createApplicationProgress(),
  }
  const routes = mergeSshRoutes(request.target, request.previousRoutes ?? {})
  const report: DeployEventListener = (event) => {
    if (event.kind === 'warning') {
      // A run repeats its checks.
      if (progress.warnings.has(event.detail)) return
      progress.warnings.add(event.detail)
    }
    request.report(event)
  }
  return withHosts(routes, { ...request, report }, (hosts) => work({ ...request, ...hosts, progress }))
}

/** These operations run even after a stop, because they start guests again or record what the steps have done. */
function isWindingUp({ when, isRoutine }: OperationDescription): boolean {
  return when === 'after-step' || when === 'after-rollback' || (when === 'after-rollout' && isRoutine === true)
}

/** Reports each as an event. A run passes on no warning twice, and has them all in its outcome. */
export function reportWarningsOnce({ report }: Pick<DeploymentRun, 'report'>, warnings: readonly string[]): void {
  for (const detail of warnings) report({ kind: 'warning', detail })
}

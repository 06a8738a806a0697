/** Starts or ends the maintenance of a node: plan, check, execute, and derive the outcome from what ran. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import {
  asFailure,
  nothingChangedMessage,
  refused,
  type FailureError,
  type ExitCode,
  type Failure,
} from '../../failure.ts'
import { addDurations, type DurationEstimate, type VariableWork } from '../../rollout/typical-times.ts'
import { collectChecks } from '../../hosts/operations/checks.ts'
import type { OperationRecord } from '../../hosts/operations/operation.ts'
import { createOperationRunner, type OperationRunner } from '../../hosts/operations/runner.ts'
import type { OperationOutcome } from '../../engine/outcome.ts'
import { toOperationOutcome } from '../../deploy/outcome.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import { nameGuest, runGuestOperations } from '../upkeep/guest-operations.ts'
import { planLeftDependantStart } from '../upkeep/drain-dependants.ts'
import { locateLabGuests, bootTimeoutSeconds } from '../upkeep/health-gates.ts'
import { findMaintenance, listOpenWork } from '../../hosts/open-work/list.ts'
import { refuseOpenWork } from '../../hosts/open-work/rules.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { inspectHaState } from '../../hosts/state/inspect.ts'
import type { InspectedHosts } from '../inspected-hosts.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { omitUndefined } from '../../../../renderers/shared/collections.ts'
import type { MaintenancePlan, MaintenanceRequest } from './plan.ts'
import { planMaintenanceEnd } from './plan-end.ts'
import { planMaintenanceStart } from './plan-start.ts'

export type MaintenanceAction = 'start' | 'end'

export interface MaintenanceOutcome {
  readonly operations: readonly OperationOutcome[]
  /** Only in a dry run that is not refused. */
  readonly estimate?: DurationEstimate
  /** The state of the node's maintenance after the run, or null if there is none. */
  readonly state: MaintenanceRecord['state'] | null
  /** The guests that are down during the maintenance, by name or VMID. */
  readonly down: readonly string[]
  /** By name, the node of each of the lab's guests. A dry run includes quorate's own migrations. Empty for an end. */
  readonly guestNodes: PerHost<string>
  /** ISO 8601. Null for the end of a maintenance. */
  readonly alertsHeldUntil: string | null
  /** Every reason why the run was refused. `failure` is the first. */
  readonly refusals: readonly Failure[]
  readonly failure: Failure | null
  readonly exit: ExitCode
}

const finishedStates = { start: 'active', end: null } as const
const unfinishedStates = { start: 'starting', end: 'ending' } as const

/** Gives a node in maintenance the time to boot. Does not fail, because the run that follows refuses with the reason. */
export async function waitUntilNodeAnswers(hosts: InspectedHosts, target: LabRendering, node: string): Promise<void> {
  const { session, facts } = hosts
  if ((facts.get(node)?.ha ?? 'unknown') !== 'unknown' || findMaintenance(facts, target.hosts)?.node !== node) return
  const findBlocker = async () => ((await inspectHaState(node, session)).ha === 'unknown' ? 'HA does not answer' : null)
  await waitUntilClear(hosts, `${node} to boot`, bootTimeoutSeconds, findBlocker)
}

/** Failures on hosts are returned in the outcome, not thrown. Changes nothing without `apply`. */
export async function runMaintenance(
  request: MaintenanceRequest,
  action: MaintenanceAction,
): Promise<MaintenanceOutcome> {
  const { node, facts, target, apply } = request
  const checks = collectChecks()
  const runner: OperationRunner = createOperationRunner(({ title, subject }) => {
    if (!wouldStrandGuests(runner.listRecords())) refuseIfStopped(request, `${title} (${subject})`)
  })
  const found = findMaintenance(facts, target.hosts)
  const before = found?.node === node ? found : undefined
  let plan: MaintenancePlan | undefined
  let guestNodes: PerHost<string> = {}
  let error: FailureError | undefined
  const unreachable = Object.keys(target.hosts).filter((host) => !facts.has(host))
  const locateGuests = async () =>
    action === 'start' ? await locateLabGuests({ ...request, without: unreachable }) : {}
  try {
    // A plan would make no sense beside another maintenance.
    const maintenance = listOpenWork(facts, target).filter(({ kind }) => kind === 'maintenance')
    refuseOpenWork(maintenance, { command: `maintenance ${action}`, apply, hosts: [node] })
    refuseUnreachableNode(request, action, before)
    // An active maintenance has finished its migrations, and no guest may start on its node.
    const wasInterrupted = before !== undefined && before.state !== 'active'
    const dependantStarts = wasInterrupted && facts.has(node) ? await planLeftDependantStart(request, node) : []
    if (apply) await runGuestOperations(request, dependantStarts, runner)
    plan = facts.has(node)
      ? await (action === 'start' ? planMaintenanceStart : planMaintenanceEnd)(request, checks)
      : { operations: [], readRecord: () => before, listDown: () => before?.down ?? [] }
    guestNodes = { ...(await locateGuests()), ...plan.destinations }
    runner.setPlan([...dependantStarts, ...plan.operations].map((operation) => ({ ...operation, hosts: [] })))
    checks.finish()
    if (apply) {
      await runGuestOperations(request, plan.operations, runner)
      guestNodes = await locateGuests()
    }
  } catch (thrown) {
    const failure = asFailure(thrown)
    error = checks.refusals[0] ?? failure
  }
  const operations = runner.listRecords().map(toOperationOutcome)
  const hasBegun = operations.some(({ outcome }) => outcome !== 'not-started')
  const states = error === undefined ? finishedStates : unfinishedStates
  const withState = (failure: Failure) => ({
    ...failure,
    where: failure.where === 'upkeep' ? node : failure.where,
    now: hasBegun ? describeUnfinishedMaintenance(node, action) : nothingChangedMessage,
  })
  const heldUntil = action === 'start' ? plan?.readRecord()?.alertsHeldUntil : undefined
  return {
    operations,
    ...(!apply && error === undefined && { estimate: estimateMaintenance(request, runner.listRecords()) }),
    state: hasBegun ? states[action] : (before?.state ?? null),
    down: plan?.listDown() ?? [],
    guestNodes,
    alertsHeldUntil: heldUntil === undefined ? null : new Date(heldUntil).toISOString(),
    refusals: checks.refusals.map(({ failure }) => withState(failure)),
    failure: error === undefined ? null : withState(error.failure),
    // Exit code 3 would claim a rollback.
    exit: error?.exit === 3 ? 4 : (error?.exit ?? 0),
  }
}

const shutdownKinds = new Set(['stop-dependants', 'shut-down-guests'])
const startKinds = new Set(['start-dependants', 'start-guests', 'leave-ha-maintenance'])

/** Whether a stop would leave guests shut down that this run has stopped, or has begun to bring back. */
function wouldStrandGuests(records: readonly OperationRecord[]): boolean {
  if (records.every(({ status }) => status === 'not-started')) return false
  return records.some(({ kind, status }) => (status === 'not-started' ? startKinds : shutdownKinds).has(kind))
}

/** The operations run one at a time. Those that `upkeep` shares know a guest only by its VMID. */
function estimateMaintenance(request: MaintenanceRequest, operations: readonly OperationRecord[]): DurationEstimate {
  const { seconds, plus } = addDurations(operations.map(({ duration }) => duration))
  const nameWork = (work: VariableWork) =>
    work.kind === 'migration' ? { ...work, subject: nameGuest(request, Number(work.subject)) } : work
  return omitUndefined({ seconds, plus: plus?.map(nameWork) })
}

/** A node that is off needs nothing more for its maintenance to start. */
function refuseUnreachableNode(
  request: MaintenanceRequest,
  action: MaintenanceAction,
  record?: MaintenanceRecord,
): void {
  const { facts, node, holdAlertsHours } = request
  if (facts.has(node) || (action === 'start' && record?.state === 'active' && holdAlertsHours === undefined)) return
  const next = `power on ${node}, wait until "quorate status --host ${node}" reaches it, and run again`
  throw refused('host-unreachable', node, { what: `${node} does not answer`, next })
}

function describeUnfinishedMaintenance(node: string, action: MaintenanceAction): string {
  return action === 'start'
    ? `it is not safe to power off ${node}, and its guests may be on other nodes or shut down; "quorate maintenance end ${node} --apply" brings them back`
    : `${node} is still in maintenance, and its guests may be on other nodes or shut down`
}

/** Derives the parts of a run's outcome that follow from its operations and checks. Pure. */
import type { Failure } from '../failure.ts'
import { groupByKey } from '../../../renderers/shared/collections.ts'
import type { Rollout } from '../rollout/rollout.ts'
import type { DurationEstimate } from '../rollout/typical-times.ts'
import { abbreviateHostList } from '../hosts/host-selection.ts'
import { describeStateAfterFailure } from '../hosts/operations/describe-changes.ts'
import { estimateRunDuration } from '../hosts/operations/estimate-duration.ts'
import { operationId, type OperationRecord, type OperationTiming } from '../hosts/operations/operation.ts'
import type { DeployOutcome, HostDeployOutcome, OperationOutcome } from '../engine/outcome.ts'
import type { DeploymentRunProgress } from '../engine/run.ts'

const timings: readonly OperationTiming[] = [
  'first',
  'before-rollout',
  'before-step',
  'after-step',
  'after-rollout',
  'after-rollback',
]

export function buildOperationsOutcome(
  progress: DeploymentRunProgress,
  failure: Failure | null,
  apply: boolean,
): Pick<DeployOutcome, 'failure' | 'operations' | 'refusals' | 'unchecked' | 'estimate'> {
  const { checks, stepResults, rollbackResults, rollout } = progress
  const records = progress.operations
    .listRecords()
    .toSorted((a, b) => timings.indexOf(a.when) - timings.indexOf(b.when))
  const hasConfirmedSteps = [...stepResults].some(([id, { kind }]) => kind === 'confirmed' && !rollbackResults.has(id))
  const withState = (cause: Failure) => ({
    ...cause,
    now: describeStateAfterFailure(cause.now, records, hasConfirmedSteps),
  })
  const refusals = checks.refusals.map((error) => ({ ...withState(error.failure), exit: error.exit }))
  const unchecked = apply && refusals.length === 0 ? [] : [...checks.unchecked, ...listUncheckedOperations(records)]
  return {
    failure: failure === null ? null : withState(failure),
    ...(records.length > 0 && { operations: records.map(toOperationOutcome) }),
    ...(refusals.length > 0 && { refusals }),
    ...(unchecked.length > 0 && { unchecked }),
    ...(!apply && rollout !== null && { estimate: estimateRemainingRun(progress, rollout) }),
  }
}

export function estimateRemainingRun({ operations }: DeploymentRunProgress, rollout: Rollout): DurationEstimate {
  const pending = operations.listRecords().filter(({ status }) => status === 'not-started')
  return estimateRunDuration(pending, rollout)
}

function listUncheckedOperations(records: readonly OperationRecord[]): readonly string[] {
  const pending = records.filter(({ status, unchecked }) => status === 'not-started' && unchecked !== undefined)
  return [...groupByKey(pending, ({ unchecked = '' }) => unchecked)].map(
    ([what, group]) => `${abbreviateHostList(group.map(({ subject }) => subject))}: ${what}`,
  )
}

export function toOperationOutcome(record: OperationRecord): OperationOutcome {
  const { kind, subject, title, when, steps = [], needs = [], interrupts = [] } = record
  return {
    id: operationId(record),
    kind,
    subject,
    title,
    when,
    ...(steps.length > 0 && { steps }),
    ...(needs.length > 0 && { needs }),
    ...(interrupts.length > 0 && { interrupts }),
    ...(record.pointOfNoReturn !== undefined && { pointOfNoReturn: true }),
    ...(record.isRoutine === true && { routine: true }),
    outcome: record.status,
  }
}

/** Adds the host's operations to what its steps have done. `fromSteps` has no detail if they say nothing. */
export function addOperationsToHostOutcome(
  fromSteps: HostDeployOutcome,
  records: readonly OperationRecord[],
  apply: boolean,
): HostDeployOutcome {
  const relevant = records.filter(({ status }) => status !== 'nothing-to-do')
  if (relevant.length === 0) return fromSteps
  const describe = ({ status, title, done, notDone, partlyDone }: OperationRecord) => {
    if (status === 'done') return done
    if (status === 'failed' && partlyDone !== undefined) return partlyDone
    return notDone ?? `${status === 'failed' ? 'did not finish' : apply ? 'not started' : 'with --apply'}: ${title}`
  }
  const detail = [...relevant.map(describe), fromSteps.detail].filter((text) => text !== '').join('; ')
  const isBehind = relevant.some(({ status }) => status !== 'done')
  return {
    ...fromSteps,
    outcome: combineOutcomes(fromSteps.outcome, relevant),
    detail,
    ...(isBehind && { behind: true }),
  }
}

function combineOutcomes(
  fromSteps: HostDeployOutcome['outcome'],
  records: readonly OperationRecord[],
): HostDeployOutcome['outcome'] {
  if (records.some(({ status, notDone }) => status === 'failed' && notDone === undefined)) return 'unknown'
  return fromSteps === 'unchanged' && records.some(({ status }) => status === 'done') ? 'applied' : fromSteps
}

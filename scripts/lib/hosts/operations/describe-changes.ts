/** Says what a run's operations have changed. Pure. */
import { nothingChangedMessage } from '../../failure.ts'
import { groupByKey } from '../../../../renderers/shared/collections.ts'
import { abbreviateHostList } from '../host-selection.ts'
import type { OperationRecord } from './operation.ts'

/** Whether the hosts differ from before the run, even if every step is rolled back. */
export function hasLastingChanges(records: readonly OperationRecord[]): boolean {
  return describeLastingChanges(records) !== '' || records.some(({ leftState }) => leftState !== undefined)
}

/** For example "installed tinc (pve1, pve2), created on pve1 (wiki)". Empty if only bookkeeping was done. */
function describeLastingChanges(records: readonly OperationRecord[]): string {
  const done = records.filter(({ status, isRoutine }) => status === 'done' && isRoutine !== true)
  return [...groupByKey(done, (record) => record.done)]
    .map(([words, group]) => `${words} (${abbreviateHostList(group.map(({ subject }) => subject))})`)
    .join(', ')
}

/**
 * The state in which a failed run leaves the hosts. `local` is what the failing code knows. Most checks know only that
 * they have changed nothing themselves.
 */
export function describeStateAfterFailure(
  local: string,
  records: readonly OperationRecord[],
  hasConfirmedSteps: boolean,
): string {
  const lasting = describeLastingChanges(records)
  const state = local === nothingChangedMessage ? describeProgress(records, hasConfirmedSteps) : local
  const unfinished = records.flatMap(({ subject, leftState }) =>
    leftState === undefined ? [] : `${subject}: ${leftState}`,
  )
  return [state, ...unfinished, ...(lasting === '' ? [] : [`done by this run and not undone: ${lasting}`])].join('; ')
}

function describeProgress(records: readonly OperationRecord[], hasConfirmedSteps: boolean): string {
  const steps = hasConfirmedSteps ? 'the confirmed steps remain applied' : 'no step was started'
  const failed = records.find(({ status }) => status === 'failed')
  if (failed !== undefined) return `${steps}, and this did not finish: ${failed.title} (${failed.subject})`
  return hasConfirmedSteps || records.some(({ status }) => status === 'done') ? steps : nothingChangedMessage
}

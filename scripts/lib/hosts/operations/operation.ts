/** A change to the hosts that is not a step of the rollout, such as installing packages or creating a guest. */
import type { FailureCode } from '../../failure-codes.ts'
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { nothingChangedMessage } from '../../failure.ts'
import { abbreviateHostList } from '../host-selection.ts'

/**
 * "first" finishes what an earlier run left behind, before anything else is planned. "after-rollback" cleans up after a
 * failed rollout.
 */
export type OperationTiming =
  'first' | 'before-rollout' | 'before-step' | 'after-step' | 'after-rollout' | 'after-rollback'

/** The plain data of an operation, which the dry run and the outcome show. */
export interface OperationDescription {
  /** An operation is identified by its kind and subject, also when the run plans again. */
  readonly kind: string
  /** A host, or whatever else the operation changes. */
  readonly subject: string
  /** For example "install tinc". */
  readonly title: string
  /** For example "installed tinc". */
  readonly done: string
  /** The state of its hosts without the operation, such as "not created". If absent, a failure makes it unknown. */
  readonly notDone?: string
  /** Replaces `notDone` once the operation has started and failed. */
  readonly partlyDone?: string
  /** The hosts whose row in the outcome mentions the operation. */
  readonly hosts: readonly string[]
  readonly when: OperationTiming
  /** For "before-step": it runs before the first of these steps. For "after-step": it runs after them. */
  readonly steps?: readonly number[]
  /** It may start before its time, as soon as these steps are confirmed. The other steps go on meanwhile. */
  readonly startsAfter?: readonly number[]
  /** The IDs of earlier operations that must finish first. */
  readonly needs?: readonly string[]
  /** The hosts that are down while it runs. */
  readonly interrupts?: readonly string[]
  /** Why earlier steps cannot be rolled back once the operation has passed this point. */
  readonly pointOfNoReturn?: string
  /** What can be checked only during the run. */
  readonly unchecked?: string
  /** Bookkeeping, which only the JSON document lists. */
  readonly isRoutine?: boolean
  /** Operations with the same queue run one after another. Others of the same kind run concurrently. */
  readonly queue?: string
  /** Built from rollout/typical-times.ts. */
  readonly duration: DurationEstimate
}

export interface Operation<Context> extends OperationDescription {
  /** The hosts are inspected and the run is planned again afterwards. Only before the rollout. */
  readonly needsFreshFacts?: boolean
  /** For "before-step": once it has started, every step waits for it. */
  readonly blocksAllSteps?: boolean
  /** For "first": the refusals that its unfinished work can cause. A dry run reports them as unchecked. */
  readonly mayResolve?: readonly FailureCode[]
  /** It leads to steps that the review could not show, so --reviewed is checked only before it. */
  readonly supersedesReview?: boolean
  /** Even if it fails, the hosts have everything that the lab describes. */
  readonly isOptional?: boolean
  /** Runs before the first change, and in a dry run. Changes nothing. Throws a FailureError to refuse the run. */
  check?(): Promise<void> | void
  /** Throws a FailureError on failure. The next run must be able to continue from any point. */
  run(context: Context, passPointOfNoReturn: () => void): Promise<OperationEffect<Context> | void>
  /** Asks the hosts whether `run` had its effect. Throws a FailureError if it did not. */
  verify?(context: Context): Promise<void>
}

/** After "tolerated-failure", the operation is reported as failed, but the run continues. */
type UnfinishedStatus = 'nothing-to-do' | 'tolerated-failure'

/** What only the run of an operation can tell. `done` and `hosts` replace those of the plan. */
export type OperationEffect<Context> =
  | UnfinishedStatus
  | (Partial<Pick<OperationRecord, 'done' | 'hosts' | 'destroyed'>> & {
      /** For an operation that is not done, but has an `update`. */
      readonly status?: UnfinishedStatus
      /** Passes what the operation has learnt to the operations and steps that follow it. */
      update?(context: Context): Context
    })

export interface OperationRecord extends OperationDescription {
  readonly status: 'not-started' | 'nothing-to-do' | 'done' | 'failed'
  /** What a failed operation has left, if it ran before or beside a step. The failure may describe only that step. */
  readonly leftState?: string
  /** Set if the operation has failed without ending the run. */
  readonly isTolerated?: true
  /** Set if the operation has destroyed its subject. */
  readonly destroyed?: DestroyedGuest
}

export interface DestroyedGuest {
  readonly vmid: number
  /** The volume ID of the final backup, which a revert restores. Absent if the guest's file has waived it. */
  readonly backup?: string
}

export function operationId({ kind, subject }: Pick<OperationDescription, 'kind' | 'subject'>): string {
  return `${kind}:${subject}`
}

/** The operations that may start ahead of their time by now. */
export function selectStartable<T extends Pick<OperationDescription, 'startsAfter'>>(
  operations: readonly T[],
  isConfirmed: (step: number) => boolean,
): readonly T[] {
  return operations.filter(({ startsAfter }) => startsAfter?.every(isConfirmed) === true)
}

/** Whether the hosts differ from before the run, even if every step is rolled back. */
export function hasLastingChanges(records: readonly OperationRecord[]): boolean {
  return describeLastingChanges(records) !== '' || records.some(({ leftState }) => leftState !== undefined)
}

/** For example "installed tinc (pve1, pve2), created on pve1 (wiki)". Empty if only bookkeeping was done. */
function describeLastingChanges(records: readonly OperationRecord[]): string {
  const done = records.filter(({ status, isRoutine }) => status === 'done' && isRoutine !== true)
  return [...Map.groupBy(done, (record) => record.done)]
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
  const parts = [local === nothingChangedMessage ? describeProgress(records, hasConfirmedSteps) : local]
  for (const { subject, leftState = local } of records) if (leftState !== local) parts.push(`${subject}: ${leftState}`)
  if (lasting !== '') parts.push(`done by this run and not undone: ${lasting}`)
  return parts.join('; ')
}

function describeProgress(records: readonly OperationRecord[], hasConfirmedSteps: boolean): string {
  const steps = hasConfirmedSteps ? 'the confirmed steps remain applied' : 'no step was started'
  const failed = records.find(({ status, isTolerated }) => status === 'failed' && isTolerated !== true)
  if (failed !== undefined) return `${steps}, and this did not finish: ${failed.title} (${failed.subject})`
  return hasConfirmedSteps || records.some(({ status }) => status === 'done') ? steps : nothingChangedMessage
}

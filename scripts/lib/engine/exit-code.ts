/**
 * Determines the exit code and message of a failed run: 3 if everything is as before, 4 if an administrator must check
 * first.
 */
import { mergeSameHostStepsInWave, type MergedStep } from '../rollout/steps/merge-steps.ts'
import { listIrreversibleChanges } from '../rollout/steps/rollback.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { mergeSuggestions, type Failure } from '../failure.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import type { Breakage, RunFailure } from './outcome.ts'
import type { RolloutState } from './step/rollout-state.ts'
import type { StepResult, FailedStepResult } from './step/step-result.ts'
import type { RunProgress } from './run.ts'
import { parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { nameItemTimeLimit } from './step/deadline.ts'

export interface RolloutFailure {
  /** The step that failed, or null if the failure occurred between steps. */
  readonly step: number | null
  readonly runFailure: RunFailure
  /** Why confirmed steps must not be rolled back now. Absent if they may be. */
  readonly rollbackBlocker?: string
  /** What has stopped working after the last step. It counts as down in the rollback. */
  readonly broken?: readonly Breakage[]
}

/** Builds the failure for a step that was not confirmed or that left HA disarmed. */
export function stepResultToRolloutFailure(step: MergedStep, result: StepResult): RolloutFailure {
  const runFailure = result.kind === 'confirmed' ? null : stepExitInfo(step, result)
  if (result.ha?.kind !== 'disarmed') return { step: step.id, runFailure: runFailure as RunFailure }
  // If HA is left disarmed, an administrator must check first, whatever the step's result.
  const failure = describeHaLeftDisarmed(step.id, result.ha.failure, runFailure?.failure)
  const rollbackBlocker = 'nothing else is changed until HA is known to be armed'
  return { step: step.id, runFailure: { failure, exit: 4 }, rollbackBlocker }
}

function describeHaLeftDisarmed(step: number, haFailure: Failure, stepFailure: Failure | undefined): Failure {
  if (stepFailure === undefined) return { ...haFailure, now: `step ${step} is confirmed; ${haFailure.now}` }
  return {
    code: haFailure.code,
    what: `${stepFailure.what}; in addition, ${haFailure.what}`,
    where: stepFailure.where,
    now: `${stepFailure.now}; ${haFailure.now}`,
    next: `${haFailure.next}; then: ${stepFailure.next}`,
    ...mergeSuggestions([haFailure.suggests, stepFailure.suggests]),
  }
}

function stepExitInfo({ ids, parts, writes }: MergedStep, result: FailedStepResult): RunFailure {
  const where = `${inflect(ids, 'step')} ${ids.join(', ')}, ${parts.join(', ')} on ${writes.map(({ host }) => host).join(', ')}`
  const cause = { code: result.code, what: result.why, where }
  if (result.kind === 'not-started')
    return {
      failure: { ...cause, now: 'the step was not started', ...mergeSuggestions([result.suggests]), next: result.next },
      exit: result.exit,
    }
  const now = [
    ...Object.entries(result.hosts).map(([host, { detail }]) => `${host}: ${nameItemTimeLimit(detail, parts)}`),
    ...listIrreversibleChanges([{ writes }]).map((what) => `the rollback does not undo ${what}`),
  ]
  const unresolved = Object.keys(result.hosts).filter((host) => result.hosts[host]?.state !== 'reverted')
  const isRolledBack = unresolved.length === 0
  const remedy = suggestRemedy(result, parts)
  const toCheck = Object.keys(result.hosts).filter((host) => result.hosts[host]?.needsCheck === true)
  const advice =
    result.next ??
    `${result.hadConcurrentWrite === true ? 'check who else is making changes there' : remedy}, then deploy again`
  const next = isRolledBack
    ? `${adviseOnFailedActions(toCheck)}${advice}`
    : `check ${unresolved.join(', ')}, then deploy again; quorate first finishes any pending work there`
  // The failure's `code` says why the step failed. The exit code says whether the step's rollback worked.
  return { failure: { ...cause, now: now.join('; '), next }, exit: isRolledBack && toCheck.length === 0 ? 3 : 4 }
}

function suggestRemedy({ code }: FailedStepResult, parts: readonly string[]): string {
  const hasApplication = parts.some((part) => parseApplicationPartId(part) !== null)
  if (code !== 'host-too-slow')
    return hasApplication
      ? 'correct or revert the commit, or fix the problem on the host'
      : 'fix the problem in the lab or on the host'

  const key = hasApplication ? ' with healthyWithinSeconds' : parts.some(isCustomPart) ? ' with maxSeconds' : ''
  return `give the step more time${key}, or wait until the host is less busy`
}

/** The start of the advice if something that used to work failed in a rollback. Empty without `hosts`. */
export function adviseOnFailedActions(hosts: readonly string[]): string {
  if (hosts.length === 0) return ''
  return `check what failed in the rollback on ${hosts.join(', ')}, because it used to work (it does not block a deployment); `
}

/** Adds the steps that ran concurrently with the first failed step and were also rolled back. */
export function addConcurrentStepFailures(
  failed: RolloutFailure,
  { rollout }: RolloutState,
  { stepResults }: RunProgress,
): RolloutFailure {
  const others = rollout.waves.flatMap(mergeSameHostStepsInWave).flatMap((step) => {
    const result = stepResults.get(step.id)
    return result?.kind === 'undone' && step.id !== failed.step ? [stepExitInfo(step, result)] : []
  })
  if (others.length === 0) return failed
  const all = [failed.runFailure, ...others]
  const exit = all.find((info) => info.exit !== 3)?.exit ?? 3
  const failure = { ...failed.runFailure.failure, now: all.map((info) => info.failure.now).join('; ') }
  const unresolved = others.find((info) => info.exit !== 3)
  const next = exit !== failed.runFailure.exit && unresolved !== undefined ? unresolved.failure.next : failure.next
  return { ...failed, runFailure: { failure: { ...failure, next }, exit } }
}

/** The exit code and message of a run that is complete except for manual work. Returns null if there is none. */
export function exitInfoForPendingManualSteps({ byHand = [] }: Rollout): RunFailure | null {
  if (byHand.length === 0) return null
  const failure: Failure = {
    code: 'manual-action-needed',
    what: byHand.map(({ why }) => why).join('; '),
    where: byHand.map(({ service }) => service).join(', '),
    now: `everything else is deployed; ${byHand.map(({ service }) => service).join(', ')} was not changed`,
    next: byHand.map(({ manual }) => manual).join('; '),
  }
  return { failure, exit: 4 }
}

/** Appends `status` to the failure's description of the current state, and keeps the exit code. */
export function appendStatus({ failure, exit }: RunFailure, status: string): RunFailure {
  return { failure: { ...failure, now: `${failure.now}; ${status}` }, exit }
}

/** Appends `status` and sets exit code 4, because changes remain that an administrator must check. */
export function requireAdminCheck(runFailure: RunFailure, status: string): RunFailure {
  return { ...appendStatus(runFailure, status), exit: 4 }
}

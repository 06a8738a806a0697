/** Rolls back confirmed steps. That is an ordinary rollout of its own, with gates, rollback timers and probes. */
import type { Id } from '../../../../renderers/renderer.ts'
import { guestsLosingAddress, writtenHosts, type Step } from '../../rollout/rollout.ts'
import type { RolloutFailure } from '../exit-code.ts'
import type { StepWrapper } from '../storage-dependants.ts'
import { forgetReason, leaveOutHosts } from '../left-out.ts'
import { executeRollout } from '../waves.ts'
import type { LockedRun, DeploymentRun } from '../run.ts'
import { buildGroupSpecs } from '../step/group-specs.ts'
import { waitUntilGroupsStayHealthy, type GroupHealthCheckFailure } from '../step/soak.ts'
import { markStepsConfirmed, type RolloutState } from '../step/rollout-state.ts'
import type { StepResult, HostRollbackOutcome, StepResults } from '../step/step-result.ts'
import type { Breakage } from '../outcome.ts'
import {
  listBrokenMembers,
  listCutOffGuests,
  listMembersBrokenBySteps,
  listStepsOnGuests,
  markAsDown,
  waitForGuests,
} from './broken-state.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { listChangedFiles, listStartedRenewals, planRollback } from './plan-rollback.ts'

interface RollbackResult {
  readonly rollbackFailure: RolloutFailure | null
  /** The results of the rollback's own steps. */
  readonly results: readonly StepResult[]
  /** The confirmed steps that are not completely rolled back. */
  readonly stuck: readonly Step[]
  /** Follows their IDs, if their rollback was not attempted. */
  readonly whyStuck?: string
  /** The members that the confirmed steps had taken down before a later step failed. */
  readonly brokenBySteps?: readonly Id[]
}

/**
 * Returns the reason if nothing may be rolled back. What is `broken` counts as down, so the steps on a guest that the run
 * has cut off follow in a second rollback.
 */
export async function undoConfirmedSteps(
  run: LockedRun,
  before: RolloutState,
  confirmed: readonly Step[],
  broken: readonly Breakage[],
  wrapStep: StepWrapper,
): Promise<RollbackResult | string> {
  const brokenMembers = await listBrokenMembers(run, markStepsConfirmed(before, confirmed), broken)
  const state = markAsDown(before, brokenMembers)
  const cutOff = listCutOffGuests(broken)
  const later = listStepsOnGuests(confirmed, cutOff)
  const earlier = confirmed.filter((step) => !later.includes(step))
  if (cutOff.length === 0 || earlier.length === 0) return await undoSteps(run, state, confirmed, confirmed, wrapStep)

  leaveOutHosts(run.progress, cutOff, { kind: 'cut-off' })
  const partialState = { ...state, lost: new Set([...state.lost, ...cutOff]) }
  const first = await undoSteps(run, partialState, confirmed, earlier, wrapStep).finally(() =>
    forgetReason(run.progress, 'cut-off'),
  )
  if (typeof first === 'string' || later.length === 0) return first
  if (first.rollbackFailure !== null || first.stuck.length > 0) return { ...first, stuck: [...first.stuck, ...later] }

  const guests = unique(later.flatMap(writtenHosts))
  const second = (await waitForGuests(run, guests)) ?? (await undoSteps(run, state, later, later, wrapStep))
  if (typeof second === 'string') return { ...first, stuck: later, whyStuck: `could not be rolled back: ${second}` }
  return { ...second, results: [...first.results, ...second.results] }
}

/** Rolls back `steps`, which are among the `applied` ones. Returns the reason if that is not safe. */
async function undoSteps(
  run: LockedRun,
  state: RolloutState,
  applied: readonly Step[],
  steps: readonly Step[],
  wrapStep: StepWrapper,
): Promise<RollbackResult | string> {
  const { progress } = run
  const healthProblem = await waitForHealthyGroups(run, state, applied)
  if (healthProblem !== null) {
    const broken = await listMembersBrokenBySteps(run, markStepsConfirmed(state, applied), applied)
    if (broken.length === 0) return `a rollback is not safe (${healthProblem.why})`
    const undone = await undoSteps(run, markAsDown(state, broken), applied, steps, wrapStep)
    return typeof undone === 'string'
      ? undone
      : { ...undone, brokenBySteps: [...broken, ...(undone.brokenBySteps ?? [])] }
  }

  const isWhole = state.lost.size + (state.downMembers?.length ?? 0) === 0
  run.report({
    kind: 'waiting',
    detail: `${isWhole ? 'all groups' : 'the remaining members'} are healthy; rolling back ${nameSteps(steps)}`,
  })
  const rollback = await planRollback(run, state, applied, steps)
  if (typeof rollback === 'string') return rollback

  const ends: StepResults = new Map()
  const rollbackProgress = { ...progress, stepResults: ends }
  const rollbackFailure = await executeRollout({ ...run, progress: rollbackProgress }, rollback, undefined, wrapStep)
  if (rollbackProgress.notices !== undefined) progress.notices = rollbackProgress.notices

  const stuck = steps.filter((step) => !isFullyRolledBack(step, rollback, ends))
  for (const step of steps) {
    if (!stuck.includes(step)) progress.rollbackResults.set(step.id, 'reverted')
    else if (mayBePartlyRolledBack(step, rollback, ends)) progress.rollbackResults.set(step.id, 'unknown')
  }
  return { rollbackFailure, results: [...ends.values()], stuck }
}

export function nameSteps(steps: readonly Step[]): string {
  return `${inflect(steps, 'step')} ${steps.map(({ id }) => id).join(', ')}`
}

/**
 * Before the rollback, every group that the rollout touched must stay healthy for its soak time. Returns the problem,
 * or null.
 */
function waitForHealthyGroups(
  run: DeploymentRun,
  state: RolloutState,
  confirmed: readonly Step[],
): Promise<GroupHealthCheckFailure | null> {
  const ids = unique(state.rollout.waves.flat().flatMap(({ gate }) => gate))
  // A guest keeps the lease that it got in a failed step, so its services may be down until the rollback.
  const onNewLease = listStartedRenewals(run, state).filter((step) => !confirmed.includes(step))
  const missing = [...confirmed.flatMap((step) => step.missing), ...onNewLease.flatMap(({ interrupts }) => interrupts)]
  const groups = buildGroupSpecs(markStepsConfirmed(state, confirmed), ids, () => missing)
  const until = run.clock.now() + 120_000 * timeoutFactor(run.session)
  return waitUntilGroupsStayHealthy(run, { groups, lost: state.lost, until })
}

/** Whether every file that the step changed has been restored. */
function isFullyRolledBack(step: Step, { rollout }: RolloutState, ends: StepResults): boolean {
  const done = new Set(listChangedFiles(rollout.waves.flat().filter(({ id }) => ends.get(id)?.kind === 'confirmed')))
  return listChangedFiles([step]).every((file) => done.has(file))
}

/** Whether any of the step's files may have been restored. If none was, the step remains confirmed. */
function mayBePartlyRolledBack(step: Step, { rollout }: RolloutState, ends: StepResults): boolean {
  const mayHaveRun = (result: StepResult | undefined) =>
    result !== undefined && (result.kind === 'confirmed' || mayStillBeApplied(result))
  const possiblyChanged = new Set(listChangedFiles(rollout.waves.flat().filter(({ id }) => mayHaveRun(ends.get(id)))))
  return listChangedFiles([step]).some((file) => possiblyChanged.has(file))
}

/**
 * Whether a host may still have the step's changes. A guest does not count if its rollback is only waiting for one of
 * the `confirmed` steps to be rolled back.
 */
export function mayStillBeApplied(result: StepResult, confirmed: readonly Step[] = []): boolean {
  if (result.kind !== 'undone') return false
  const hosts = Object.entries(result.hosts)
  return hosts.some(([host, outcome]) => outcome.state !== 'reverted' && !awaitsOldAddress(confirmed, host, outcome))
}

/** Whether the host's rollback is stuck, and the host is a guest that lost an address in one of the `confirmed` steps. */
export function awaitsOldAddress(confirmed: readonly Step[], host: string, outcome: HostRollbackOutcome): boolean {
  return outcome.stuckGeneration !== undefined && confirmed.flatMap(guestsLosingAddress).includes(host)
}

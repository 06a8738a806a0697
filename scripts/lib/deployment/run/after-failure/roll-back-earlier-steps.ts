/**
 * Rolls back the confirmed steps of a failed rollout. The rollback is an ordinary rollout of its own, with planning,
 * gates, rollback timers and probes.
 */
import { compareRenderings } from '../../../bundle/compare.ts'
import type { Bundle, Rendering } from '../../../bundle/rendering.ts'
import { planRollout } from '../../../rollout/plan.ts'
import { mergeWaveSteps } from '../../../rollout/steps/merge-steps.ts'
import { listIrreversibleChanges } from '../../../rollout/steps/rollback.ts'
import type { Rollout, Step } from '../../../rollout/rollout.ts'
import { appendStatus, escalateToManualCheck, type RolloutFailure } from '../exit-code.ts'
import { retryStuckGuestRollbacks, waitsForOldAddress } from './readdressed-guests.ts'
import { executeRollout } from '../waves.ts'
import { intermediateBundle } from '../../state/deployed-rendering.ts'
import type { LockedRun, RunProgress, DeploymentRun } from '../run.ts'
import { overwrittenUnmanagedFiles } from '../../state/overwritten-files.ts'
import { buildCurrentGroupViews } from '../../step/job.ts'
import { withAssumedParts } from '../../state/assumed-state.ts'
import { waitForHealthAndSoak, type HealthFailure } from '../../step/soak.ts'
import type { GenerationState } from '../../state/facts.ts'
import { surveyHosts } from '../../state/survey.ts'
import { discardStagedFiles } from '../../step/files/stage-step.ts'
import { withStepConfirmed, changedPartsByHost, type RolloutState } from '../../step/rollout-state.ts'
import type { StepResult } from '../../step/step-result.ts'
import type { RunFailure } from '../../outcome.ts'

/** Returns exit code 3 if everything is as before, or 4 if changes remain that an administrator must check. */
export async function rollBackConfirmedSteps(
  run: LockedRun,
  state: RolloutState,
  failed: RolloutFailure,
): Promise<RunFailure> {
  const { progress } = run
  const confirmed = state.rollout.waves.flat().filter(({ id }) => progress.stepResults.get(id)?.kind === 'confirmed')
  const { ending } = failed
  if (confirmed.length === 0)
    return failed.hold === undefined
      ? appendStatus(ending, 'nothing else was changed')
      : escalateToManualCheck(ending, failed.hold)
  const isOne = confirmed.length === 1
  const steps = `${isOne ? 'step' : 'steps'} ${confirmed.map(({ id }) => id).join(', ')}`
  const stay = `${steps} ${isOne ? 'remains' : 'remain'} applied`
  if (failed.hold !== undefined) return escalateToManualCheck(ending, `${stay}: ${failed.hold}`)
  if (run.keep) return escalateToManualCheck(ending, `${stay} (--keep)`)
  if ([...progress.stepResults.values()].some((result) => mayStillBeApplied(result, confirmed))) {
    return escalateToManualCheck(
      ending,
      `${stay}: nothing else is changed until the failed step is known to be rolled back`,
    )
  }
  // Steps that replaced unmanaged files are not rolled back. There is no record of whether the daemon ran before or
  // with what other configuration, so a rollback could stop a service that quorate does not own.
  const unmanaged = overwrittenUnmanagedFiles(state.facts, state.target.hosts, confirmed)
  if (unmanaged.length > 0) {
    const reason = `unmanaged files were replaced (${unmanaged.join(', ')}); the originals are saved in /var/lib/quorate/adopted on each host`
    return escalateToManualCheck(ending, `${stay}: ${reason}`)
  }
  const healthProblem = await waitForHealthyGroups(run, state, confirmed)
  if (healthProblem !== null)
    return escalateToManualCheck(ending, `${stay}: a rollback is not safe (${healthProblem.why})`)
  run.report({ kind: 'waiting', detail: `all groups are healthy; rolling back ${steps}` })
  const rollback = await planRollback(run, state, confirmed)
  if (typeof rollback === 'string') return escalateToManualCheck(ending, `${stay}: ${rollback}`)
  const ends: RunProgress['stepResults'] = new Map()
  const rollbackFailure = await executeRollout({ ...run, progress: { ...progress, stepResults: ends } }, rollback)
  const stuck = confirmed.filter((step) => !isFullyRolledBack(step, rollback, ends))
  for (const step of confirmed) {
    if (!stuck.includes(step)) progress.rollbackResults.set(step.id, 'reverted')
    else if (mayBePartlyRolledBack(step, rollback, ends)) progress.rollbackResults.set(step.id, 'unknown')
  }
  if (rollbackFailure === null && stuck.length === 0) {
    const irreversible = listIrreversibleChanges(confirmed)
    const except = irreversible.length === 0 ? '' : `, except for ${irreversible.join('; ')}`
    const last = await retryStuckGuestRollbacks(run, state, confirmed, failed)
    if ([...progress.stepResults.values()].some((result) => mayStillBeApplied(result)))
      return escalateToManualCheck(last.ending, `${steps} ${isOne ? 'was' : 'were'} rolled back`)
    return appendStatus(
      last.ending,
      `${steps} ${isOne ? 'was' : 'were'} rolled back, so all hosts are in their previous state${except}`,
    )
  }
  if (rollbackFailure === null)
    return escalateToManualCheck(
      ending,
      `of ${steps}, ${stuck.map(({ id }) => id).join(', ')} could not be rolled back completely`,
    )
  const { what, now, next } = rollbackFailure.ending.failure
  const reason = `the rollback failed: ${what} (${now})`
  const both = { ...ending, failure: { ...ending.failure, next: `${next}; ${ending.failure.next}` } }
  return escalateToManualCheck(rollbackFailure.hold === undefined ? ending : both, reason)
}

/**
 * Whether a host may still have the step's changes. A guest that only waits for the rollback of one of the `confirmed`
 * steps does not count.
 */
function mayStillBeApplied(result: StepResult, confirmed: readonly Step[] = []): boolean {
  if (result.kind !== 'undone') return false
  return Object.entries(result.hosts).some(
    ([host, hostResult]) => hostResult.state !== 'reverted' && !waitsForOldAddress(confirmed, host, hostResult),
  )
}

/**
 * Before the rollback, every group that the rollout touched must stay healthy for its soak time. Returns the problem,
 * or null.
 */
function waitForHealthyGroups(
  run: DeploymentRun,
  state: RolloutState,
  confirmed: readonly Step[],
): Promise<HealthFailure | null> {
  const ids = [...new Set(state.rollout.waves.flat().flatMap(({ gate }) => gate))]
  const missing = confirmed.flatMap((step) => step.missing)
  const groups = buildCurrentGroupViews(stateAfterSteps(state, confirmed), ids, () => missing)
  return waitForHealthAndSoak(run, { groups, lost: state.lost, until: run.clock.now() + 120_000 })
}

function stateAfterSteps(state: RolloutState, steps: readonly Step[]): RolloutState {
  return steps.reduce((current, { writes, part }) => withStepConfirmed(current, { writes, parts: [part] }), state)
}

async function planRollback(
  run: DeploymentRun,
  state: RolloutState,
  confirmed: readonly Step[],
): Promise<RolloutState | string> {
  const changed = changedPartsByHost(state.rollout)
  const { done } = stateAfterSteps(state, confirmed)
  const current = mapBundles(state, (host, target) =>
    intermediateBundle(state.before[host] ?? null, target, changed.get(host) ?? new Set(), done.get(host) ?? new Set()),
  )
  const before = mapBundles(
    state,
    (host, target) => state.before[host] ?? { ...target, services: {}, parts: [], groups: [] },
  )
  const touched = new Set(
    confirmed.flatMap(({ writes }) =>
      writes.flatMap(({ host, changes }) => changes.map(({ path }) => `${host}:${path}`)),
    ),
  )
  const changes = compareRenderings(current, before).filter(({ host, path }) => touched.has(`${host}:${path}`))
  const lost = [...state.lost]
  const withAssumedState = (rendering: Rendering) => withAssumedParts(rendering, state.target, state.running, lost)
  const { renderers, last, acceptOutage, postponeRestarts = false } = run
  const result = planRollout(withAssumedState(current), withAssumedState(before), changes, renderers, {
    last,
    acceptOutage,
    lost,
    postponeRestarts,
  })
  if (result.kind === 'refused')
    return `there is no safe order for a rollback (${result.refusals.map(({ why: reason }) => reason).join('; ')})`
  const { facts } = await surveyHosts(run.session, { ...state.target, hosts: current.hosts }, [...state.facts.keys()])
  // Discards prestaged files that could not be removed earlier because their host was unreachable.
  const leftovers = [...facts.values()].flatMap(({ host, generations }) =>
    generations.flatMap((each) => (isOnlyStaged(each.state) ? [{ host, generation: each.name }] : [])),
  )
  await discardStagedFiles(run, leftovers)
  return {
    ...state,
    rollout: result.rollout,
    strands: result.strands,
    formation: null,
    before: current.hosts,
    assumed: withAssumedState(current).hosts,
    target: before,
    facts,
    kept: {},
    done: new Map(),
    rollbackSources: locatePreviousFiles(state.rollout, run.progress.stepResults),
    sharedWrites: [...new Set(run.progress.stepResults.values())].flatMap((stepResult) =>
      stepResult.kind === 'confirmed' ? (stepResult.shared ?? []) : [],
    ),
    readBacks: [],
    commit: null,
  }
}

function mapBundles(state: RolloutState, transform: (host: string, target: Bundle) => Bundle): Rendering {
  const hosts = Object.entries(state.target.hosts).map(([host, target]) => [host, transform(host, target)] as const)
  return { ...state.target, hosts: Object.fromEntries(hosts) }
}

function isOnlyStaged(state: GenerationState): boolean {
  return state === 'open' || state === 'staged'
}

/** The location on the host of each file version that a confirmed step replaced, by "host:path". */
function locatePreviousFiles({ waves }: Rollout, ends: RunProgress['stepResults']): ReadonlyMap<string, string> {
  return new Map(
    waves.flatMap(mergeWaveSteps).flatMap(({ id, writes }) => {
      const result = ends.get(id)
      if (result?.kind !== 'confirmed') return []
      return writes.flatMap(({ host, changes }) =>
        changes.map(({ path }, index) => [`${host}:${path}`, `${result.generation}/old/${index}`] as const),
      )
    }),
  )
}

/** Whether every file that the step changed has been restored. */
function isFullyRolledBack(
  step: Step,
  { rollout }: Pick<RolloutState, 'rollout'>,
  ends: RunProgress['stepResults'],
): boolean {
  const done = new Set(listChangedFiles(rollout.waves.flat().filter(({ id }) => ends.get(id)?.kind === 'confirmed')))
  return listChangedFiles([step]).every((file) => done.has(file))
}

/** Whether any of the step's files may have been restored. If none was, the step remains confirmed. */
function mayBePartlyRolledBack(
  step: Step,
  { rollout }: Pick<RolloutState, 'rollout'>,
  ends: RunProgress['stepResults'],
): boolean {
  const mayHaveRun = (result: StepResult | undefined) =>
    result !== undefined && (result.kind === 'confirmed' || mayStillBeApplied(result))
  const maybe = new Set(listChangedFiles(rollout.waves.flat().filter(({ id }) => mayHaveRun(ends.get(id)))))
  return listChangedFiles([step]).some((file) => maybe.has(file))
}

function listChangedFiles(steps: readonly Step[]): readonly string[] {
  return steps.flatMap(({ writes }) =>
    writes.flatMap(({ changes }) => changes.map(({ host, path }) => `${host}:${path}`)),
  )
}

/**
 * Rolls back the confirmed steps of a failed rollout. The rollback is an ordinary rollout of its own, with planning,
 * gates, rollback timers and probes.
 */
import { isSshdPath } from '../../../../renderers/shared/access-paths.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import { listRenderedFileChanges } from '../../bundle/compare.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { mergeSameHostStepsInWave } from '../../rollout/steps/merge-steps.ts'
import { listIrreversibleChanges } from '../../rollout/steps/rollback.ts'
import type { Rollout, Step } from '../../rollout/rollout.ts'
import { hasLastingChanges } from '../../hosts/operations/operation.ts'
import { describeActionFailure } from '../step/roll-back-step.ts'
import { adviseOnFailedActions, appendStatus, requireAdminCheck, type RolloutFailure } from '../exit-code.ts'
import { observeHosts, planRolloutOnHosts } from '../plan-or-refuse.ts'
import type { StepWrapper } from '../restart-storage-server.ts'
import { findStopReason, isStop } from '../../hosts/stop.ts'
import { executeRollout } from '../waves.ts'
import { buildMidRolloutHostBundle } from '../../hosts/state/mid-rollout.ts'
import type { LockedDeploymentRun, DeploymentRunProgress, DeploymentRun } from '../run.ts'
import { overwrittenUnmanagedFiles } from '../../hosts/state/adopted.ts'
import { buildGroupSpecs } from '../step/job.ts'
import { addAssumedServiceParts } from '../../hosts/state/assumed-state.ts'
import { waitUntilGroupsStayHealthy, type GroupHealthCheckFailure } from '../step/soak.ts'
import type { ConfigGenerationState } from '../../hosts/state/facts.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { discardStagedFiles } from '../step/files/stage-step.ts'
import { markRolloutStepConfirmed, changedServicePartsByHost, type RolloutState } from '../step/rollout-state.ts'
import type { RolloutStepResult } from '../step/step-result.ts'
import type { RunFailureWithExitCode } from '../outcome.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { retryStuckGuestRollbacks, isRollbackBlockedByGuestIpChange } from './readdressed-guests.ts'

/** Returns exit code 3 if everything is as before, or 4 if changes remain that an administrator must check. */
export async function rollBackConfirmedSteps(
  run: LockedDeploymentRun,
  state: RolloutState,
  failed: RolloutFailure,
  wrapStep: StepWrapper,
): Promise<RunFailureWithExitCode> {
  const { progress } = run
  const confirmed = state.rollout.waves.flat().filter(({ id }) => progress.stepResults.get(id)?.kind === 'confirmed')
  const { runFailure } = failed
  const hasOtherChanges = hasLastingChanges(progress.operations.listRecords())
  if (confirmed.length === 0)
    return failed.rollbackBlocker === undefined
      ? appendStatus(runFailure, hasOtherChanges ? 'no step remains applied' : 'nothing else was changed')
      : requireAdminCheck(runFailure, failed.rollbackBlocker)
  const isSingle = confirmed.length === 1
  const steps = `${isSingle ? 'step' : 'steps'} ${confirmed.map(({ id }) => id).join(', ')}`
  const remainApplied = `${steps} ${isSingle ? 'remains' : 'remain'} applied`
  if (failed.rollbackBlocker !== undefined)
    return requireAdminCheck(runFailure, `${remainApplied}: ${failed.rollbackBlocker}`)
  const stop = findStopReason(run)
  if (stop !== null) {
    const cause = stop.code === 'time-limit-reached' ? '--time-limit' : 'interrupted'
    const undo =
      isStop(runFailure.failure) && run.outerCommand === undefined ? '; to undo, revert the commit and deploy' : ''
    const failure = { ...runFailure.failure, next: `${runFailure.failure.next}${undo}` }
    return requireAdminCheck({ ...runFailure, failure }, `${remainApplied} (${cause})`)
  }
  if (run.keep) return requireAdminCheck(runFailure, `${remainApplied} (--keep)`)
  if ([...progress.stepResults.values()].some((result) => mayStillBeApplied(result, confirmed))) {
    return requireAdminCheck(
      runFailure,
      `${remainApplied}: nothing else is changed until the failed step is known to be rolled back`,
    )
  }
  // Steps that replaced unmanaged files are not rolled back. There is no record of whether the daemon ran before or
  // with what other configuration, so a rollback could stop a service that quorate does not own.
  const unmanaged = overwrittenUnmanagedFiles(state.facts, state.target.hosts, confirmed)
  if (unmanaged.length > 0) {
    const reason = `unmanaged files were replaced (${unmanaged.join(', ')}); the originals are saved in /var/lib/quorate/adopted on each host`
    return requireAdminCheck(runFailure, `${remainApplied}: ${reason}`)
  }
  const healthProblem = await waitForHealthyGroups(run, state, confirmed)
  if (healthProblem !== null)
    return requireAdminCheck(runFailure, `${remainApplied}: a rollback is not safe (${healthProblem.why})`)
  run.report({ kind: 'waiting', detail: `all groups are healthy; rolling back ${steps}` })
  const rollback = await planRollback(run, state, confirmed)
  if (typeof rollback === 'string') return requireAdminCheck(runFailure, `${remainApplied}: ${rollback}`)
  const ends: DeploymentRunProgress['stepResults'] = new Map()
  const rollbackProgress = { ...progress, stepResults: ends }
  const rollbackFailure = await executeRollout({ ...run, progress: rollbackProgress }, rollback, undefined, wrapStep)
  if (rollbackProgress.notices !== undefined) progress.notices = rollbackProgress.notices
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
      return requireAdminCheck(last.runFailure, `${steps} ${isSingle ? 'was' : 'were'} rolled back`)
    const ended = addRollbackActionFailures(last.runFailure, ends)
    return appendStatus(
      ended,
      `${steps} ${isSingle ? 'was' : 'were'} rolled back, so all ${hasOtherChanges || needsCheck([...progress.stepResults.values(), ...ends.values()]) ? 'files' : 'hosts'} are in their previous state${except}`,
    )
  }
  if (rollbackFailure === null)
    return requireAdminCheck(
      runFailure,
      `of ${steps}, ${stuck.map(({ id }) => id).join(', ')} could not be rolled back completely`,
    )
  const { what, now, next } = rollbackFailure.runFailure.failure
  const reason = `the rollback ${isStop(rollbackFailure.runFailure.failure) ? 'is incomplete' : 'failed'}: ${what} (${now})`
  const combined = { ...runFailure, failure: { ...runFailure.failure, next: `${next}; ${runFailure.failure.next}` } }
  return requireAdminCheck(rollbackFailure.rollbackBlocker === undefined ? runFailure : combined, reason)
}

/** Adds the commands that failed while the confirmed steps were rolled back. One that used to work causes exit code 4. */
function addRollbackActionFailures(
  { failure, exit }: RunFailureWithExitCode,
  ends: DeploymentRunProgress['stepResults'],
): RunFailureWithExitCode {
  const failures = unique(ends.values()).flatMap((end) => (end.kind === 'confirmed' ? (end.failures ?? []) : []))
  const toCheck = unique(failures.filter(({ usedToWork }) => usedToWork).map(({ host }) => host))
  const now = [failure.now, ...failures.map((each) => `${each.host}: ${describeActionFailure(each)}`)].join('; ')
  const next = `${adviseOnFailedActions(toCheck)}${failure.next}`
  return { failure: { ...failure, now, next }, exit: toCheck.length > 0 ? 4 : exit }
}

function needsCheck(results: readonly RolloutStepResult[]): boolean {
  return results.some((result) =>
    result.kind === 'undone'
      ? Object.values(result.hosts).some((host) => host.needsCheck === true)
      : result.kind === 'confirmed' && result.failures?.some(({ usedToWork }) => usedToWork) === true,
  )
}

/**
 * Whether a host may still have the step's changes. A guest does not count if its rollback is only waiting for one of
 * the `confirmed` steps to be rolled back.
 */
function mayStillBeApplied(result: RolloutStepResult, confirmed: readonly Step[] = []): boolean {
  if (result.kind !== 'undone') return false
  return Object.entries(result.hosts).some(
    ([host, hostResult]) =>
      hostResult.state !== 'reverted' && !isRollbackBlockedByGuestIpChange(confirmed, host, hostResult),
  )
}

/**
 * Before the rollback, every group that the rollout touched must stay healthy for its soak time. Returns the problem,
 * or null.
 */
function waitForHealthyGroups(
  run: Pick<DeploymentRun, 'clock' | 'session' | 'onSoakStart' | 'ceph' | 'timer'>,
  state: RolloutState,
  confirmed: readonly Step[],
): Promise<GroupHealthCheckFailure | null> {
  const ids = unique(state.rollout.waves.flat().flatMap(({ gate }) => gate))
  const missing = confirmed.flatMap((step) => step.missing)
  const groups = buildGroupSpecs(stateAfterSteps(state, confirmed), ids, () => missing)
  return waitUntilGroupsStayHealthy(run, {
    groups,
    lost: state.lost,
    until: run.clock.now() + 120_000 * timeoutFactor(run.session),
  })
}

function stateAfterSteps(state: RolloutState, steps: readonly Step[]): RolloutState {
  return steps.reduce(
    (current, { writes, part }) => markRolloutStepConfirmed(current, { writes, parts: [part] }),
    state,
  )
}

async function planRollback(
  run: DeploymentRun,
  state: RolloutState,
  confirmed: readonly Step[],
): Promise<RolloutState | string> {
  const changed = changedServicePartsByHost(state.rollout)
  const { confirmedParts } = stateAfterSteps(state, confirmed)
  const current = mapBundles(state, (host, target) =>
    buildMidRolloutHostBundle(
      state.before[host] ?? null,
      target,
      changed.get(host) ?? new Set(),
      confirmedParts.get(host) ?? new Set(),
    ),
  )
  const before = mapBundles(
    state,
    (host, target) => state.before[host] ?? { ...target, services: {}, parts: [], groups: [] },
  )
  const touched = new Set(listChangedFiles(confirmed))
  // Each host is compared by itself, because a guest that has migrated is restored on the node that has it now.
  const changes = Object.keys(current.hosts)
    .toSorted()
    .flatMap((host) => listRenderedFileChanges(selectHost(current, host), selectHost(before, host)))
    .filter(({ host, path }) => touched.has(`${host}:${path}`))
    .map(omitLeftoverMarks)
  const lost = [...state.lost]
  const withAssumedState = (rendering: LabRendering) =>
    addAssumedServiceParts(rendering, state.target, state.running, lost)
  const observed = { ...observeHosts(run, state.facts), undoneSteps: confirmed }
  const input = { before: withAssumedState(current), after: withAssumedState(before), changes, observed }
  const result = planRolloutOnHosts({ ...run, without: lost }, input)
  if (result.kind === 'refused')
    return `there is no safe order for a rollback (${result.refusals.map(({ why: reason }) => reason).join('; ')})`
  const { facts } = await inspectHostsConcurrently(run.session, { ...state.target, hosts: current.hosts }, [
    ...state.facts.keys(),
  ])
  // Discards files that were uploaded in advance and could not be removed earlier, because their host was unreachable.
  const leftovers = [...facts.values()].flatMap(({ host, generations }) =>
    generations.flatMap((each) => (isOnlyStaged(each.state) ? [{ host, generation: each.name }] : [])),
  )
  await discardStagedFiles(run, leftovers)
  return {
    ...state,
    ...keepActionTimes(result, confirmed),
    membershipPlan: null,
    before: current.hosts,
    assumed: withAssumedState(current).hosts,
    target: before,
    facts,
    upToDateFiles: {},
    confirmedParts: new Map(),
    rollbackSources: locatePreviousFiles(state.rollout, run.progress.stepResults),
    unmanagedBySteps: new Set(listChangedFiles(confirmed, ({ stays }) => stays === true)),
    sharedWrites: unique(run.progress.stepResults.values()).flatMap((stepResult) =>
      stepResult.kind === 'confirmed' ? (stepResult.sharedWrites ?? []) : [],
    ),
    readBacks: [],
    commit: null,
  }
}

type PlannedSteps = Pick<RolloutState, 'rollout' | 'sequences'>

/** Actions get as long as they did in the confirmed step, even if the previous commit allowed them less. */
function keepActionTimes({ rollout, sequences }: PlannedSteps, confirmed: readonly Step[]): PlannedSteps {
  const key = ({ part, writes }: Step) => JSON.stringify([part, writes.map(({ host, acts }) => [host, acts])])
  const allowed = new Map(confirmed.map((step) => [key(step), step.maxSeconds]))
  const extendTimer = (step: Step) => ({ ...step, maxSeconds: Math.max(step.maxSeconds, allowed.get(key(step)) ?? 0) })
  const extendTimers = (waves: Rollout['waves']) => waves.map((wave) => wave.map(extendTimer))
  return { rollout: { ...rollout, waves: extendTimers(rollout.waves) }, sequences: sequences.map(extendTimers) }
}

/** A rollback removes the files that the run added, so their programs must be reloaded. */
function omitLeftoverMarks(change: FileChange): FileChange {
  const { stays: _, leftover, ...removed } = change
  return leftover !== undefined || isSshdPath(change.path) ? removed : change
}

function selectHost({ hosts }: LabRendering, host: string): Pick<LabRendering, 'hosts'> {
  return { hosts: { [host]: hosts[host] as HostConfigBundle } }
}

function mapBundles(
  state: RolloutState,
  transform: (host: string, target: HostConfigBundle) => HostConfigBundle,
): LabRendering {
  const hosts = Object.entries(state.target.hosts).map(([host, target]) => [host, transform(host, target)] as const)
  return { ...state.target, hosts: Object.fromEntries(hosts) }
}

function isOnlyStaged(state: ConfigGenerationState): boolean {
  return state === 'open' || state === 'staged'
}

/** The location on the host of each file version that a confirmed step replaced, by "host:path". */
function locatePreviousFiles(
  { waves }: Rollout,
  ends: DeploymentRunProgress['stepResults'],
): ReadonlyMap<string, string> {
  return new Map(
    waves.flatMap(mergeSameHostStepsInWave).flatMap(({ id, writes }) => {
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
  ends: DeploymentRunProgress['stepResults'],
): boolean {
  const done = new Set(listChangedFiles(rollout.waves.flat().filter(({ id }) => ends.get(id)?.kind === 'confirmed')))
  return listChangedFiles([step]).every((file) => done.has(file))
}

/** Whether any of the step's files may have been restored. If none was, the step remains confirmed. */
function mayBePartlyRolledBack(
  step: Step,
  { rollout }: Pick<RolloutState, 'rollout'>,
  ends: DeploymentRunProgress['stepResults'],
): boolean {
  const mayHaveRun = (result: RolloutStepResult | undefined) =>
    result !== undefined && (result.kind === 'confirmed' || mayStillBeApplied(result))
  const possiblyChanged = new Set(listChangedFiles(rollout.waves.flat().filter(({ id }) => mayHaveRun(ends.get(id)))))
  return listChangedFiles([step]).some((file) => possiblyChanged.has(file))
}

function listChangedFiles(
  steps: readonly Step[],
  isWanted: (change: FileChange) => boolean = () => true,
): readonly string[] {
  return steps.flatMap(({ writes }) =>
    writes.flatMap(({ changes }) => changes.filter(isWanted).map(({ host, path }) => `${host}:${path}`)),
  )
}

/**
 * Follows the repairs of the members that were down before the run. A repair may need another one, so a step that fails
 * is rolled back and tried again after the others. If a step cannot be repeated, its member is judged after the others.
 */
import { setDifference, type Id } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import { buildPartCheck, findDownMembers } from '../hosts/groups/find-down-members.ts'
import type { HealthCheckSpec } from '../hosts/groups/group-health.ts'
import { findBundlePart } from '../hosts/state/bundle-lookup.ts'
import { isServicePartOfGroupMember } from '../hosts/state/mid-rollout.ts'
import { canonicalJson } from '../bundle/canonical.ts'
import { firstHost, writtenHosts, type Step } from '../rollout/rollout.ts'
import { isServiceLayer } from '../rollout/safety/down-members.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'
import type { MergedStep } from '../rollout/steps/merge-steps.ts'
import { stepResultToRolloutFailure, type RolloutFailure } from './exit-code.ts'
import type { DeploymentRun } from './run.ts'
import { buildGroupSpecs } from './step/group-specs.ts'
import { listPartProbes } from './step/job.ts'
import {
  createBundleLookup,
  listUnrepairedMembers,
  markMembersRepaired,
  markRolloutStepConfirmed,
  markStepsConfirmed,
  type RolloutState,
} from './step/rollout-state.ts'
import { waitUntilGroupsStayHealthy } from './step/soak.ts'
import type { StepResult } from './step/step-result.ts'

/** The steps that are about to start, or null after the last step. */
type NextSteps = readonly MergedStep[] | null

export interface RepairTracker {
  /** Returns the step as it runs now. If it can be tried again, it has to pass all its probes at first. */
  prepare(step: MergedStep): MergedStep
  /** Call for every step that has ended. A postponed step has failed, but does not stop the run yet. */
  recordResult(step: MergedStep, result: StepResult): 'postponed' | 'final'
  /** For a step that the run goes on without. Its members may stay down. */
  forget(step: Pick<Step, 'repairs'>): void
  /** If `next` waits for a postponed step, yields such steps for as long as another attempt may succeed. */
  takeRetries(next: NextSteps): Iterable<MergedStep>
  /** Returns null if the members that `next` waits for are healthy. */
  judge(next: NextSteps): Promise<RolloutFailure | null>
  currentState(): RolloutState
}

export function createRepairTracker(run: DeploymentRun, state: RolloutState): RepairTracker {
  const steps = state.rollout.waves.flat()
  const confirmed: MergedStep[] = []
  const postponed = new Map<MergedStep, StepResult>()
  /** The postponed steps that have been tried since the last step was confirmed. */
  const tried = new Set<MergedStep>()
  /** The postponed steps that may need each other. They are confirmed without their probes, and judged together. */
  const joint = new Set<MergedStep>()
  const unjudged = new Set(steps.flatMap(listDeferredRepairs))

  const currentState = () => confirmed.reduce(markRolloutStepConfirmed, state)
  const isStrict = (step: MergedStep) => canRepeat(state, step) && !joint.has(step)
  const listDue = (next: NextSteps) =>
    [...unjudged].filter((id) => next === null || next.some(({ awaits }) => awaits?.includes(id)))
  const listPostponed = (ids: readonly Id[]) =>
    [...postponed.keys()].filter(({ repairs = [] }) => repairs.some((id) => ids.includes(id)))

  const chooseRetry = (next: NextSteps): MergedStep | undefined => {
    const due = listPostponed(listDue(next))
    // The steps of another sequence may be running.
    const candidates = due.length > 0 && state.sequences.length === 1 ? [...postponed.keys()] : due
    const untried = candidates.find((step) => !tried.has(step))
    if (untried !== undefined || candidates.length < 2 || candidates.every((step) => joint.has(step))) return untried

    run.report({ kind: 'waiting', detail: 'the failed repairs may need each other, so they are tried together' })
    for (const step of candidates) {
      joint.add(step)
      tried.delete(step)
    }
    return candidates[0]
  }

  /** A later step may have broken a member again. */
  const findRelapses = () => {
    const repaired = confirmed.slice(0, -1).flatMap(({ repairs = [] }) => repairs.filter((id) => !unjudged.has(id)))
    return repaired.length === 0 ? [] : listStillDown(run, currentState(), repaired)
  }

  return {
    currentState,
    prepare: (step) =>
      isStrict(step) ? { ...step, mayStayDown: setDifference(step.mayStayDown ?? [], step.repairs ?? []) } : step,
    recordResult(step, result) {
      const wasPostponed = postponed.delete(step)
      if (result.kind === 'confirmed') {
        confirmed.push(step)
        tried.clear()
        if (isStrict(step)) for (const id of step.repairs ?? []) unjudged.delete(id)
      }
      if (!canRepeat(state, step) || !mayNeedOtherRepair(result)) return 'final'

      postponed.set(step, result)
      tried.add(step)
      if (!wasPostponed)
        run.report({ kind: 'waiting', detail: `step ${step.id} may need another repair, so the run goes on` })
      return 'postponed'
    },
    forget({ repairs = [] }) {
      for (const id of repairs) unjudged.delete(id)
    },
    *takeRetries(next) {
      for (let step = chooseRetry(next); step !== undefined; step = chooseRetry(next)) {
        tried.add(step)
        yield step
      }
    },
    async judge(next) {
      const [failed] = listPostponed(listDue(next))
      if (failed !== undefined) return stepResultToRolloutFailure(failed, postponed.get(failed)!)

      const due = [...listDue(next), ...(next === null ? await findRelapses() : [])]
      if (due.length === 0) return null
      for (const id of due) unjudged.delete(id)
      return await judgeMembers(run, currentState(), due, next?.flatMap(({ missing }) => missing) ?? [])
    },
  }
}

function listDeferredRepairs({ repairs = [], mayStayDown = [] }: Pick<Step, 'repairs' | 'mayStayDown'>): readonly Id[] {
  return repairs.filter((id) => mayStayDown.includes(id))
}

/** No other step builds on a repair that only changes the files of services which one host has and keeps. */
function canRepeat({ before, target }: RolloutState, step: MergedStep): boolean {
  const { writes, parts, layer, restarts, readdresses, lockstep } = step
  if (listDeferredRepairs(step).length === 0 || writes.length > 1 || !isServiceLayer(layer)) return false
  if (restarts !== undefined || readdresses !== undefined || lockstep !== undefined) return false

  const bundles = [before, target.hosts].map((hosts) => hosts[firstHost(step)])
  return parts.every((part) => bundles.every((bundle) => findBundlePart(bundle, part) !== undefined))
}

/** The step must have left no trace. Even a syntax check may fail for lack of another service, such as DNS. */
function mayNeedOtherRepair(result: StepResult): boolean {
  if (result.kind === 'confirmed' || result.ha?.kind === 'disarmed') return false
  if (result.kind === 'not-started') return result.needsRepair === true || result.code === 'validation-failed'
  return result.code !== 'ssh-lockout' && Object.values(result.hosts).every((host) => host.state === 'reverted')
}

/** The time after which a member that keeps restarting counts as unstable. */
const maxJudgementMs = 300_000

/** The `missing` members cannot be probed at this point. */
async function judgeMembers(
  run: DeploymentRun,
  state: RolloutState,
  ids: readonly Id[],
  missing: readonly Id[],
): Promise<RolloutFailure | null> {
  run.report({ kind: 'waiting', detail: `checking that ${ids.join(', ')} ${inflect(ids, 'has', 'have')} recovered` })
  const until = run.clock.now() + maxJudgementMs * timeoutFactor(run.session)
  const problem = await waitUntilGroupsStayHealthy(run, {
    groups: buildChecks(state, ids, missing),
    lost: state.lost,
    until,
  })
  if (problem === null) return null

  const down = await listStillDown(run, state, ids)
  const failure = {
    code: problem.code,
    what: `a service that was down before this run is still not healthy after all repairs: ${problem.why}`,
    where: (down.length > 0 ? down : ids).join(', '),
    now: 'no further step was started',
    next: 'fix the problem in the lab or on the host, then deploy again',
  }
  return { step: null, runFailure: { failure, exit: 3 } }
}

/** The checks of the members' groups, and of the further probes of their parts. */
function buildChecks(
  excusing: RolloutState,
  ids: readonly Id[],
  missing: readonly Id[] = [],
): readonly HealthCheckSpec[] {
  const state = markMembersRepaired(excusing, ids)
  const findBundle = createBundleLookup(state)
  const groupIds: Id[] = []
  const partChecks: HealthCheckSpec[] = []

  for (const id of ids) {
    const host = extractHostFromMemberId(id)
    const target = state.target.hosts[host]
    const parts = target === undefined ? [] : findBundle(target, host).parts
    const groups = listGroupsOfMember(state, id)
    groupIds.push(...groups.map((group) => group.id))

    const members = groups.flatMap((group) => group.members).filter((member) => member.id === id)
    const ofGroups = new Set(members.flatMap(({ up }) => up).map((probe) => canonicalJson(probe)))
    const probes = parts
      .filter((part) => isServicePartOfGroupMember(part.id, id))
      .flatMap((part) => listPartProbes(state, host, part))
      .filter((probe) => !ofGroups.has(canonicalJson(probe)))
    if (probes.length > 0) partChecks.push(buildPartCheck(id, probes))
  }
  return [...buildGroupSpecs(state, unique(groupIds), () => missing), ...partChecks]
}

/** A guest that is probed from its node has the group in that node's bundle. */
function listGroupsOfMember({ target }: RolloutState, id: Id) {
  const groups = unique(Object.values(target.hosts).flatMap((bundle) => bundle.groups))
  return groups.filter(({ members }) => members.some((member) => member.id === id))
}

async function listStillDown(
  { session }: DeploymentRun,
  state: RolloutState,
  ids: readonly Id[],
): Promise<readonly Id[]> {
  const down = await findDownMembers(session, buildChecks(state, ids), state.lost)
  return ids.filter((id) => down.has(id))
}

/** The members that were down before the run, and that the confirmed steps have removed, or changed with success. */
export async function listRepairedMembers(
  run: DeploymentRun,
  state: RolloutState,
  confirmed: readonly Step[],
): Promise<readonly Id[]> {
  const changed = (state.downMembers ?? []).filter((id) => {
    const host = extractHostFromMemberId(id)
    const isWritten = (step: Step) => isServicePartOfGroupMember(step.part, id) && writtenHosts(step).includes(host)
    return confirmed.some((step) => step.repairs?.includes(id) === true || isWritten(step))
  })

  const current = markStepsConfirmed(state, confirmed)
  const unjudged = listUnrepairedMembers(current).filter((id) => changed.includes(id))
  const down = await listStillDown(run, current, unjudged)
  return changed.filter((id) => !down.includes(id))
}

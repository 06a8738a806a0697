/**
 * Runs a step that restarts a storage server between two operations, which stop and start its dependants. They stay down
 * until the step is confirmed or rolled back, because a rollback restarts the server again.
 */
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import { asFailure, FailureError, refused } from '../failure.ts'
import type { Step } from '../rollout/rollout.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'
import type { MergedRolloutStep } from '../rollout/steps/merge-steps.ts'
import { typicalTime } from '../rollout/typical-times.ts'
import type { GroupHealthCheckSpec } from '../hosts/groups/group-health.ts'
import { probedMembersOnGuests } from '../hosts/groups/moved-members.ts'
import { readStoppedDependants } from '../proxmox/guests/dependants.ts'
import { refuseIfStopped } from '../hosts/stop.ts'
import type { RunFailureWithExitCode } from './outcome.ts'
import { groupMembersOnReaddressedGuests } from './step/changed-guests.ts'
import { buildGroupSpecs } from './step/job.ts'
import { markRolloutStepConfirmed, type RolloutState } from './step/rollout-state.ts'
import { waitUntilGroupsStayHealthy } from './step/soak.ts'
import type { RolloutStepResult } from './step/step-result.ts'
import { requireAdminCheck } from './exit-code.ts'
import type { DeployContext, DeployOperation } from './operation-kind.ts'
import { listLoginChecks, recordAndStopDependants, startRecordedDependants } from './stopped-dependants.ts'

/** `runFailure` is set if the step was confirmed, but what had to follow it has failed. */
export type StepWrapper = (
  step: MergedRolloutStep,
  state: RolloutState,
  execute: (step: MergedRolloutStep) => Promise<RolloutStepResult>,
) => Promise<{ readonly result: RolloutStepResult; readonly runFailure?: RunFailureWithExitCode }>

const healthSeconds = 600

/** The node that writes the step's files keeps the record. */
export function describeServerRestart({ restarts = [], writes }: Pick<Step, 'restarts' | 'writes'>) {
  return { server: restarts[0] ?? '', node: writes[0]?.host ?? '' }
}

export function planDependantsStop(step: MergedRolloutStep): DeployOperation {
  const { server, node } = describeServerRestart(step)
  const { dependants = [] } = step
  return {
    kind: 'stop-dependants',
    subject: server,
    title: `shut down the running guests that need its storage: ${dependants.toReversed().join(', ')}`,
    done: 'shut down the guests that need its storage',
    hosts: [],
    when: 'before-step',
    steps: step.ids,
    interrupts: dependants,
    duration: typicalTime('stopGuests'),
    async run(context) {
      const { run, state } = context
      // The step's own gate comes too late for the groups of the dependants.
      const expectedDown = [...probedMembersOnGuests(state.target, [server]), ...groupMembersOnReaddressedGuests(step)]
      const gate = buildGroupSpecs(state, step.gate, () => [...step.missing, ...expectedDown])
      await requireHealthy(context, gate, server, `it is not safe to shut down the guests that need ${server}`)
      refuseIfStopped(run, `step ${step.id}`)
      const stopped = await recordAndStopDependants(context, node, server)
      return stopped.length === 0 ? 'nothing-to-do' : { done: `shut down ${listNames(stopped)}` }
    },
  }
}

export function planDependantsStart(step: MergedRolloutStep): DeployOperation {
  const { server, node } = describeServerRestart(step)
  return {
    kind: 'start-dependants',
    subject: server,
    title: `start those guests again, once their storage is active: ${step.dependants?.join(', ')}`,
    done: 'started the guests that need its storage',
    hosts: [],
    when: 'after-step',
    steps: step.ids,
    duration: typicalTime('startGuests'),
    async run(context) {
      const started = await startRecordedDependants(context, node)
      const { target, facts } = context.state
      const logins = listLoginChecks(
        target,
        started.filter(({ name }) => facts.has(name)),
      )
      const groups = listDependantGroups(context.state, step).filter((id) => step.whole.includes(id))
      const specs = buildGroupSpecs(context.state, groups, () => step.missing)
      await requireHealthy(context, [...logins, ...specs], server, `the guests that need ${server} have not recovered`)
      return started.length === 0 ? 'nothing-to-do' : { done: `started ${listNames(started)} again` }
    },
  }
}

/** For the rollout and for its rollback. */
export function createDependantsWrapper(context: DeployContext): StepWrapper {
  return async (step, state, execute) => {
    if (step.dependants === undefined) return { result: await execute(step) }
    const isRollback = state.rollbackSources !== null
    const attempt = (operation: DeployOperation, current: RolloutState, isCleanup = isRollback) => {
      const kind = isRollback ? `${operation.kind}-for-rollback` : operation.kind
      const when = isCleanup ? 'after-rollback' : operation.when
      return context.run.progress.operations
        .run([{ ...operation, kind, when }], { ...context, state: current })
        .then(() => null, asFailure)
    }
    const refusal = await attempt(planDependantsStop(step), state)
    const result = refusal === null ? await execute(omitDependants(state, step)) : toNotStarted(refusal)
    if (result.kind === 'confirmed') {
      const error = await attempt(planDependantsStart(step), markRolloutStepConfirmed(state, step))
      if (error === null) return { result }
      // What remains stopped is known only after the rollback.
      const next =
        error.exit === 5 ? error.failure.next : 'fix the problem in the lab or on the host, then deploy again'
      const failure = { ...error.failure, now: `step ${step.id} had been confirmed`, next }
      return { result, runFailure: { failure, exit: error.exit === 5 ? 5 : 3 } }
    }
    // A rollback that is still due would restart the server under its running dependants.
    const isRollbackDue =
      result.kind === 'undone' && Object.values(result.hosts).some(({ state: end }) => end === 'unknown')
    if (!isRollbackDue) await attempt(planDependantsStart({ ...step, whole: [] }), state, true)
    return { result }
  }
}

/** Says which dependants a failed run leaves stopped. */
export async function addStoppedDependantsToFailure(
  { run, state }: DeployContext,
  runFailure: RunFailureWithExitCode,
): Promise<RunFailureWithExitCode> {
  const steps = state.rollout.waves
    .flat()
    .filter(({ id, dependants }) => dependants && run.progress.stepResults.has(id))
  const names = new Set<string>()
  for (const step of steps) {
    const recorded = await readStoppedDependants(run.commands, describeServerRestart(step).node).catch(asFailure)
    for (const name of recorded instanceof FailureError ? step.dependants! : recorded.map((each) => each.name))
      names.add(name)
  }
  if (names.size === 0) return runFailure
  const status = `${[...names].join(', ')} may still be shut down and ignored by HA, until the next deployment starts ${names.size === 1 ? 'it' : 'them'}`
  return { ...requireAdminCheck(runFailure, status), ...(runFailure.exit === 5 && { exit: 5 }) }
}

/** The step as it runs while its dependants are down. The two operations check their groups instead. */
function omitDependants(state: RolloutState, step: MergedRolloutStep): MergedRolloutStep {
  const groups = listDependantGroups(state, step)
  const omit = (ids: readonly string[]) => ids.filter((id) => !groups.includes(id))
  const affects = step.affects.filter((host) => step.dependants?.includes(host) !== true)
  return { ...step, affects, gate: omit(step.gate), whole: omit(step.whole), completes: omit(step.completes) }
}

/** The groups that lose a member on another host than the server. */
function listDependantGroups(state: RolloutState, step: MergedRolloutStep): readonly string[] {
  const { server } = describeServerRestart(step)
  const lost = new Set(step.interrupts.filter((id) => extractHostFromMemberId(id) !== server))
  return buildGroupSpecs(state, step.whole, () => [])
    .filter(({ group }) => group.members.some(({ id, host }) => lost.has(id) || step.dependants?.includes(host)))
    .map(({ group }) => group.id)
}

async function requireHealthy(
  { run, state }: DeployContext,
  groups: readonly GroupHealthCheckSpec[],
  server: string,
  what: string,
): Promise<void> {
  const until = run.clock.now() + healthSeconds * 1000 * timeoutFactor(run.session)
  const problem = await waitUntilGroupsStayHealthy(run, { groups, lost: state.lost, until })
  if (problem !== null)
    throw refused(problem.code, server, { what: `${what}: ${problem.why}`, next: 'fix that, then deploy again' })
}

function toNotStarted({ failure: { code, what, next }, exit }: FailureError): RolloutStepResult {
  return { kind: 'not-started', code, why: what, faults: [], exit, next }
}

function listNames(guests: readonly { readonly name: string }[]): string {
  return guests.map(({ name }) => name).join(', ')
}

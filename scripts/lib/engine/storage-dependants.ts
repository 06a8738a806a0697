/**
 * Shuts down the dependants of a storage server while it restarts. A node records them in
 * /var/lib/quorate/stopped-guests first, so that the next run starts them if this one is killed.
 */
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import { asFailure, FailureError, refused, reworded } from '../failure.ts'
import type { Step } from '../rollout/rollout.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'
import type { MergedStep } from '../rollout/steps/merge-steps.ts'
import { typicalTime } from '../rollout/typical-times.ts'
import type { HealthCheckSpec } from '../hosts/groups/group-health.ts'
import { probedMembersOnGuests } from '../hosts/groups/moved-members.ts'
import {
  readStoppedDependants,
  listRunningDependants,
  mergeDependants,
  startDependants,
  stopDependants,
  writeStoppedDependants,
  type Dependant,
  type DependantTools,
} from '../proxmox/guests/dependants.ts'
import { refuseIfStopped } from '../hosts/stop.ts'
import { findStorageDependants, listStorageUsers } from '../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { buildRestartedGuestHealthCheck } from '../hosts/groups/host-health.ts'
import { queryHostNetworkSockets } from '../hosts/client/inspection.ts'
import { isStopped, queryGuestPower } from '../proxmox/guest-power.ts'
import { findClusterGuest } from '../proxmox/guests.ts'
import { addLiveStorageUsers } from '../proxmox/storage-users.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import type { RunFailure } from './outcome.ts'
import { groupMembersOnReaddressedGuests } from './step/changed-guests.ts'
import { buildGroupSpecs } from './step/group-specs.ts'
import { markRolloutStepConfirmed, type RolloutState } from './step/rollout-state.ts'
import { waitUntilGroupsStayHealthy } from './step/soak.ts'
import { toNotStarted, type StepResult } from './step/step-result.ts'
import { requireAdminCheck } from './exit-code.ts'
import type { DeployContext, DeployOperation } from './operation-kind.ts'
import { findNodeInMaintenance, isLeftOut, listLeftOutHosts } from './left-out.ts'
import type { DeploymentRun } from './run.ts'

const healthSeconds = 600

/** `runFailure` is set if the step was confirmed, but what had to follow it has failed. */
export type StepWrapper = (
  step: MergedStep,
  state: RolloutState,
  execute: (step: MergedStep) => Promise<StepResult>,
) => Promise<{ readonly result: StepResult; readonly runFailure?: RunFailure }>

/**
 * Runs a step of the rollout, or of its rollback, between two operations that stop and start its dependants. They stay
 * down until the step is confirmed or rolled back, because a rollback restarts the server again.
 */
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

/** The node that writes the step's files keeps the record. */
export function describeServerRestart({ restarts = [], writes }: Pick<Step, 'restarts' | 'writes'>) {
  return { server: restarts[0] ?? '', node: writes[0]?.host ?? '' }
}

export function planDependantsStop(step: MergedStep): DeployOperation {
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

export function planDependantsStart(step: MergedStep): DeployOperation {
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
      const inspected = started.filter(({ name }) => facts.has(name))
      const logins = listLoginChecks(target, inspected)
      const groups = listDependantGroups(context.state, step).filter((id) => step.whole.includes(id))
      const specs = buildGroupSpecs(context.state, groups, () => step.missing)
      await requireHealthy(context, [...logins, ...specs], server, `the guests that need ${server} have not recovered`)
      return started.length === 0 ? 'nothing-to-do' : { done: `started ${listNames(started)} again` }
    },
  }
}

/** Says which dependants a failed run leaves stopped. */
export async function addStoppedDependantsToFailure(
  { run, state }: DeployContext,
  runFailure: RunFailure,
): Promise<RunFailure> {
  const names = new Set<string>()
  for (const step of state.rollout.waves.flat()) {
    if (step.dependants === undefined || !run.progress.stepResults.has(step.id)) continue
    const recorded = await readStoppedDependants(run.commands, describeServerRestart(step).node).catch(asFailure)
    for (const name of recorded instanceof FailureError ? step.dependants : recorded.map((each) => each.name))
      names.add(name)
  }
  if (names.size === 0) return runFailure
  const status = `${[...names].join(', ')} may still be shut down and ignored by HA, until the next deployment starts ${inflect(names.size, 'it', 'them')}`
  return { ...requireAdminCheck(runFailure, status), ...(runFailure.exit === 5 && { exit: 5 }) }
}

/** The step as it runs while its dependants are down. The two operations check their groups instead. */
function omitDependants(state: RolloutState, step: MergedStep): MergedStep {
  const groups = listDependantGroups(state, step)
  const omit = (ids: readonly string[]) => ids.filter((id) => !groups.includes(id))
  const affects = step.affects.filter((host) => step.dependants?.includes(host) !== true)
  return { ...step, affects, gate: omit(step.gate), whole: omit(step.whole), completes: omit(step.completes) }
}

/** The groups that lose a member on another host than the server. */
function listDependantGroups(state: RolloutState, step: MergedStep): readonly string[] {
  const { server } = describeServerRestart(step)
  const lost = new Set(step.interrupts.filter((id) => extractHostFromMemberId(id) !== server))
  return buildGroupSpecs(state, step.whole)
    .filter(({ group }) => group.members.some(({ id, host }) => lost.has(id) || step.dependants?.includes(host)))
    .map(({ group }) => group.id)
}

async function requireHealthy(
  { run, state }: DeployContext,
  groups: readonly HealthCheckSpec[],
  server: string,
  what: string,
): Promise<void> {
  const until = run.clock.now() + healthSeconds * 1000 * timeoutFactor(run.session)
  const problem = await waitUntilGroupsStayHealthy(run, { groups, lost: state.lost, until })
  if (problem !== null)
    throw refused(problem.code, server, { what: `${what}: ${problem.why}`, next: 'fix that, then deploy again' })
}

function listNames(guests: readonly { readonly name: string }[]): string {
  return guests.map(({ name }) => name).join(', ')
}

interface DependantsContext {
  /** Without a session, the caller waits for SSH access to the started guests itself. */
  readonly run: Pick<DeploymentRun, 'target' | 'without' | 'commands' | 'clock' | 'report'> &
    Partial<Pick<DeploymentRun, 'session' | 'progress'>>
}

/** Refuses if the run would cut itself off by stopping a dependant. */
export async function refuseUnstoppableDependants(
  run: Pick<DeploymentRun, 'target' | 'session'>,
  node: string,
  server: string,
): Promise<void> {
  const dependants = findStorageDependants(run.target, [server])
  if (dependants.length === 0) return
  const [client = ''] = (await queryHostNetworkSockets(run.session, node)).client.connection?.split(' ') ?? []
  const deployerGuest = dependants.find(({ addresses }) => addresses.includes(client))
  if (deployerGuest === undefined) return
  const what = `${deployerGuest.name} must be shut down while ${server} restarts, but quorate connects from ${deployerGuest.name}`
  throw refused('dependant-not-stopped', server, { what, next: 'deploy with --postpone-restarts' })
}

/**
 * Returns the guests that it has stopped. A stopped server is not restarted, so its dependants are left alone. Asks the
 * nodes again, because disks may have been added or moved since the plan.
 */
async function recordAndStopDependants(
  context: DependantsContext,
  node: string,
  server: string,
): Promise<readonly Dependant[]> {
  const { run } = context
  const tools = toTools(context)
  const lab = await addLiveStorageUsers(run.commands, run.target, (host) => !isLeftOut(run, host))
  const vmid = listStorageUsers(lab).find(({ name }) => name === server)?.vmid ?? 0
  const live = await findClusterGuest(run.commands, node, vmid)
  if (live === undefined || isStopped(await queryGuestPower(run.commands, live))) return []
  const running = await listRunningDependants(tools, node, lab, [server], listLeftOutHosts(run))
  if (running.length === 0) return []
  const recorded = await readStoppedDependants(run.commands, node)
  await writeStoppedDependants(run.commands, node, mergeDependants(lab, recorded, running))
  await stopDependants(tools, node, running)
  return running
}

/** Returns the guests that were recorded. Those that do not start stay in the record. */
export async function startRecordedDependants(
  context: DependantsContext,
  node: string,
  options: { readonly storageSeconds?: number } = {},
): Promise<readonly Dependant[]> {
  const { run } = context
  const { session, progress } = run
  const recorded = await readStoppedDependants(run.commands, node)
  const remaining = new Set(recorded)
  const onStarted = (dependant: Dependant) => {
    remaining.delete(dependant)
    session?.reconnect(dependant.name)
    if (progress !== undefined) (progress.restartedDependants ??= new Set()).add(dependant.name)
    return writeStoppedDependants(run.commands, node, [...remaining])
  }
  await startDependants(toTools(context), node, recorded, { ...options, onStarted })
  // Whatever logs in next reports a guest that stays unreachable.
  const groups = listLoginChecks(run.target, recorded)
  if (session !== undefined)
    await waitUntilGroupsStayHealthy({ ...run, session }, { groups, lost: new Set(), until: Infinity })
  return recorded
}

/** quorate logs in only to the guests on which it manages files. */
function listLoginChecks({ hosts }: LabRendering, guests: readonly Dependant[]): readonly HealthCheckSpec[] {
  return guests
    .filter(({ name }) => (hosts[name]?.parts ?? []).length > 0)
    .map(({ name }) => buildRestartedGuestHealthCheck(name, hosts[name]?.way.guest?.tool ?? 'pct', null))
}

/** Starts the dependants again even if `restart` fails, and returns them. If they cannot start, it throws that failure. */
export async function withDependantsStopped(
  context: DependantsContext,
  node: string,
  server: string,
  restart: () => Promise<void>,
): Promise<readonly Dependant[]> {
  if (findStorageDependants(context.run.target, [server]).length === 0) return await restart().then(() => [])
  try {
    await recordAndStopDependants(context, node, server)
    await restart()
  } catch (error) {
    if (error instanceof FailureError && error.exit !== 5)
      await startRecordedDependants(context, node).catch((thrown: unknown) => {
        const later = asFailure(thrown)
        throw reworded(later, { what: `${error.failure.what}; ${later.failure.what}` })
      })
    throw error
  }
  return await startRecordedDependants(context, node)
}

function toTools({ run }: DependantsContext): DependantTools {
  return {
    commands: run.commands,
    clock: run.clock,
    nodeInMaintenance: findNodeInMaintenance(run.progress),
    reportProgress: (host, detail) => run.report({ kind: 'guest', host, detail }),
  }
}

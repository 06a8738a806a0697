/** Updates and reboots the hosts one at a time. The run stops at the first host that fails. */
import { failed, FailureError, asFailure, nullForFailure, type ExitCode, type Failure } from '../../failure.ts'
import { formatUpkeepCommand } from '../../hosts/open-work/list.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import { hostsToInspect } from '../../bundle/select-hosts.ts'
import { omitUndefined, unique } from '../../../../renderers/shared/collections.ts'
import type { StoppedGuest } from '../../proxmox/guests/stopped-guests.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  addCephNotesToPlan,
  listCephPackageUpdates,
  mustRestartCephFirst,
  addCephFindings,
  restartCephDaemons,
} from './ceph-updates.ts'
import { removeLeftoverNoout, removeNooutAfterFailure, removeNooutFromNode } from './ceph-noout.ts'
import { isCephMember, isSelectedForUpdate, type UpkeepRequest } from './request.ts'
import { listRunningCephDaemons, waitUntilCephCanSpareNode } from './ceph-waits.ts'
import {
  queryUpdateStatus,
  runUpkeepAction,
  saveProgress,
  queryStatusWithUnitObstacles,
  type UpdateStatus,
} from './host-status.ts'
import { refreshStorageUsers, planLeftDependantStart } from './drain-dependants.ts'
import { runGuestOperations } from './guest-operations.ts'
import { requireHostCanGoDown, locateLabGuests } from './health-gates.ts'
import { findLastWindow, type PastWindow } from './maintenance-window.ts'
import { noAptUpdates, type AptUpdates } from './pending-updates.ts'
import {
  orderHostsForUpdate,
  planRollingUpdate,
  planHostUpdate,
  willReboot,
  describePostponedReboot,
  type HostUpdatePlan,
} from './plan-updates.ts'
import { lacksImportantUpdates, surveyUpdates, queryProgramVersions, type UpdateSurvey } from './survey-updates.ts'
import { KernelBootFailedError, completeHostUpdate, beginHostUpdate, recordNewGuests } from './update-host.ts'
import { listDrainedVmids } from './update-progress-record.ts'

/** The document that --json prints. */
export interface RollingUpdateOutcome {
  readonly format: 1
  readonly lab: string
  /** Listed in update order. */
  readonly hosts: readonly HostUpdatePlan[]
  /** The guests that were passed over because they are stopped. Absent if there are none. */
  readonly stoppedGuests?: Readonly<Record<string, { readonly node: string }>>
  /** The window that had just ended when an unattended run started, or in a dry run the last one if it went unused. */
  readonly missedWindow?: PastWindow
  readonly failure: Failure | null
  readonly exit: ExitCode
}

/** The request, with what the run knows about each host so far, in update order. */
interface UpkeepRun extends UpkeepRequest {
  readonly plans: Map<string, HostUpdatePlan>
  readonly surveys: Map<string, UpdateSurvey>
}

/**
 * Runs a rolling update in which the stopped guests count as down. That excludes the guests that an unfinished update of
 * one of `hostsBeingUpdated` has shut down, because this run starts and checks them.
 */
export async function updateWithoutStoppedGuests(
  request: UpkeepRequest,
  stopped: ReadonlyMap<string, StoppedGuest>,
  hostsBeingUpdated: readonly string[],
): Promise<RollingUpdateOutcome> {
  const drained: number[] = []
  for (const host of stopped.size === 0 ? [] : hostsBeingUpdated) {
    const { turn } = (await queryUpdateStatus(request, host)).progress
    if (turn !== undefined) drained.push(...listDrainedVmids(turn))
  }
  const skipped = [...stopped].filter(([, { vmid }]) => !drained.includes(vmid))
  const without = [...request.without, ...skipped.map(([name]) => name)]
  const outcome = await runUpkeep({ ...request, without })
  if (skipped.length === 0) return outcome
  return { ...outcome, stoppedGuests: Object.fromEntries(skipped.map(([name, { node }]) => [name, { node }])) }
}

/** Failures on hosts are returned in the outcome, not thrown. Changes nothing without `apply`. */
export async function runUpkeep(request: UpkeepRequest): Promise<RollingUpdateOutcome> {
  const { target, without, apply } = request
  const run: UpkeepRun = { ...request, plans: new Map(), surveys: new Map() }
  const hosts = hostsToInspect(target).filter((host) => !without.includes(host))
  const emptyPlan = { ...noAptUpdates, restart: [], notes: [], interrupts: [], groups: [], seconds: 0 }
  for (const host of orderHostsForUpdate(run, hosts)) run.plans.set(host, { ...emptyPlan, host, state: 'unknown' })
  let error: FailureError | undefined
  let resumed: readonly HostUpdatePlan[] = []
  try {
    await resumeUnfinishedUpdates(run)
    resumed = [...run.plans.values()].filter(({ state }) => state === 'updated')
    if (apply) await removeLeftoverNoout(run)
    await updateHosts(run)
    refuseIfInterrupted(run)
  } catch (thrown) {
    error = asFailure(thrown)
    if (apply && error.exit !== 5) await cleanUpCephAfterFailure(run)
  }
  for (const plan of resumed) run.plans.set(plan.host, addResumedUpdate(plan, run.plans.get(plan.host)!))

  const failure = error === undefined ? null : addUnfinishedUpdate(run, keepSelection(run, error.failure))
  const missed = omitUndefined({ missedWindow: apply ? undefined : findUnusedWindow(run) })
  return { format: 1, lab: target.lab, hosts: [...run.plans.values()], ...missed, failure, exit: error?.exit ?? 0 }
}

/** The last window, if updates are pending and no host has recorded a download, an update or a reboot since it began. */
function findUnusedWindow({ lab, clock, plans, surveys }: UpkeepRun): PastWindow | undefined {
  const window = lab.upkeep?.window
  if (window === undefined || ![...plans.values()].some(({ state }) => state === 'pending')) return undefined

  const last = findLastWindow(window, clock.now())
  const records = [...surveys.values()].map(({ progress }) => progress)
  const times = records.flatMap(({ kept, current, updated, restarted }) => [kept, current, updated, restarted])
  return times.some((time) => time !== undefined && time >= Date.parse(last.start)) ? undefined : last
}

/** Resumes nodes first, and then storage servers, because the guests that need them may be shut down. */
async function resumeUnfinishedUpdates(run: UpkeepRun): Promise<void> {
  const { lab, target, plans } = run
  const nodes = [...plans.keys()].filter((host) => lab.hosts[host]?.kind === 'node')
  const servers = (target.guestOrder ?? []).filter(({ name, serves }) => serves !== undefined && plans.has(name))
  for (const host of new Set([...nodes, ...servers.map(({ name }) => name), ...plans.keys()])) {
    const plan = plans.get(host)!
    const { progress } = await queryUpdateStatus(run, host)
    if (progress.turn === undefined) continue
    plans.set(host, { ...plan, state: 'unfinished' })
    if (!run.apply) continue
    run.reportProgress(host, 'resuming the update that an earlier run started')
    if (run.fresh) {
      await runUpkeepAction(run, host, 'fetch')
      await saveProgress(run, host, { ...progress, kept: run.clock.now() })
    }
    const current = await refreshStorageUsers(run)
    await runGuestOperations(current, await planLeftDependantStart(current, host))
    await recordNewGuests(current, host)
    await requireHostCanGoDown(current, host)
    await completeAndRecordUpdate(current, plan)
  }
}

async function updateHosts(initial: UpkeepRun): Promise<void> {
  const { plans, clock, apply } = initial
  const collected = await surveyUpdates(initial, [...plans.keys()])
  const surveys = await mapConcurrently(collected, (survey) => addCephFindings(initial, survey))
  for (const survey of surveys) initial.surveys.set(survey.host, survey)
  const mayReboot = surveys.some(({ packages, restart }) => packages.length + restart.length > 0)
  const run = mayReboot ? await refreshStorageUsers(initial) : initial
  const planned = planRollingUpdate({ ...run, surveys, guestNodes: await locateLabGuests(run), now: clock.now() })
  for (const plan of planned)
    if (plan.state !== 'up-to-date' || plans.get(plan.host)?.state !== 'updated')
      plans.set(plan.host, apply ? plan : addCephNotesToPlan(run, plan, run.surveys.get(plan.host)!))
  refuseSourceErrors(surveys)
  throwIfRefused(planned)
  if (!apply) return
  for (const { host, state, packages } of planned) {
    const survey = run.surveys.get(host)!
    await adoptManualChanges(run, survey)
    const waitsForCeph = packages.length === 0 && isCephMember(run, host) && areCephRestartsDue(run)
    if (state !== 'up-to-date' && !waitsForCeph) await updateHostIfDue(run, survey)
  }
  await restartCephAndRebootNodes(run)
}

async function adoptManualChanges(run: UpkeepRun, survey: UpdateSurvey): Promise<void> {
  const { host, packages, progress, newKernel, isNewestRunning, pinOwner, canPin } = survey
  // The host was updated by hand. Mark it as done, or the rolling update would wait for it forever.
  if (packages.length === 0 && progress.kept !== undefined) {
    const isCurrent = !lacksImportantUpdates(survey, survey.held)
    await saveProgress(run, host, { ...progress, kept: undefined, ...(isCurrent && { current: progress.kept }) })
  }
  if (!isSelectedForUpdate(run, host)) return
  // A kernel may have been installed or booted outside quorate.
  if (newKernel !== null && pinOwner === 'nobody' && canPin) await runUpkeepAction(run, host, 'pin')
  else if (isNewestRunning && pinOwner === 'quorate') await runUpkeepAction(run, host, 'keep_kernel')
}

/** Replaces the host's entry in `surveys` with its state after the update. */
async function updateHostIfDue(run: UpkeepRun, survey: UpdateSurvey): Promise<void> {
  const { host } = survey
  // Plan again, because guests have migrated and time has passed since the last plan.
  const planAgain = async () => {
    const guestNodes = await locateLabGuests(run)
    const surveys = [...run.surveys.values()]
    const plan = planHostUpdate({ ...run, surveys, guestNodes, now: run.clock.now() }, survey)
    run.plans.set(host, plan)
    throwIfRefused([plan])
    return plan
  }
  const plan = await planAgain()
  if (plan.state !== 'pending') return
  const reading = await waitUntilCephCanSpareNode(run, host, { endsWithRun: true })
  if (isCephMember(run, host) && (await planAgain()).state !== 'pending') return
  const reboots = willReboot(run, { ...survey, restart: plan.restart })
  const current = await refreshStorageUsers(run)
  await beginHostUpdate(current, host, listRunningCephDaemons(reading, host), reboots)
  const status = await completeAndRecordUpdate(current, plan)
  run.surveys.set(host, { ...survey, ...status, versions: await queryProgramVersions(run, host) })
}

async function completeAndRecordUpdate(run: UpkeepRun, planned: HostUpdatePlan): Promise<UpdateStatus> {
  const { host } = planned
  let plan = planned
  run.plans.set(host, { ...plan, state: 'unfinished' })
  const onInstalled = ({ packages, removed }: AptUpdates) => {
    // Only a resumed update has no plan that lists its packages.
    if (planned.state !== 'unknown') return
    plan = { ...plan, packages: [...plan.packages, ...packages], removed: [...plan.removed, ...removed] }
    run.plans.set(host, { ...plan, state: 'unfinished' })
  }

  const after = await completeHostUpdate(run, host, onInstalled).catch((error: unknown) => {
    if (error instanceof KernelBootFailedError)
      run.plans.set(host, { ...plan, state: 'updated', restart: [], notes: [], failedKernel: error.kernel })
    throw error
  })
  const { restart, keptConfigs, caveats } = after
  const notes = [describePostponedReboot(run, after), ...caveats].filter((note) => note !== null)
  run.plans.set(host, { ...plan, state: 'updated', restart, notes, ...(keptConfigs.length > 0 && { keptConfigs }) })
  run.reportProgress(host, 'updated and healthy')
  return after
}

function areCephRestartsDue(run: UpkeepRun): boolean {
  return [...run.surveys.values()].some((survey) => mustRestartCephFirst(run, survey))
}

/** Runs after all nodes have their packages. A node whose daemons were outdated has not been rebooted yet. */
async function restartCephAndRebootNodes(run: UpkeepRun): Promise<void> {
  const { ceph, plans, surveys } = run
  if (ceph === undefined) return
  const hasInstalled = ({ host, packages }: UpdateSurvey) =>
    packages.length === 0 || plans.get(host)?.state === 'updated'
  const notUpdated = [...surveys.values()]
    .filter((survey) => !hasInstalled(survey) && listCephPackageUpdates(survey).length > 0)
    .map(({ host }) => host)
  const wereRestartsDue = areCephRestartsDue(run)
  const restarted = await restartCephDaemons(run, notUpdated)
  for (const [host, survey] of surveys) {
    if (!isCephMember(run, host)) continue
    await removeNooutFromNode(run, host)
    const before = plans.get(host)!
    const hasWaited = survey.packages.length === 0 ? wereRestartsDue : mustRestartCephFirst(run, survey)
    const mayReboot = hasInstalled(survey) && hasWaited
    const current = { ...survey, ...(await queryStatusWithUnitObstacles(run, host)), ...(mayReboot && noAptUpdates) }
    surveys.set(host, current)
    if (mayReboot)
      await updateHostIfDue({ ...run, ceph: { ...ceph, hasRestartedDaemons: true } }, current).finally(() =>
        plans.set(host, mergePlans(before, plans.get(host)!, restarted.has(host))),
      )
    plans.set(host, addCephNotesToPlan(run, plans.get(host)!, surveys.get(host)!))
  }
}

/** A host is planned again after its resumed update, and that plan lacks what the update has installed. */
function addResumedUpdate(resumed: HostUpdatePlan, later: HostUpdatePlan): HostUpdatePlan {
  if (later.packages === resumed.packages) return later
  if (later.packages.length === 0) return mergePlans(resumed, later, false)
  if (later.state !== 'updated') return later
  return {
    ...later,
    packages: [...resumed.packages, ...later.packages],
    removed: [...resumed.removed, ...later.removed],
  }
}

/** Combines the result of a node's update with that of its later reboot. */
function mergePlans(update: HostUpdatePlan, reboot: HostUpdatePlan, hasRestartedDaemons: boolean): HostUpdatePlan {
  const isUpdated =
    (update.state === 'updated' || hasRestartedDaemons) && ['up-to-date', 'waiting'].includes(reboot.state)
  const { packages, removed } = update
  return { ...update, ...reboot, packages, removed, ...(isUpdated && { state: 'updated' }) }
}

/**
 * A rolling update does not start while a host cannot read its APT sources, because that host would never get the same
 * package versions as the others.
 */
function refuseSourceErrors(surveys: readonly UpdateSurvey[]): void {
  const failures = surveys.flatMap(({ sourceError }) => sourceError ?? [])
  if (failures[0] === undefined) return
  const hostsWith = (what: string) => failures.filter((each) => each.what === what).map(({ where }) => where)
  const what = unique(failures.map((each) => each.what)).map((each) => `on ${hostsWith(each).join(', ')}: ${each}`)
  const next = `${unique(failures.map((each) => each.next)).join('; ')}; then run again`
  const where = failures.map((each) => each.where).join(', ')
  throw failed(failures[0].code, where, { what: what.join('; '), now: failures[0].now, next })
}

function throwIfRefused(plans: readonly HostUpdatePlan[]): void {
  const [first, ...more] = plans.filter(({ state }) => state === 'refused')
  if (first === undefined) return
  const what = `${first.host} cannot be updated: ${first.notes.join('; ')}`
  const where = [first, ...more].map(({ host }) => host).join(', ')
  const next = 'fix the problem, or select the other hosts with --only'
  throw failed('upkeep-blocked', where, { what, now: 'nothing was installed on these hosts', next })
}

/** The time limit is no error here, because a scheduled run is meant to continue in the next window. */
function refuseIfInterrupted({ clock, interruption, plans }: UpkeepRun): void {
  const left = [...plans.values()].filter(({ state, notes }) => state === 'waiting' || notes.length > 0)
  const now = 'no update is in progress, and the list of hosts shows what is left'
  if (left.length > 0) refuseIfStopped({ clock, interruption }, left.map(({ host }) => host).join(', '), now)
}

/** Skips a node that does not answer, so that the failure that ended the run is the one reported. */
async function cleanUpCephAfterFailure(run: UpkeepRun): Promise<void> {
  await removeNooutAfterFailure(run)
  for (const [host, plan] of run.plans) {
    const status = isCephMember(run, host) ? await queryUpdateStatus(run, host).catch(nullForFailure) : null
    if (status !== null) run.plans.set(host, addCephNotesToPlan(run, plan, status))
  }
}

/** Without --only, the advised command would also update all other hosts. */
function keepSelection({ only }: UpkeepRun, failure: Failure): Failure {
  return { ...failure, next: failure.next.replaceAll(formatUpkeepCommand([]), formatUpkeepCommand(only)) }
}

function addUnfinishedUpdate({ plans }: UpkeepRun, failure: Failure): Failure {
  const host = [...plans.values()].find(({ state }) => state === 'unfinished')?.host
  if (host === undefined) return failure
  const now = `the update of ${host} is unfinished, and its guests may be on other nodes or shut down; no other host is updated until it finishes`
  const next = `${failure.next}; if a new version rejects a managed file, correct the lab and run "quorate deploy --apply --only ${host}" first`
  return { ...failure, where: host, now, next }
}

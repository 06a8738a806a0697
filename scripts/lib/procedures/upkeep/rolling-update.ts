/** Updates and reboots the hosts one at a time. The run stops at the first host that fails. */
import { failed, FailureError, type ExitCode, type Failure } from '../../failure.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import { hostsToInspect } from '../../bundle/select-hosts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { addCephFindingsToSurveys, addCephNotesToPlan } from './ceph-findings.ts'
import { removeLeftoverNoout, removeNooutAfterFailure, removeNooutFromNode } from './ceph-noout.ts'
import { listCephPackageUpdates } from './ceph-releases.ts'
import { mustRestartCephFirst, restartOutdatedCephDaemons } from './ceph-restarts.ts'
import { isCephMember, listRunningCephDaemons, waitUntilCephCanSpareNode } from './ceph-waits.ts'
import { queryUpdateStatus, runUpkeepAction, saveProgress, type UpdateStatus } from './host-status.ts'
import { refreshStorageUsers } from './drain-dependants.ts'
import { runGuestOperations } from './guest-operations.ts'
import { requireHostCanGoDown } from './health-gates.ts'
import { planLeftDependantStart } from './migrate-drained-guest.ts'
import { noAptUpdates } from './pending-updates.ts'
import {
  orderHostsForUpdate,
  planRollingUpdate,
  planHostUpdate,
  rebootPostponedReason,
  type HostUpdatePlan,
} from './plan-updates.ts'
import type { RollingUpdateRequest } from './request.ts'
import { queryStatusWithUnitObstacles } from './unit-obstacles.ts'
import {
  lacksImportantUpdates,
  locateLabGuests,
  surveyUpdates,
  queryProgramVersions,
  type UpdateSurvey,
} from './survey-updates.ts'
import { KernelBootFailedError, completeHostUpdate, beginHostUpdate, recordNewGuests } from './update-and-trial-boot.ts'

/** The document that --json prints. */
export interface RollingUpdateOutcome {
  readonly format: 1
  readonly lab: string
  /** Listed in update order. */
  readonly hosts: readonly HostUpdatePlan[]
  /** The guests that were passed over because they are stopped. Absent if there are none. */
  readonly stoppedGuests?: Readonly<Record<string, { readonly node: string }>>
  readonly failure: Failure | null
  readonly exit: ExitCode
}

type HostPlans = Map<string, HostUpdatePlan>

/** Failures on hosts are returned in the outcome, not thrown. Changes nothing without `apply`. */
export async function runRollingHostUpdate(request: RollingUpdateRequest): Promise<RollingUpdateOutcome> {
  const { target, without } = request
  const hosts = orderHostsForUpdate(
    request,
    hostsToInspect(target).filter((host) => !without.includes(host)),
  )
  const emptyPlan = { ...noAptUpdates, restart: [], notes: [], interrupts: [], groups: [], seconds: 0 }
  const plans: HostPlans = new Map(hosts.map((host) => [host, { ...emptyPlan, host, state: 'unknown' }]))
  const outcome = (failure: Failure | null, exit: ExitCode): RollingUpdateOutcome => ({
    format: 1,
    lab: target.lab,
    hosts: [...plans.values()],
    failure,
    exit,
  })
  try {
    await resumeUnfinishedUpdates(request, plans)
    if (request.apply) await removeLeftoverNoout(request)
    await updateHosts(request, plans)
    refuseIfInterrupted(request, plans)
    return outcome(null, 0)
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    if (request.apply && error.exit !== 5) {
      await removeNooutAfterFailure(request)
      await addCephNotesAfterFailure(request, plans)
    }
    const unfinishedHost = [...plans.values()].find(({ state }) => state === 'unfinished')?.host
    const now = `the update of ${unfinishedHost} is unfinished, and its guests may be on other nodes or shut down; no other host is updated until it finishes`
    const next = `${error.failure.next}; if a new version rejects a managed file, correct the lab and run "quorate deploy --apply --only ${unfinishedHost}" first`
    return outcome(
      unfinishedHost === undefined ? error.failure : { ...error.failure, where: unfinishedHost, now, next },
      error.exit,
    )
  }
}

/** The time limit is no error here, because a scheduled run is meant to continue in the next window. */
function refuseIfInterrupted({ clock, interruption }: RollingUpdateRequest, plans: HostPlans): void {
  const left = [...plans.values()].filter(({ state, notes }) => state === 'waiting' || notes.length > 0)
  const now = 'no update is in progress, and the list of hosts shows what is left'
  if (left.length > 0) refuseIfStopped({ clock, interruption }, left.map(({ host }) => host).join(', '), now)
}

/** Skips a node that does not answer, so that the failure that ended the run is the one reported. */
async function addCephNotesAfterFailure(request: RollingUpdateRequest, plans: HostPlans): Promise<void> {
  for (const [host, plan] of plans) {
    if (!isCephMember(request, host)) continue
    try {
      plans.set(host, addCephNotesToPlan(request, plan, await queryUpdateStatus(request, host)))
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
    }
  }
}

/** Resumes nodes first, and then storage servers, because the guests that need them may be shut down. */
async function resumeUnfinishedUpdates(request: RollingUpdateRequest, plans: HostPlans): Promise<void> {
  const nodes = [...plans.keys()].filter((host) => request.lab.hosts[host]?.kind === 'node')
  const servers = (request.target.guestOrder ?? []).flatMap(({ name, serves }) => (serves === undefined ? [] : [name]))
  for (const host of new Set([...nodes, ...servers.filter((name) => plans.has(name)), ...plans.keys()])) {
    const plan = plans.get(host)!
    const { progress } = await queryUpdateStatus(request, host)
    if (progress.turn === undefined) continue
    plans.set(host, { ...plan, state: 'unfinished' })
    if (!request.apply) continue
    request.reportProgress(host, 'resuming the update that an earlier run started')
    if (request.fresh) {
      await runUpkeepAction(request, host, 'fetch')
      await saveProgress(request, host, { ...progress, kept: request.clock.now() })
    }
    const current = await refreshStorageUsers(request)
    await runGuestOperations(current, await planLeftDependantStart(current, host))
    await recordNewGuests(current, host)
    await requireHostCanGoDown(current, host)
    await completeAndRecordUpdate(current, plans, plan)
  }
}

async function updateHosts(requested: RollingUpdateRequest, plans: HostPlans): Promise<void> {
  const { clock } = requested
  const collected = await surveyUpdates(requested, [...plans.keys()])
  const surveys = [...(await addCephFindingsToSurveys(requested, collected))]
  const mayReboot = surveys.some(({ packages, restart }) => packages.length + restart.length > 0)
  const request = mayReboot ? await refreshStorageUsers(requested) : requested
  const planned = planRollingUpdate(request, surveys, await locateLabGuests(request), clock.now())
  for (const [index, plan] of planned.entries())
    if (plan.state !== 'up-to-date' || plans.get(plan.host)?.state !== 'updated')
      plans.set(plan.host, request.apply ? plan : addCephNotesToPlan(request, plan, surveys[index]!))
  refuseSourceErrors(surveys)
  throwIfRefused(planned)
  if (!request.apply) return
  for (const [index, hostSurvey] of surveys.entries()) {
    const { host, progress } = hostSurvey
    // The host was updated by hand. Mark it as done, or the rolling update would wait for it forever.
    if (hostSurvey.packages.length === 0 && progress.kept !== undefined)
      await saveProgress(request, host, {
        ...progress,
        kept: undefined,
        ...(lacksImportantUpdates(hostSurvey, hostSurvey.held) ? {} : { current: progress.kept }),
      })
    if (request.only.length === 0 || request.only.includes(host)) await adjustKernelPin(request, hostSurvey)
    if (planned[index]?.state === 'up-to-date') continue
    const needsOnlyReboot = planned[index]?.packages.length === 0
    if (!needsOnlyReboot || !isCephMember(request, host) || !areCephRestartsDue(request, surveys))
      await updateHostIfDue(request, plans, surveys, index)
  }
  await restartCephAndRebootNodes(request, plans, surveys)
}

function areCephRestartsDue(request: RollingUpdateRequest, surveys: readonly UpdateSurvey[]): boolean {
  return surveys.some((survey) => mustRestartCephFirst(request, survey.host, survey))
}

/** Replaces the host's entry in `surveys` with its state after the update. */
async function updateHostIfDue(
  request: RollingUpdateRequest,
  plans: HostPlans,
  surveys: UpdateSurvey[],
  index: number,
): Promise<void> {
  const hostSurvey = surveys[index]!
  const { host } = hostSurvey
  // Plan again, because guests have migrated and time has passed since the last plan.
  const planAgain = async () => {
    const guestNodes = await locateLabGuests(request)
    const plan = planHostUpdate(request, hostSurvey, surveys, guestNodes, request.clock.now())
    plans.set(host, plan)
    throwIfRefused([plan])
    return plan
  }
  const plan = await planAgain()
  if (plan.state !== 'pending') return
  const reading = await waitUntilCephCanSpareNode(request, host, { endsWithRun: true })
  if (isCephMember(request, host) && (await planAgain()).state !== 'pending') return
  const reboots = plan.restart.length > 0 && rebootPostponedReason(request, host, hostSurvey) === null
  const current = await refreshStorageUsers(request)
  await beginHostUpdate(current, host, listRunningCephDaemons(reading, host), reboots)
  surveys[index] = {
    ...hostSurvey,
    ...(await completeAndRecordUpdate(current, plans, plan)),
    versions: await queryProgramVersions(request, host),
  }
}

/** Runs after all nodes have their packages. A node whose daemons were outdated has not been rebooted yet. */
async function restartCephAndRebootNodes(
  request: RollingUpdateRequest,
  plans: HostPlans,
  surveys: UpdateSurvey[],
): Promise<void> {
  if (request.ceph === undefined) return
  const hasInstalled = ({ host, packages }: UpdateSurvey) =>
    packages.length === 0 || plans.get(host)?.state === 'updated'
  const notUpdated = surveys
    .filter((survey) => !hasInstalled(survey) && listCephPackageUpdates(survey).length > 0)
    .map(({ host }) => host)
  const wereRestartsDue = areCephRestartsDue(request, surveys)
  const restarted = await restartOutdatedCephDaemons(request, notUpdated)
  const rebootRequest = { ...request, ceph: { ...request.ceph, hasRestartedDaemons: true } } as const
  for (const [index, survey] of surveys.entries()) {
    const { host } = survey
    if (!isCephMember(request, host)) continue
    await removeNooutFromNode(request, host)
    surveys[index] = { ...survey, ...(await queryStatusWithUnitObstacles(request, host)) }
    const before = plans.get(host)!
    const hasWaited = survey.packages.length === 0 ? wereRestartsDue : mustRestartCephFirst(request, host, survey)
    if (hasInstalled(survey) && hasWaited) {
      surveys[index] = { ...surveys[index], ...noAptUpdates }
      await updateHostIfDue(rebootRequest, plans, surveys, index).finally(() =>
        plans.set(host, mergePlans(before, plans.get(host)!, restarted.has(host))),
      )
    }
    plans.set(host, addCephNotesToPlan(request, plans.get(host)!, surveys[index]))
  }
}

/** Combines the result of a node's update with that of its later reboot. */
function mergePlans(update: HostUpdatePlan, reboot: HostUpdatePlan, hasRestartedDaemons: boolean): HostUpdatePlan {
  const isUpdated =
    (update.state === 'updated' || hasRestartedDaemons) && ['up-to-date', 'waiting'].includes(reboot.state)
  const { packages, removed } = update
  return { ...update, ...reboot, packages, removed, ...(isUpdated && { state: 'updated' }) }
}

/** Updates the boot loader's kernel pin if a kernel was installed or booted outside quorate. */
async function adjustKernelPin(
  request: RollingUpdateRequest,
  { host, newKernel, isNewestRunning, pinOwner, canPin }: UpdateSurvey,
): Promise<void> {
  if (newKernel !== null && pinOwner === 'nobody' && canPin) await runUpkeepAction(request, host, 'pin')
  else if (isNewestRunning && pinOwner === 'quorate') await runUpkeepAction(request, host, 'keep_kernel')
}

async function completeAndRecordUpdate(
  request: RollingUpdateRequest,
  plans: HostPlans,
  plan: HostUpdatePlan,
): Promise<UpdateStatus> {
  const { host } = plan
  plans.set(host, { ...plan, state: 'unfinished' })
  const after = await completeHostUpdate(request, host).catch((error: unknown) => {
    if (error instanceof KernelBootFailedError)
      plans.set(host, { ...plan, state: 'updated', restart: [], notes: [], failedKernel: error.kernel })
    throw error
  })
  const postponed = after.restart.length === 0 ? null : rebootPostponedReason(request, host, after)
  const { restart, keptConfigs, caveats } = after
  const notes = [...(postponed === null ? [] : [postponed]), ...caveats]
  plans.set(host, { ...plan, state: 'updated', restart, notes, ...(keptConfigs.length === 0 ? {} : { keptConfigs }) })
  request.reportProgress(host, 'updated and healthy')
  return after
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
  throw failed('upkeep-blocked', where, {
    what,
    now: 'nothing was installed on these hosts',
    next: 'fix the problem, or select the other hosts with --only',
  })
}

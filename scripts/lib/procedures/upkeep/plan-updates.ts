/**
 * Plans a rolling update: which hosts are updated in which order, what each update interrupts, and which hosts must
 * wait. Pure.
 */
import { listGuestNodeTies, runsProxmox, type PerHost, type Group } from '../../../../renderers/renderer.ts'
import { findRestartBlocker, findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import {
  createHostDowntimeModel,
  sortStandbyHostsFirst,
  type HostDowntimeImpact,
} from '../../rollout/safety/host-downtime.ts'
import {
  addDurations,
  typicalSeconds,
  typicalTime,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'
import { omitUndefined } from '../../../../renderers/shared/collections.ts'
import type { UpdateStatus } from './host-status.ts'
import {
  includesKernelUpdate,
  findPackageUpgradeRisks,
  packagesToUpgradeFirst,
  type AptUpdates,
  type PackageUpdate,
} from './pending-updates.ts'
import { isCephMember, isSelectedForUpdate, type UpkeepRequest } from './request.ts'
import type { UpdateSurvey } from './survey-updates.ts'
import { describeEndOfRun } from './maintenance-window.ts'
import { listGuestsDownWithHost, describeUnacceptedGroupOutages } from './health-gates.ts'

export interface HostUpdatePlan extends AptUpdates, HostDowntimeImpact, DurationEstimate {
  readonly host: string
  /**
   * unknown: the host was not queried. unfinished: its update was started but not completed. For waiting and refused,
   * `notes` gives the reason.
   */
  readonly state: 'unknown' | 'up-to-date' | 'pending' | 'waiting' | 'refused' | 'unfinished' | 'updated'
  /** The known reasons why the host needs a reboot. */
  readonly restart: readonly string[]
  readonly notes: readonly string[]
  /**
   * The configuration files that dpkg kept, each given as the path of the package's new version. Absent if there are
   * none.
   */
  readonly keptConfigs?: readonly string[]
  /** A kernel that failed to boot and is still installed. */
  readonly failedKernel?: string
}

/** The request, with the state of the lab for which a plan is made. */
interface Planning extends UpkeepRequest {
  readonly surveys: readonly UpdateSurvey[]
  /** Maps each guest to its node. */
  readonly guestNodes: PerHost<string>
  readonly now: number
}

const hourMs = 3_600_000

const noTrialBootWarning = 'a power cycle would not restore the old kernel'

/**
 * Puts guests before nodes, standby hosts before active ones, and the hosts that this run depends on last. If a program
 * that is not installed from a package requires an update order, its hosts follow that order.
 */
export function orderHostsForUpdate(request: UpkeepRequest, hosts: readonly string[]): readonly string[] {
  const { target, deployerHosts, programs } = request
  const rank = (host: string) => Number(target.hosts[host]?.kind === 'node') + 2 * Number(deployerHosts.includes(host))
  let order = sortStandbyHostsFirst(hosts, listRenderedGroups(target)).toSorted((a, b) => rank(a) - rank(b))
  for (const program of programs) {
    const programHosts = program.hosts.filter((host) => hosts.includes(host))
    order = order.map((host) => (program.hosts.includes(host) ? programHosts.shift()! : host))
  }
  return order
}

/** Plans the update of each host, assuming that the hosts before it have been updated. */
export function planRollingUpdate(planning: Planning): readonly HostUpdatePlan[] {
  const { programs, now } = planning
  const versions = Object.fromEntries(programs.map(({ name, version }) => [name, version]))
  const surveys = [...planning.surveys]
  return planning.surveys.map((survey, index) => {
    const plan = planHostUpdate({ ...planning, surveys }, survey)
    const progress = { ...survey.progress, round: survey.progress.kept ?? now, updated: now }
    if (plan.state === 'pending') surveys[index] = { ...survey, versions, progress }
    return plan
  })
}

export function planHostUpdate(planning: Planning, found: UpdateSurvey): HostUpdatePlan {
  const { target, without, guestNodes } = planning
  const { host, removed, progress, held, caveats, sourceError } = found
  const packages = [...found.packages, ...listProgramUpdates(planning, found)]
  const expected = expectNewKernel(found)
  const { restart } = expected
  const failedKernel = !found.isNewestRunning && found.newKernel === null ? progress.badKernel : undefined
  const updates = { host, packages, removed, ...omitUndefined({ held, failedKernel }), restart }
  const idle = { ...updates, interrupts: [], groups: [], notes: caveats, seconds: 0 }
  if (sourceError !== undefined) return { ...idle, state: 'refused', notes: [sourceError.what] }
  if (packages.length + restart.length === 0 && progress.turn === undefined)
    return { ...idle, state: caveats.length === 0 ? 'up-to-date' : 'waiting' }

  const groups = listRenderedGroups(target)
  const impact = createHostDowntimeModel(groups, guestNodes, without)(host)
  const affected = groups.filter(({ id }) => impact.groups.some(({ group }) => group === id))
  const plan = { ...idle, ...impact, ...estimateUpdate(planning, expected, affected) }
  if (progress.turn !== undefined) return { ...plan, state: 'unfinished' }
  const wait =
    waitReason(planning, found) ?? (packages.length === 0 ? describePostponedReboot(planning, expected) : null)
  if (wait !== null) return { ...plan, state: 'waiting', notes: [wait, ...caveats] }
  const refusals = [
    ...found.refusals,
    ...findPackageUpgradeRisks(found, target.hosts[host]!),
    ...findVersionMismatches(planning, found),
    ...findFailedKernels(planning, found),
    ...describeUnacceptedGroupOutages(planning, impact),
    ...findProgramRefusals(planning, found),
  ]
  if (refusals.length > 0) return { ...plan, state: 'refused', notes: refusals }
  return { ...plan, state: 'pending', notes: [...describeReboot(planning, expected), ...found.warnings, ...caveats] }
}

function listProgramUpdates({ programs }: Planning, { versions }: UpdateSurvey): readonly PackageUpdate[] {
  return programs
    .map(({ name, version }) => describeProgramUpdate(name, versions[name] ?? version, version))
    .filter(({ from, to }) => from !== to)
}

export function describeProgramUpdate(name: string, from: string, to: string): PackageUpdate {
  return { name, from, to, origin: 'the lab', security: false }
}

function expectNewKernel(survey: UpdateSurvey): UpdateSurvey {
  if (!includesKernelUpdate(survey) || survey.pinOwner === 'person') return survey
  return { ...survey, newKernel: 'that comes', restart: ['the update includes a new kernel', ...survey.restart] }
}

/** `groups` are watched after each part of the update. */
function estimateUpdate(planning: Planning, survey: UpdateSurvey, groups: readonly Group[]): DurationEstimate {
  const { lab, target, guestNodes } = planning
  const { host } = survey
  const packageCount = survey.packages.length + listProgramUpdates(planning, survey).length
  const soakCount = 2 + packagesToUpgradeFirst(survey, target.hosts[host]!).length
  const soakSeconds = Math.max(0, ...groups.map((group) => group.soakSeconds))
  const reboots = willReboot(planning, survey)
  const stopsGuests = reboots && listGuestsDownWithHost(target, guestNodes, host).length > 0
  // HA guests leave the node even if it does not reboot.
  const mayMigrate =
    runsProxmox(lab.hosts[host]) &&
    Object.values(guestNodes).includes(host) &&
    Object.values(lab.hosts).some((other) => other.name !== host && runsProxmox(other))
  return addDurations([
    typicalTime('updateHost'),
    { seconds: packageCount * typicalSeconds.updatePackage + soakCount * soakSeconds },
    packageCount > 0 && variableTime('update-download', host),
    reboots && typicalTime(target.hosts[host]?.kind === 'node' ? 'rebootNode' : 'rebootGuest'),
    ...(stopsGuests ? [typicalTime('stopGuests'), typicalTime('startGuests')] : []),
    mayMigrate && variableTime('drain', host),
    reboots && isCephMember(planning, host) && variableTime('ceph-recovery', host),
  ])
}

function describeReboot(planning: Planning, survey: UpdateSurvey): readonly string[] {
  const { host, newKernel, trialBootMethod: method, pinOwner } = survey
  const notes: string[] = []
  const postponed = describePostponedReboot(planning, survey)
  if (postponed !== null) notes.push(postponed)
  else if (newKernel !== null)
    notes.push(method === null ? noTrialBootWarning : `the new kernel gets a single trial boot, using ${method}`)
  if (includesKernelUpdate(survey) && pinOwner === 'person')
    notes.push('it will keep booting the manually pinned kernel')
  if (!willReboot(planning, survey)) return notes
  for (const guest of Object.values(planning.lab.hosts)) {
    const [tie] = planning.guestNodes[guest.name] === host ? listGuestNodeTies(guest) : []
    if (tie !== undefined) notes.push(`${guest.name} is shut down for the reboot, because it uses ${tie.what}`)
  }
  const dependants = listDependants(planning, host).join(', ')
  if (dependants !== '') notes.push(`guests that lose a storage are shut down meanwhile: ${dependants}`)
  return notes
}

export function willReboot(request: UpkeepRequest, status: UpdateStatus): boolean {
  return status.restart.length > 0 && findRebootObstacle(request, status) === null
}

/** Null if the host needs no reboot, or may reboot now. */
export function describePostponedReboot(request: UpkeepRequest, status: UpdateStatus): string | null {
  const obstacle = status.restart.length === 0 ? null : findRebootObstacle(request, status)
  return obstacle === null ? null : `reboot postponed: ${obstacle}`
}

function findRebootObstacle(request: UpkeepRequest, status: UpdateStatus): string | null {
  const { lab, unattended, deployerHosts } = request
  const { host, obstacles, newKernel, trialBootMethod, skewSeconds } = status
  const isGuest = lab.hosts[host]?.kind === 'guest'
  if (request.postponeRestarts) return '--postpone-restarts'
  if (unattended && lab.upkeep?.restart !== 'unattended') return 'lab.yaml does not allow unattended reboots'
  if (unattended && !(skewSeconds <= 60)) return `the host's clock is off by ${Math.round(skewSeconds)} s`
  if (deployerHosts.includes(host))
    return 'quorate is running on this host or connected through it; run it from another machine'
  const runner = listDependants(request, host).find((name) => deployerHosts.includes(name))
  if (runner !== undefined)
    return `${runner} would lose a storage, and quorate is running on it or connected through it; run it from another machine`
  const blocker = isGuest ? findRestartBlocker(request.target, host) : undefined
  if (blocker !== undefined) return `${blocker} needs its storage and has "restart: false"`
  if (request.ceph?.hasRestartedDaemons === true && status.outdatedCephDaemons.length > 0)
    return `Ceph's daemons on other nodes must get the new version first; run "quorate upkeep --apply" for all nodes`
  if (obstacles.length > 0) return obstacles.join('; ')
  if (newKernel === null || trialBootMethod !== null || request.powerSwitchTried || isGuest) return null
  return `${noTrialBootWarning}. On Proxmox VE, install kexec-tools for a trial boot. Or test the provider's power switch and rescue system, then add --power-switch-tried`
}

/** Returns the guests that use a storage of the host, or of a guest on it. */
function listDependants({ target }: UpkeepRequest, host: string): readonly string[] {
  const guests = listStorageUsers(target).filter(({ node }) => node === host)
  return findStorageDependants(target, [host, ...guests.map(({ name }) => name)]).map(({ name }) => name)
}

function waitReason(planning: Planning, { host, versions, progress }: UpdateSurvey): string | null {
  const { lab, unattended, programs, surveys, now } = planning
  if (!isSelectedForUpdate(planning, host)) return 'excluded by --only'
  const end = describeEndOfRun(planning, now)
  if (end !== null) return end
  const isNode = (name: string) => lab.hosts[name]?.kind === 'node'
  const restarted = surveys.find((each) => isNode(each.host) && now - (each.progress.restarted ?? 0) < 24 * hourMs)
  if (unattended && isNode(host) && restarted !== undefined)
    return `${restarted.host} was already rebooted in this maintenance window`
  for (const { name, hosts, version } of programs) {
    if (!hosts.includes(host) || versions[name] === version) continue
    const isOutdated = (other: string) => surveys.find((each) => each.host === other)?.versions[name] !== version
    const before = hosts.slice(0, hosts.indexOf(host)).find(isOutdated)
    if (before !== undefined) return `${before} gets ${name} ${version} first`
  }
  const [first] = similarHosts(planning, host)
    .filter((other) => other.progress.round === (progress.kept ?? now))
    .toSorted((a, b) => (a.progress.updated ?? 0) - (b.progress.updated ?? 0))
  const hours = lab.upkeep?.headStartHours ?? 0
  const until = (first?.progress.updated ?? 0) + hours * hourMs
  if (first === undefined || hours <= 0 || until <= now) return null
  return `${first.host} has a head start until ${new Date(until).toISOString().slice(0, 16)} UTC`
}

function similarHosts({ lab: { hosts }, surveys }: Planning, host: string): readonly UpdateSurvey[] {
  const similarityKey = (name: string) => `${hosts[name]?.kind} ${hosts[name]?.guest?.os ?? hosts[name]?.debian}`
  return surveys.filter((each) => each.host !== host && similarityKey(each.host) === similarityKey(host))
}

/**
 * Refuses if similar hosts would get different versions of a package, which happens because mirrors do not sync at the
 * same moment.
 */
function findVersionMismatches(planning: Planning, survey: UpdateSurvey): readonly string[] {
  const packageKey = ({ name, origin }: PackageUpdate) => `${name} ${origin.split(' ').at(-1)}`
  const planned = new Map(survey.packages.map((update) => [packageKey(update), update.to]))
  for (const { host, packages } of similarHosts(planning, survey.host)) {
    const other = packages.find((update) => (planned.get(packageKey(update)) ?? update.to) !== update.to)
    if (other === undefined) continue
    const mismatch = `it would get ${other.name} ${planned.get(packageKey(other))}, but ${host} would get ${other.to}`
    return [`${mismatch}; give both the same package sources, or wait for their mirrors to sync`]
  }
  return []
}

function findFailedKernels({ surveys }: Planning, survey: UpdateSurvey): readonly string[] {
  const { packages, newKernel } = survey
  const willBeBooted = (kernel: string) =>
    includesKernelUpdate(survey) ? packages.some(({ name }) => name.includes(kernel)) : kernel === newKernel
  const advice = 'use --fresh when a newer kernel is available, or --retry-kernel to try this one again'
  const refusals: string[] = []
  for (const { host, progress, runningKernel } of surveys)
    if (progress.badKernel !== undefined && progress.badKernel !== runningKernel && willBeBooted(progress.badKernel))
      refusals.push(`the kernel ${progress.badKernel} did not boot on ${host}; ${advice}`)
  return refusals
}

function findProgramRefusals({ programs, surveys }: Planning, { host, versions }: UpdateSurvey): readonly string[] {
  const installed = (name: string) => Object.fromEntries(surveys.map((each) => [each.host, each.versions[name] ?? '']))
  const outdated = programs.filter(({ name, hosts, version }) => hosts.includes(host) && versions[name] !== version)
  return outdated.flatMap(({ name, refusal }) => refusal(host, installed(name)) ?? [])
}

/**
 * Plans a rolling update: which hosts are updated in which order, what each update interrupts, and which hosts must
 * wait. Pure.
 */
import { isGroupOutageAccepted } from '../../rollout/external-groups.ts'
import { listGuestNodeTies, type PerHost } from '../../../../renderers/renderer.ts'
import { findRestartBlocker, findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { listRenderedAvailabilityGroups } from '../../bundle/list-groups.ts'
import {
  createHostDowntimeModel,
  sortStandbyHostsFirst,
  type HostDowntimeImpact,
} from '../../rollout/safety/host-downtime.ts'
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { estimateHostUpdate } from './estimate-update.ts'
import type { UpdateStatus } from './host-status.ts'
import {
  includesKernelUpdate,
  findPackageUpgradeRisks,
  packagesToUpgradeFirst,
  type AptUpdates,
  type PackageUpdate,
} from './pending-updates.ts'
import type { RollingUpdateRequest } from './request.ts'
import type { UpdateSurvey } from './survey-updates.ts'
import { describeEndOfRun } from './maintenance-window.ts'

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

const hourMs = 3_600_000

/**
 * Puts guests before nodes, standby hosts before active ones, and the hosts that this run depends on last. If a program
 * that is not installed from a package requires an update order, its hosts follow that order.
 */
export function orderHostsForUpdate(
  { target, deployerHosts, programs }: RollingUpdateRequest,
  hosts: readonly string[],
): readonly string[] {
  const rank = (host: string) => Number(target.hosts[host]?.kind === 'node') + 2 * Number(deployerHosts.includes(host))
  let order = sortStandbyHostsFirst(hosts, listRenderedAvailabilityGroups(target)).toSorted((a, b) => rank(a) - rank(b))
  for (const program of programs) {
    const programHosts = program.hosts.filter((host) => hosts.includes(host))
    order = order.map((host) => (program.hosts.includes(host) ? programHosts.shift()! : host))
  }
  return order
}

/**
 * Plans the update of each host, assuming that the hosts before it have been updated. `guestNodes` maps each guest to
 * its node.
 */
export function planRollingUpdate(
  request: RollingUpdateRequest,
  initialSurveys: readonly UpdateSurvey[],
  guestNodes: PerHost<string>,
  now: number,
): readonly HostUpdatePlan[] {
  const surveys = [...initialSurveys]
  return initialSurveys.map((each, index) => {
    const plan = planHostUpdate(request, each, surveys, guestNodes, now)
    if (plan.state !== 'pending') return plan
    const versions = Object.fromEntries(request.programs.map(({ name, version }) => [name, version]))
    surveys[index] = {
      ...each,
      versions,
      progress: { ...each.progress, round: each.progress.kept ?? now, updated: now },
    }
    return plan
  })
}

export function planHostUpdate(
  request: RollingUpdateRequest,
  hostSurvey: UpdateSurvey,
  surveys: readonly UpdateSurvey[],
  guestNodes: PerHost<string>,
  now: number,
): HostUpdatePlan {
  const { target, without, programs } = request
  const { host, removed, progress } = hostSurvey
  const packages = [...hostSurvey.packages, ...programUpdates(request, hostSurvey)]
  const kernelUpdate =
    includesKernelUpdate(hostSurvey) && hostSurvey.pinOwner !== 'person'
      ? { newKernel: 'that comes', restart: ['the update includes a new kernel', ...hostSurvey.restart] }
      : {}
  const expected = { ...hostSurvey, ...kernelUpdate }
  const { restart } = expected
  const { held, caveats, sourceError } = hostSurvey
  const hasFailed = progress.badKernel !== undefined && !hostSurvey.isNewestRunning && hostSurvey.newKernel === null
  const optionalFields = {
    ...(held === undefined ? {} : { held }),
    ...(hasFailed ? { failedKernel: progress.badKernel } : {}),
  }
  const idle = {
    host,
    packages,
    removed,
    ...optionalFields,
    restart,
    interrupts: [],
    groups: [],
    notes: caveats,
    seconds: 0,
  }
  if (sourceError !== undefined) return { ...idle, state: 'refused', notes: [sourceError.what] }
  if (packages.length + restart.length === 0 && progress.turn === undefined)
    return { ...idle, state: caveats.length === 0 ? 'up-to-date' : 'waiting' }
  const groups = listRenderedAvailabilityGroups(target)
  const downtimeImpact = createHostDowntimeModel(groups, guestNodes, without)(host)
  const postponed = restart.length === 0 ? null : rebootPostponedReason(request, host, expected)
  const soak = Math.max(
    0,
    ...groups
      .filter(({ id }) => downtimeImpact.groups.some(({ group }) => group === id))
      .map(({ soakSeconds }) => soakSeconds),
  )
  const reboots = restart.length > 0 && postponed === null
  const soakSeconds = (2 + packagesToUpgradeFirst(hostSurvey, target.hosts[host]!).length) * soak
  const estimate = estimateHostUpdate(request, guestNodes, {
    host,
    packageCount: packages.length,
    soakSeconds,
    reboots,
  })
  const plan = { ...idle, ...downtimeImpact, ...estimate }
  if (progress.turn !== undefined) return { ...plan, state: 'unfinished' }
  const wait = waitReason(request, hostSurvey, surveys, now) ?? (packages.length === 0 ? postponed : null)
  if (wait !== null) return { ...plan, state: 'waiting', notes: [wait, ...caveats] }
  const refusals = [
    ...hostSurvey.refusals,
    ...findPackageUpgradeRisks(hostSurvey, target.hosts[host]!),
    ...findVersionMismatches(request, hostSurvey, surveys),
    ...findFailedKernelRefusals(hostSurvey, surveys),
    ...describeUnacceptedGroupOutages(request, downtimeImpact),
    ...programs
      .filter(({ name, hosts, version }) => hosts.includes(host) && hostSurvey.versions[name] !== version)
      .flatMap(
        ({ name, refusal }) =>
          refusal(host, Object.fromEntries(surveys.map((each) => [each.host, each.versions[name] ?? '']))) ?? [],
      ),
  ]
  if (refusals.length > 0) return { ...plan, state: 'refused', notes: refusals }
  const trial =
    expected.newKernel === null
      ? []
      : [
          hostSurvey.trialBootMethod === null
            ? noTrialBootWarning
            : `the new kernel gets a single trial boot, using ${hostSurvey.trialBootMethod}`,
        ]
  const pinned =
    includesKernelUpdate(hostSurvey) && hostSurvey.pinOwner === 'person'
      ? ['it will keep booting the manually pinned kernel']
      : []
  const notes = [
    ...(postponed === null ? trial : [postponed]),
    ...pinned,
    ...(reboots ? [...describeTiedGuests(request, host, guestNodes), ...describeDependants(request, host)] : []),
    ...hostSurvey.warnings,
    ...caveats,
  ]
  return { ...plan, state: 'pending', notes }
}

function describeTiedGuests(
  { lab }: RollingUpdateRequest,
  node: string,
  guestNodes: PerHost<string>,
): readonly string[] {
  return Object.values(lab.hosts).flatMap((host) => {
    const [tie] = guestNodes[host.name] === node ? listGuestNodeTies(host) : []
    return tie === undefined ? [] : [`${host.name} is shut down for the reboot, because it uses ${tie.what}`]
  })
}

/** Returns the guests that use a storage of the host, or of a guest on it. */
function listDependants({ target }: RollingUpdateRequest, host: string): readonly string[] {
  const guestsOnNode = listStorageUsers(target)
    .filter(({ node }) => node === host)
    .map(({ name }) => name)
  return findStorageDependants(target, [host, ...guestsOnNode]).map(({ name }) => name)
}

function describeDependants(request: RollingUpdateRequest, host: string): readonly string[] {
  const names = listDependants(request, host).join(', ')
  return names === '' ? [] : [`guests that lose a storage are shut down meanwhile: ${names}`]
}

export function describeUnacceptedGroupOutages(
  { acceptOutage }: Pick<RollingUpdateRequest, 'acceptOutage'>,
  { groups }: HostDowntimeImpact,
): readonly string[] {
  return groups
    .filter(
      ({ group, during, needs, external }) => during < needs && !isGroupOutageAccepted(acceptOutage, group, external),
    )
    .map(
      ({ group, during, needs }) =>
        `${group} would drop to ${during}, below its minimum of ${needs}; use --accept-outage ${group} to allow this`,
    )
}

const noTrialBootWarning = 'a power cycle would not restore the old kernel'

/** Returns why a needed reboot is postponed, or null if the host may reboot now. */
export function rebootPostponedReason(
  request: RollingUpdateRequest,
  host: string,
  { obstacles, newKernel, trialBootMethod, skewSeconds, outdatedCephDaemons }: UpdateStatus,
): string | null {
  const { lab, unattended, deployerHosts } = request
  const postponed = (text: string) => `reboot postponed: ${text}`
  if (request.postponeRestarts) return postponed('--postpone-restarts')
  if (unattended && lab.upkeep?.restart !== 'unattended') return postponed('lab.yaml does not allow unattended reboots')
  if (unattended && !(skewSeconds <= 60)) return postponed(`the host's clock is off by ${Math.round(skewSeconds)} s`)
  if (deployerHosts.includes(host))
    return postponed('quorate is running on this host or connected through it; run it from another machine')
  const runner = listDependants(request, host).find((name) => deployerHosts.includes(name))
  if (runner !== undefined)
    return postponed(
      `${runner} would lose a storage, and quorate is running on it or connected through it; run it from another machine`,
    )
  const blocker = lab.hosts[host]?.kind === 'guest' ? findRestartBlocker(request.target, host) : undefined
  if (blocker !== undefined) return postponed(`${blocker} needs its storage and has "restart: false"`)
  if (request.ceph?.hasRestartedDaemons === true && outdatedCephDaemons.length > 0)
    return postponed(
      `Ceph's daemons on other nodes must get the new version first; run "quorate upkeep --apply" for all nodes`,
    )
  if (obstacles.length > 0) return postponed(obstacles.join('; '))
  if (newKernel === null || trialBootMethod !== null || request.powerSwitchTried || lab.hosts[host]?.kind === 'guest')
    return null
  return postponed(
    `${noTrialBootWarning}. On Proxmox VE, install kexec-tools for a trial boot. Or test the provider's power switch and rescue system, then add --power-switch-tried`,
  )
}

function waitReason(
  request: RollingUpdateRequest,
  hostSurvey: UpdateSurvey,
  surveys: readonly UpdateSurvey[],
  now: number,
): string | null {
  const { lab, only, unattended, programs } = request
  const { host } = hostSurvey
  if (only.length > 0 && !only.includes(host)) return 'excluded by --only'
  const end = describeEndOfRun(request, now)
  if (end !== null) return end
  const isNode = (name: string) => lab.hosts[name]?.kind === 'node'
  const restarted = surveys.find((each) => isNode(each.host) && now - (each.progress.restarted ?? 0) < 24 * hourMs)
  if (unattended && isNode(host) && restarted !== undefined)
    return `${restarted.host} was already rebooted in this maintenance window`
  for (const { name, hosts, version } of programs.filter(
    (each) => each.hosts.includes(host) && hostSurvey.versions[each.name] !== each.version,
  )) {
    const before = hosts
      .slice(0, hosts.indexOf(host))
      .find((other) => surveys.find((each) => each.host === other)?.versions[name] !== version)
    if (before !== undefined) return `${before} gets ${name} ${version} first`
  }
  const [first] = similarHosts(request, hostSurvey, surveys)
    .filter(({ progress }) => progress.round === (hostSurvey.progress.kept ?? now))
    .toSorted((a, b) => (a.progress.updated ?? 0) - (b.progress.updated ?? 0))
  const hours = lab.upkeep?.headStartHours ?? 0
  const until = (first?.progress.updated ?? 0) + hours * hourMs
  return first !== undefined && hours > 0 && until > now
    ? `${first.host} has a head start until ${new Date(until).toISOString().slice(0, 16)} UTC`
    : null
}

function similarHosts(
  { lab }: RollingUpdateRequest,
  hostSurvey: UpdateSurvey,
  surveys: readonly UpdateSurvey[],
): readonly UpdateSurvey[] {
  const similarityKey = ({ host }: UpdateSurvey) =>
    `${lab.hosts[host]?.kind} ${lab.hosts[host]?.guest?.os ?? lab.hosts[host]?.debian}`
  return surveys.filter((each) => each.host !== hostSurvey.host && similarityKey(each) === similarityKey(hostSurvey))
}

function findFailedKernelRefusals(
  { packages, newKernel }: UpdateSurvey,
  surveys: readonly UpdateSurvey[],
): readonly string[] {
  const willBeBooted = (kernel: string) =>
    includesKernelUpdate({ packages, removed: [] })
      ? packages.some(({ name }) => name.includes(kernel))
      : kernel === newKernel
  return surveys
    .filter(
      ({ progress: { badKernel }, runningKernel }) =>
        badKernel !== undefined && badKernel !== runningKernel && willBeBooted(badKernel),
    )
    .map(
      ({ host, progress }) =>
        `the kernel ${progress.badKernel} did not boot on ${host}; use --fresh when a newer kernel is available, or --retry-kernel to try this one again`,
    )
}

/**
 * Refuses if similar hosts would get different versions of a package, which happens because mirrors do not sync at the
 * same moment.
 */
function findVersionMismatches(
  request: RollingUpdateRequest,
  hostSurvey: UpdateSurvey,
  surveys: readonly UpdateSurvey[],
): readonly string[] {
  const packageKey = ({ name, origin }: PackageUpdate) => `${name} ${origin.split(' ').at(-1)}`
  const plannedVersions = new Map(hostSurvey.packages.map((update) => [packageKey(update), update.to]))
  for (const { host, packages } of similarHosts(request, hostSurvey, surveys)) {
    const other = packages.find((update) => (plannedVersions.get(packageKey(update)) ?? update.to) !== update.to)
    if (other !== undefined)
      return [
        `it would get ${other.name} ${plannedVersions.get(packageKey(other))}, but ${host} would get ${other.to}; give both the same package sources, or wait for their mirrors to sync`,
      ]
  }
  return []
}

function programUpdates({ programs }: RollingUpdateRequest, { versions }: UpdateSurvey): readonly PackageUpdate[] {
  return programs.flatMap(({ name, version: to }) => {
    const from = versions[name] ?? to
    return from === to ? [] : [{ name, from, to, origin: 'the lab', security: false }]
  })
}

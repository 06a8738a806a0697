/**
 * Compares the files on the hosts with what was last deployed. Needs no secrets, because each host does the comparison
 * itself.
 */
import { runsProxmox, type Renderer } from '../../../../renderers/renderer.ts'
import { backupJobsPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { queryCephStatus, type CephStatus } from '../../proxmox/ceph/read-cluster.ts'
import { queryGuestGroupStatus, type GuestGroupStatus } from '../../hosts/groups/endpoint-probe.ts'
import { findHostsOnOlderCommit, type DeployedCommitHistory } from '../../hosts/outdated-hosts.ts'
import { queryRemovedGuests } from '../../proxmox/guests/removed-guests.ts'
import { describeHeldHaFiles, holdHaFiles, type HaFileHold } from '../../proxmox/cluster/major-upgrade-hold.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { describeGuestChangeNeedingRestart } from '../../hosts/state/guest-options.ts'
import { findDriftedFiles, type FileDrift } from '../../hosts/state/assess.ts'
import { describeUnitBootProblem, findUnitBootProblems, type UnitDrift } from '../../hosts/state/boot-units.ts'
import { findBundleFileByPath } from '../../hosts/state/bundle-lookup.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import {
  describeUbuntuMismatch,
  findDebianReleaseMismatch,
  type DebianReleaseMismatch,
} from '../../deploy/debian-release-mismatch.ts'
import type { SshHostConnector } from '../../ssh/remote.ts'
import type { Session } from '../../hosts/session.ts'
import {
  buildUnitInspectionQuery,
  inspectHostsConcurrently,
  inspectLabHosts,
  type HostInspectionResults,
} from '../../hosts/state/survey.ts'
import { queryPartTasks } from '../../hosts/task-status.ts'
import { queryOtherGuestStatus, type OtherGuestStatus } from '../../proxmox/guests/other-guest-status.ts'
import type { RebuildReadiness, SecretsReader } from '../restore/rebuild-readiness.ts'
import { mergeOldAndNewSshRoutes } from '../../ssh/routes.ts'
import { findStuckRollbackProblem, describeKilledRunLeftovers } from '../../hosts/state/unfinished-steps.ts'
import {
  listPendingChanges,
  toStoppedGuestsKey,
  type StoppedGuestStatus,
} from '../../proxmox/guests/pending-changes.ts'
import { findStoppedGuests, type InspectionWithStoppedGuests } from '../../proxmox/guests/stopped-guests.ts'
import { cacheQueries } from '../../proxmox/pvesh.ts'
import { queryStorageProblems } from '../../proxmox/storages.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  describeHealthCheck,
  reconcileFindings,
  type HealthCheckStatus,
  type LiveGuest,
} from '../../hosts/state/host-problems.ts'
import {
  findMaintenance,
  listHostsDownForMaintenance,
  listDamagedMaintenance,
  listOpenWork,
  type OpenWork,
} from '../../hosts/open-work/list.ts'
import { hostsToInspect } from '../../bundle/select-hosts.ts'
import { withHosts } from '../../hosts/hosts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { describeDrift, type DriftDetails } from './drift-details.ts'
import { queryGuestsAndBackups, type GuestOverview } from './guest-overview.ts'

export interface HostDriftStatus {
  readonly reachable: boolean
  /** Why the host is unreachable, or null if it is reachable. */
  readonly why: string | null
  /** The last deployed commit. Null if there is none or the host is partway between two commits. */
  readonly commit: string | null
  /** ISO 8601. Null if the host was never deployed. */
  readonly deployedAt: string | null
  /** Files that were edited, removed or given another mode after the deployment. */
  readonly drift: readonly Pick<FileDrift, 'path' | 'kind'>[]
  /** Units of the lab that would not start at boot. Absent if there are none. */
  readonly units?: readonly UnitDrift[]
  /** The commit whose files the host lacks. Absent if the host is not behind. */
  readonly behind?: string
  /**
   * Unfinished work: leftovers of a killed run, files written by an unfinished step, and options that take effect when
   * a guest next starts.
   */
  readonly pending: readonly string[]
  /**
   * Problems that need an administrator, such as stale replicas, missing backups, failing disks or an unfinished
   * update. Absent if there are none.
   */
  readonly troubles?: readonly string[]
  /** Its findings are in `troubles` too. Absent if the host neither has the check nor runs Proxmox VE. */
  readonly healthCheck?: HealthCheckStatus
  /** What an unfinished rollback cannot restore. Absent if no rollback is stuck. */
  readonly stuckRollback?: string
  /** The files and units whose change the host has not booted with yet. Absent if there are none. */
  readonly nextBoot?: readonly string[]
  readonly lease: HostFacts['lease']
  readonly ha: HostFacts['ha'] | null
  /** The host's Debian release, if it differs from the one in the lab. */
  readonly otherRelease?: DebianReleaseMismatch
  /** The generations (deployed versions of the files) that are kept on the host, oldest first. */
  readonly generations: readonly string[]
}

/** Times are in ISO 8601. */
export interface MaintenanceStatus extends Pick<MaintenanceRecord, 'node' | 'state'> {
  readonly since: string
  readonly alertsHeldUntil: string
  /** The node, and the lab's guests that are down with it. */
  readonly hosts: readonly string[]
}

export interface LabDriftStatus extends DriftDetails {
  readonly format: 1
  readonly lab: string
  readonly hosts: Readonly<Record<string, HostDriftStatus>>
  /** Absent unless a node is in maintenance. */
  readonly maintenance?: MaintenanceStatus
  /** Absent if there is none. */
  readonly openWork?: readonly OpenWork[]
  /** The guests in `hosts` that are stopped on purpose, with their pending changes. Absent if there are none. */
  readonly stoppedGuests?: Readonly<Record<string, StoppedGuestStatus>>
  /** The guests with `os: other`, as their nodes report them. Absent if there are none. */
  readonly otherGuests?: Readonly<Record<string, OtherGuestStatus>>
  /** The groups of probed guests. Absent if there are none, or if they were not probed. */
  readonly groups?: Readonly<Record<string, GuestGroupStatus>>
  /** Absent if no node is a member of a Ceph cluster, or if groups were not probed. */
  readonly ceph?: CephStatus
  /** Absent if the lab has no guests on Proxmox VE, or if groups were not probed. */
  readonly rebuild?: RebuildReadiness
  /** Absent if there are no guests on Proxmox VE, or if groups were not probed. */
  readonly guests?: readonly GuestOverview[]
}

/**
 * Inspects the hosts without changing them. If `only` is empty, inspects the nodes and all hosts that have managed
 * files.
 */
export async function queryLabDriftStatus(
  rendering: LabRendering,
  only: readonly string[],
  connect: SshHostConnector,
  history?: DeployedCommitHistory,
  probesGroups = false,
  renderers: readonly Renderer[] = [],
  readSecrets?: SecretsReader,
): Promise<LabDriftStatus> {
  return await withHosts(mergeOldAndNewSshRoutes(rendering, {}), { connect }, async ({ session, commands, clock }) => {
    const isOther = (host: string) => rendering.hosts[host]?.os === 'other'
    const others = (only.length > 0 ? only.toSorted() : Object.keys(rendering.hosts)).filter(isOther)
    const selected = only.length > 0 ? only.filter((host) => !isOther(host)) : null
    const all = await inspectSelectedHosts(session, rendering, selected)
    const stoppedGuests = await listPendingChanges(
      session,
      {
        target: rendering,
        renderers,
        deployedCommit: history?.deployed,
        renderCommit: async (commit) => (await history?.render(commit)) ?? null,
      },
      all,
    )
    const hosts = (selected ?? [...all.facts.keys(), ...all.unreachable.keys(), ...all.stopped.keys()]).toSorted()
    const found = { ...all, facts: new Map([...all.facts].filter(([host]) => selected?.includes(host) !== false)) }
    const hold = holdHaFiles(rendering, found.facts)
    const inspected = { ...found, facts: hold.facts }
    const drifted = driftByHost(inspected)
    const outdatedHosts =
      history === undefined ? null : await findHostsOnOlderCommit([...inspected.facts.values()], hold.target, history)
    const manifests = [...inspected.facts.values()].flatMap(({ manifest }) => manifest ?? [])
    const tasks = await queryPartTasks(session, manifests)
    const removed = await queryRemovedGuests(commands, inspected.facts, rendering)
    const unreachable = new Set(inspected.unreachable.keys())
    const groups = probesGroups ? await queryGuestGroupStatus(session, rendering, unreachable) : {}
    const nodes = hosts.filter((host) => rendering.hosts[host]?.kind === 'node')
    const candidates = nodes.map((host) => inspected.facts.get(host) ?? { host })
    const ceph = probesGroups ? await queryCephStatus(session, candidates) : null
    const pveNodes = nodes.flatMap((host) => inspected.facts.get(host) ?? []).filter(({ pve }) => pve !== null)
    const queries = cacheQueries(commands)
    const [{ guests, rebuild, live }, storageProblems] = await Promise.all([
      probesGroups
        ? queryGuestsAndBackups(queries, rendering, inspected, pveNodes, clock.now(), readSecrets, history)
        : { guests: [], rebuild: null, live: [] },
      mapConcurrently(probesGroups ? pveNodes : [], (fact) => queryStorageProblems(queries, fact)),
    ])
    const states = hosts.map((host) => {
      const problems = [...tasks, ...storageProblems.flat()].flatMap((each) =>
        each.host === host ? (each.problem ?? []) : [],
      )
      const state = addHealthCheck(
        toHostStatus(host, inspected, drifted.get(host) ?? [], rendering, problems, hold, removed.get(host)),
        inspected.facts.get(host),
        live,
      )
      const commit = outdatedHosts?.get(host)
      return [host, commit === undefined ? state : { ...state, behind: commit }] as const
    })
    // Only all hosts together can tell whether anything has been deployed since a failed run.
    const openWork = [...listOpenWork(inspected.facts, rendering), ...listDamagedMaintenance(all)]
      .filter(({ kind }) => selected === null || kind !== 'failed-run')
      .map((work) =>
        // A deployment passes over a stopped guest.
        work.down.length === 0 && work.hosts.some((host) => inspected.stopped.has(host))
          ? { ...work, what: `${work.what}; start the guest first` }
          : work,
      )
    const status = {
      format: 1,
      lab: rendering.lab,
      hosts: Object.fromEntries(states),
      ...(Object.keys(groups).length === 0 ? {} : { groups }),
      ...(ceph === null ? {} : { ceph }),
      ...(rebuild === null ? {} : { rebuild }),
      ...(guests.length === 0 ? {} : { guests }),
      ...toStoppedGuestsKey(stoppedGuests),
      ...describeMaintenance(inspected, rendering),
      ...(openWork.length === 0 ? {} : { openWork }),
      ...describeDrift(inspected.facts, rendering),
    } as const
    if (others.length === 0) return status
    return { ...status, otherGuests: await queryOtherGuestStatus(commands, rendering, others, guests) }
  })
}

/** `selected` is null for the whole lab. If a selected guest does not answer, the result includes the nodes. */
async function inspectSelectedHosts(
  session: Session,
  rendering: LabRendering,
  selected: readonly string[] | null,
): Promise<InspectionWithStoppedGuests> {
  const vmids = Object.values(rendering.guests ?? {}).map(({ vmid }) => vmid)
  const hasJobs = (bundle?: HostConfigBundle) => bundle && findBundleFileByPath(bundle, backupJobsPath) !== null
  const inspect = (hosts: readonly string[]) =>
    inspectHostsConcurrently(session, { ...rendering, hosts: {} }, hosts, (host) => ({
      ...buildUnitInspectionQuery(rendering, host),
      ...(hasJobs(rendering.hosts[host]) && { texts: [backupJobsPath] }),
      ...(vmids.length > 0 && rendering.hosts[host]?.kind === 'node' && { guests: vmids }),
    }))
  const inspectLab = (hosts: readonly string[]) =>
    inspectLabHosts(session, rendering, hosts, inspect, () => selected === null)
  const found = await inspectLab(selected ?? hostsToInspect(rendering))
  const nodes = [...found.unreachable.keys()]
    .flatMap((host) => rendering.hosts[host]?.way.via ?? [])
    .filter((node) => runsProxmox(rendering.hosts[node]) && selected?.includes(node) === false)
  const all = nodes.length === 0 ? found : await inspectLab(unique([...(selected ?? []), ...nodes]))
  return await findStoppedGuests(session, rendering, all)
}

/** Whether every host has answered, except stopped guests and the hosts that are down for maintenance. */
export function haveAllHostsAnswered({ hosts, maintenance, stoppedGuests = {} }: LabDriftStatus): boolean {
  const down = [...(maintenance?.hosts ?? []), ...Object.keys(stoppedGuests)]
  return Object.entries(hosts).every(([host, { reachable }]) => reachable || down.includes(host))
}

export function hasStuckRollback({ hosts }: Pick<LabDriftStatus, 'hosts'>): boolean {
  return Object.values(hosts).some(({ stuckRollback }) => stuckRollback !== undefined)
}

function describeMaintenance(
  { facts }: HostInspectionResults,
  rendering: LabRendering,
): Pick<LabDriftStatus, 'maintenance'> {
  const record = findMaintenance(facts, rendering.hosts)
  if (record === undefined) return {}
  const { node, state } = record
  const [since, alertsHeldUntil] = [
    new Date(record.since).toISOString(),
    new Date(record.alertsHeldUntil).toISOString(),
  ]
  return {
    maintenance: { node, state, since, alertsHeldUntil, hosts: listHostsDownForMaintenance(record, facts, rendering) },
  }
}

/** A copy that its node no longer has would make deployments skip that node whenever it is down. */
function describeLeftoverMaintenance(
  { maintenance }: HostFacts,
  facts: HostInspectionResults['facts'],
): readonly string[] {
  const node = maintenance?.node ?? ''
  return !facts.has(node) || facts.get(node)?.maintenance?.node === node
    ? []
    : [
        `it has a leftover record of the maintenance of ${node}; run "quorate maintenance end ${node} --apply" to remove it`,
      ]
}

/** Computes the drift of all hosts in a single pass over their files. */
function driftByHost({ facts }: HostInspectionResults): ReadonlyMap<string, HostDriftStatus['drift']> {
  const files = new Map<string, HostDriftStatus['drift'][number][]>([...facts.keys()].map((host) => [host, []]))
  for (const { host, path, kind } of findDriftedFiles(facts)) files.get(host)?.push({ path, kind })
  return files
}

function toHostStatus(
  host: string,
  { facts, unreachable, stopped, remedies }: InspectionWithStoppedGuests,
  drift: HostDriftStatus['drift'],
  rendering: LabRendering,
  queriedProblems: readonly string[],
  hold: HaFileHold,
  removedGuests: readonly string[] = [],
): HostDriftStatus {
  const bundle = rendering.hosts[host]
  const fact = facts.get(host)
  if (fact === undefined) {
    const unknown = { commit: null, deployedAt: null, drift: [], pending: [], lease: null, ha: null, generations: [] }
    const node = stopped.get(host)?.node
    const reasons = [unreachable.get(host) ?? 'no response', remedies?.get(host) ?? []].flat()
    return { reachable: false, why: node === undefined ? reasons.join('; ') : `stopped on ${node}`, ...unknown }
  }
  const owner = fact.manifest?.lab ?? rendering.lab
  const foreign =
    owner === rendering.lab
      ? []
      : [`this host belongs to the lab "${owner}" and was compared with what that lab deployed`]
  const unitProblems = findUnitBootProblems(fact, bundle)
  const units = unitProblems.filter(({ isDrift }) => isDrift).map(({ unit, cause, kind }) => ({ unit, cause, kind }))
  const troubles = [
    ...foreign,
    ...(fact.troubles ?? []),
    ...unitProblems.map(describeUnitBootProblem),
    ...queriedProblems,
    ...describeLeftoverMaintenance(fact, facts),
    ...describeUbuntuMismatch(fact, bundle),
  ]
  const stuckRollback = findStuckRollbackProblem(fact)
  const other = findDebianReleaseMismatch(fact, bundle)
  return {
    reachable: true,
    why: null,
    commit: fact.deployed?.commit ?? null,
    deployedAt: fact.deployed?.at ?? null,
    drift,
    ...(units.length === 0 ? {} : { units }),
    pending: [
      ...describeKilledRunLeftovers([fact]),
      ...describePendingFiles(fact),
      ...(fact.pendingGuestChanges ?? []).map(describeGuestChangeNeedingRestart),
      ...removedGuests,
      ...describeHeldHaFiles(hold, fact),
    ],
    ...(troubles.length === 0 ? {} : { troubles }),
    ...(stuckRollback === null ? {} : { stuckRollback }),
    ...(fact.nextBoot === undefined ? {} : { nextBoot: fact.nextBoot }),
    lease: fact.lease,
    ha: fact.ha,
    ...(other === null ? {} : { otherRelease: other }),
    generations: fact.generations.map(({ name }) => name),
  }
}

function addHealthCheck(
  status: HostDriftStatus,
  fact: HostFacts | undefined,
  guests: readonly LiveGuest[],
): HostDriftStatus {
  if (fact === undefined || (fact.healthCheck === undefined && fact.pve === null)) return status
  const stored = fact.healthCheck ?? { state: 'none', ageSeconds: null, findings: [] }
  const healthCheck = { ...stored, findings: reconcileFindings(stored.findings, fact.host, guests) }
  const troubles = [...(status.troubles ?? []), ...describeHealthCheck(healthCheck)]
  return { ...status, healthCheck, ...(troubles.length > 0 && { troubles }) }
}

function describePendingFiles({ host, managed }: HostFacts): readonly string[] {
  const paths = managed.filter(({ intact }) => intact === 'pending').map(({ path }) => path)
  if (paths.length === 0) return []
  return [`${host}: an unfinished step wrote ${abbreviateHostList(paths)}; run "quorate deploy --apply" to finish it`]
}

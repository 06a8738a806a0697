/**
 * Compares the files on the hosts with what was last deployed. Needs no secrets, because each host does the comparison
 * itself.
 */
import { runsProxmox, type Renderer } from '../../../../renderers/renderer.ts'
import { backupJobsPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { queryCephStatus, type CephStatus } from '../../proxmox/ceph/read-cluster.ts'
import { queryGuestGroupStatus, type GuestGroupStatus } from '../../hosts/groups/endpoint-probe.ts'
import { findHostsOnOlderCommit } from '../../hosts/outdated-hosts.ts'
import { readHostCommits, type HostCommits } from '../../hosts/state/host-commits.ts'
import type { GuestNameHistory } from '../../bundle/guests/guest-renames.ts'
import type { Checkout } from '../../bundle/revisions/checkout.ts'
import { queryRemovedGuests } from '../../proxmox/guests/removed-guests.ts'
import { holdHaFiles } from '../../proxmox/cluster/major-upgrade-hold.ts'
import { findDriftedFiles } from '../../hosts/state/assess.ts'
import { filesOfBundle } from '../../hosts/state/bundle-lookup.ts'
import { listVolumeRecordPaths } from '../../hosts/state/volume-record.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import type { SshHostConnector } from '../../ssh/remote.ts'
import type { Session } from '../../hosts/session.ts'
import { listSshKeyProblems } from '../../deploy/ssh-keys/report.ts'
import {
  buildAccountInspectionQuery,
  buildFolderInspectionQuery,
  buildUnitInspectionQuery,
  inspectHostsConcurrently,
  inspectLabHosts,
} from '../../hosts/state/survey.ts'
import { queryPartTasks } from '../../hosts/task-status.ts'
import { queryOtherGuestStatus, type OtherGuestStatus } from '../../proxmox/guests/other-guest-status.ts'
import { mergeSshRoutes } from '../../ssh/routes.ts'
import {
  listPendingChanges,
  toStoppedGuestsKey,
  type StoppedGuestStatus,
} from '../../proxmox/guests/pending-changes.ts'
import { findStoppedGuests, type InspectionWithStoppedGuests } from '../../proxmox/guests/stopped-guests.ts'
import { cacheQueries } from '../../proxmox/pvesh.ts'
import { queryStorageProblems } from '../../proxmox/storages.ts'
import { prefetchBackups } from '../../proxmox/survey-backups.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  findMaintenance,
  listHostsDownForMaintenance,
  listDamagedMaintenance,
  listOpenWork,
  type OpenWork,
} from '../../hosts/open-work/list.ts'
import { hostsToInspect } from '../../bundle/select-hosts.ts'
import { withHosts } from '../../hosts/hosts.ts'
import { unique, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { findLargerDisks } from '../../bundle/guests/guest-disks.ts'
import { describeDiskDrift, type DiskDrift } from '../../proxmox/guests/disk-problems.ts'
import { listUnappliedSettings, type UnappliedSetting } from '../../proxmox/guests/unapplied/list.ts'
import { describeSettingDifference } from '../../hosts/state/describe-setting.ts'
import { compareDriftWithLab, indexCoManagedFiles, type SettingDifference } from '../../hosts/state/setting-drift.ts'
import { listPausedJobs, type PausedJob } from '../../proxmox/cluster/config/backup-coverage.ts'
import { dedupeFilesSharedByPmxcfs } from '../../hosts/state/pmxcfs-sharing.ts'
import type { RebuildReadiness, SecretsReader } from './rebuild-readiness.ts'
import { queryGuestsAndBackups, type GuestOverview } from './guest-overview.ts'
import { copyRecordsFolder, findKeptData, listApplications, type ApplicationStatus } from './applications.ts'
import { toHostStatus, type HostDriftStatus } from './host-drift.ts'
import { hideOtherGuests } from '../../proxmox/guests/hide-other-guests.ts'
import {
  describeReplacedGuest,
  findReplacedDepartingGuests,
  findReplacedGuests,
  indexGuestIdentities,
  type ReplacedGuest,
} from '../../proxmox/guests/identity.ts'
import { queryFinalBackups, type FinalBackup } from './final-backups.ts'
import { wallClock, type Clock } from '../../clock.ts'
import type { Fault } from './faults/describe-faults.ts'
import { findFaults } from './faults/find-faults.ts'
import { isMissing } from '../../hosts/state/guest-state.ts'

export interface LabDriftStatus extends DriftDetails {
  readonly format: 1
  readonly lab: string
  readonly hosts: Readonly<Record<string, HostDriftStatus>>
  /** What is deployed but does not work, unless `acceptWarnings` names it. Absent if there is none. */
  readonly faults?: readonly Fault[]
  /** Absent if the hosts have none. */
  readonly applications?: readonly ApplicationStatus[]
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
  /** Absent if there are none, or if groups were not probed. */
  readonly finalBackups?: readonly FinalBackup[]
}

export interface QueriedLabStatus extends LabDriftStatus {
  /** Of the hosts in `hosts` that have answered. No JSON document has it. */
  readonly commits: HostCommits
}

/** What the lab's git repository knows. */
export interface LabHistory extends GuestNameHistory {
  readonly checkout?: Checkout
}

/** Times are in ISO 8601. */
export interface MaintenanceStatus extends Pick<MaintenanceRecord, 'node' | 'state'> {
  readonly since: string
  readonly alertsHeldUntil: string
  /** The node, and the lab's guests that are down with it. */
  readonly hosts: readonly string[]
}

/** Each key is absent if its list would be empty. */
export interface DriftDetails {
  readonly settings?: readonly {
    readonly host: string
    readonly path: string
    readonly what: string
    /** Set for a disk that has grown, which no deployment can undo. */
    readonly isPermanent?: true
  }[]
  readonly disks?: readonly DiskDrift[]
  readonly unapplied?: readonly UnappliedSetting[]
  /** The guests of the lab that once existed, and that no node has. */
  readonly missingGuests?: readonly string[]
  /** The guests of the lab that are gone, and whose VMID another guest has. They are not among `missingGuests`. */
  readonly replacedGuests?: readonly {
    readonly name: string
    readonly vmid: number
    readonly what: string
    readonly next: string
  }[]
  /** The lab's backup jobs that keep all backups until a deployment has listed their storage. That is not drift. */
  readonly pausedPruning?: readonly PausedJob[]
}

export interface StatusTiming {
  readonly clock?: Clock
  /** See `FaultSearch`. */
  readonly isPatient?: boolean
}

/**
 * Inspects the hosts without changing them. If `only` is empty, inspects the nodes and all hosts that have managed
 * files.
 */
export async function queryLabDriftStatus(
  rendering: LabRendering,
  only: readonly string[],
  connect: SshHostConnector,
  history: LabHistory = {},
  probesGroups = false,
  renderers: readonly Renderer[] = [],
  readSecrets?: SecretsReader,
  { clock: graceClock = wallClock, isPatient = false }: StatusTiming = {},
): Promise<QueriedLabStatus> {
  return await withHosts(mergeSshRoutes(rendering, {}), { connect }, async ({ session, commands, clock }) => {
    const isOther = (host: string) => rendering.hosts[host]?.os === 'other'
    const others = (only.length > 0 ? only.toSorted() : Object.keys(rendering.hosts)).filter(isOther)
    const selected = only.length > 0 ? only.filter((host) => !isOther(host)) : null
    // Listing the storages takes longest, and needs nothing from the inspection.
    const listedNodes = (selected ?? hostsToInspect(rendering)).filter((host) => runsProxmox(rendering.hosts[host]))
    const queries = cacheQueries(prefetchBackups(commands, probesGroups ? listedNodes.toSorted() : []))
    const all = await inspectSelectedHosts(session, rendering, selected)
    const { checkout } = history
    const deployedCommit =
      all.stopped.size === 0 ? null : await readHostCommits(all.facts.values(), checkout).findExpectedCommit()
    const versions = { target: rendering, renderers, deployedCommit, checkout }
    const stoppedGuests = await listPendingChanges(session, versions, all)
    const hosts = (selected ?? [...all.facts.keys(), ...all.unreachable.keys(), ...all.stopped.keys()]).toSorted()
    const replaced = findReplacedGuests(all.facts, rendering)
    const visible = hideOtherGuests(all.facts, [...replaced, ...findReplacedDepartingGuests(all.facts, rendering)])
    const hold = holdHaFiles(rendering, new Map([...visible].filter(([host]) => selected?.includes(host) !== false)))
    const { facts } = hold
    const inspected = { ...all, facts, replaced }

    const commits = readHostCommits(facts.values(), checkout)
    const outdatedHosts = checkout && (await findHostsOnOlderCommit([...facts.values()], hold.target, checkout))
    const manifests = [...facts.values()].flatMap(({ manifest }) => manifest ?? [])
    const tasks = await queryPartTasks(session, manifests)
    const removedGuests = await queryRemovedGuests(commands, facts, rendering, checkout)
    const unreachable = new Set(inspected.unreachable.keys())
    const groups = probesGroups ? await queryGuestGroupStatus(session, rendering, unreachable) : {}
    const nodes = hosts.filter((host) => rendering.hosts[host]?.kind === 'node')
    const candidates = nodes.map((host) => facts.get(host) ?? { host })
    const ceph = probesGroups ? await queryCephStatus(session, candidates) : null
    const pveNodes = nodes.flatMap((host) => facts.get(host) ?? []).filter(({ pve }) => pve !== null)
    const [{ faults, failed }, { guests, rebuild, live }, storageProblems, finalBackups, data] = await Promise.all([
      findFaults({
        session,
        clock: graceClock,
        rendering,
        renderers,
        inspection: all,
        selected: only.length > 0 ? only : null,
        isPatient,
        cachedQueries: probesGroups ? queries : undefined,
        inspectNodes: () => inspectSelectedHosts(session, rendering, listNodes(rendering)),
      }),
      probesGroups
        ? queryGuestsAndBackups(queries, rendering, inspected, pveNodes, clock.now(), readSecrets, history)
        : { guests: [], rebuild: null, live: [] },
      mapConcurrently(probesGroups ? pveNodes : [], (fact) => queryStorageProblems(queries, fact)),
      probesGroups
        ? queryFinalBackups(
            queries,
            facts,
            pveNodes.map(({ host }) => host),
          )
        : [],
      findKeptData(commands, rendering, facts, hosts),
    ])

    const driftedFiles = Map.groupBy(findDriftedFiles(facts), ({ host }) => host)
    const keyProblems = listSshKeyProblems(rendering, all.facts, stoppedGuests)
    const problems = [...tasks, ...storageProblems.flat(), ...keyProblems]
    const findings = { ...inspected, rendering, renderers, commits, hold, driftedFiles, removedGuests, problems, live }
    const states: Record<string, HostDriftStatus> = {}
    for (const host of hosts)
      states[host] = { ...toHostStatus(findings, host), ...omitUndefined({ behind: outdatedHosts?.get(host) }) }
    // Only all hosts together can tell whether anything has been deployed since a failed run.
    const openWork = [...listOpenWork(facts, rendering), ...listDamagedMaintenance(all)]
      .filter(({ kind }) => selected === null || kind !== 'failed-run')
      .map((work) =>
        // A deployment passes over a stopped guest.
        work.down.length === 0 && work.hosts.some((host) => inspected.stopped.has(host))
          ? { ...work, what: `${work.what}; start the guest first` }
          : work,
      )
    return omitUndefined({
      format: 1,
      lab: rendering.lab,
      hosts: states,
      commits,
      faults: unlessEmpty([...faults, ...data.faults]),
      applications: unlessEmpty(listApplications(rendering, facts, hosts, failed, data.kept)),
      groups: Object.keys(groups).length > 0 ? groups : undefined,
      ceph: ceph ?? undefined,
      rebuild: rebuild ?? undefined,
      guests: unlessEmpty(guests),
      finalBackups: unlessEmpty(finalBackups),
      ...toStoppedGuestsKey(stoppedGuests),
      maintenance: describeMaintenance(facts, rendering),
      openWork: unlessEmpty(openWork),
      ...describeDrift(facts, rendering, replaced),
      otherGuests: others.length > 0 ? await queryOtherGuestStatus(commands, rendering, others, guests) : undefined,
    })
  })
}

/** `selected` is null for the whole lab. If a selected guest does not answer, the result includes the nodes. */
async function inspectSelectedHosts(
  session: Session,
  rendering: LabRendering,
  selected: readonly string[] | null,
): Promise<InspectionWithStoppedGuests> {
  const vmids = Object.values(rendering.guests ?? {}).map(({ vmid }) => vmid)
  const inspect = (hosts: readonly string[]) =>
    inspectHostsConcurrently(session, { ...rendering, hosts: {} }, hosts, (host) => ({
      ...buildUnitInspectionQuery(rendering, host),
      ...buildAccountInspectionQuery(rendering, host),
      ...buildFolderInspectionQuery(rendering, host),
      paths: [copyRecordsFolder],
      texts: listPathsToRead(rendering.hosts[host]),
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

function listNodes({ hosts }: LabRendering): readonly string[] {
  return Object.keys(hosts).filter((host) => hosts[host]?.kind === 'node')
}

/** Even if they are as deployed, backup jobs may be paused, and a guest may differ from its file. */
function listPathsToRead(bundle: HostConfigBundle | undefined): readonly string[] {
  const paths = bundle === undefined ? [] : filesOfBundle(bundle).map(({ path }) => path)
  return paths
    .filter((path) => path === backupJobsPath || isGuestConfigPath(path))
    .flatMap((path) => [path, ...listVolumeRecordPaths(path)])
}

function describeMaintenance(facts: LabFacts, rendering: LabRendering): MaintenanceStatus | undefined {
  const record = findMaintenance(facts, rendering.hosts)
  if (record === undefined) return undefined
  const { node, state } = record
  const since = new Date(record.since).toISOString()
  const alertsHeldUntil = new Date(record.alertsHeldUntil).toISOString()
  return { node, state, since, alertsHeldUntil, hosts: listHostsDownForMaintenance(record, facts, rendering) }
}

/** Says in the lab's terms what was changed in Proxmox VE. */
export function describeDrift(
  facts: LabFacts,
  lab: LabRendering,
  replaced: readonly ReplacedGuest[] = [],
): DriftDetails {
  const labFiles = indexCoManagedFiles(Object.values(lab.hosts))
  const settings = dedupeFilesSharedByPmxcfs(facts, findDriftedFiles(facts)).flatMap(({ host, path }) =>
    compareDriftWithLab(facts.get(host), path, labFiles).map((each) => ({
      host,
      path,
      what: describeSettingDifference(lab, path, each),
      ...(hasDiskGrown(each) && { isPermanent: true as const }),
    })),
  )

  const identities = indexGuestIdentities(facts)
  const missing = (lab.guestOrder ?? []).filter((guest) => {
    if (lab.guests?.[guest.name] === undefined) return false
    const identity = identities.identify(guest)
    const isGone = identity.kind === 'absent' && isMissing(identity.state)
    return isGone && identities.hasCurrentRecord(guest) && !replaced.some(({ name }) => name === guest.name)
  })

  return omitUndefined({
    settings: unlessEmpty(settings),
    disks: unlessEmpty(describeDiskDrift(facts, lab)),
    unapplied: unlessEmpty(listUnappliedSettings(facts, lab, 'drift')),
    pausedPruning: unlessEmpty(listPausedJobs(facts)),
    missingGuests: unlessEmpty(missing.map(({ name }) => name)),
    replacedGuests: unlessEmpty(
      replaced.map((guest) => ({ name: guest.name, vmid: guest.vmid, ...describeReplacedGuest(guest) })),
    ),
  })
}

function hasDiskGrown({ entry, wanted, actual }: SettingDifference): boolean {
  return findLargerDisks(`${entry}: ${wanted}\n`, `${entry}: ${actual}\n`).length > 0
}

export function hasStuckRollback({ hosts }: Pick<LabDriftStatus, 'hosts'>): boolean {
  return Object.values(hosts).some(({ stuckRollback }) => stuckRollback !== undefined)
}

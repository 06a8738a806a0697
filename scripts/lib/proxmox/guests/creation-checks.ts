/** What must hold before a guest is created. The checks run with the plan, and again right before the creation. */
import pLimit from 'p-limit'
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { Clock } from '../../clock.ts'
import type { Session } from '../../hosts/session.ts'
import {
  prefetchStorages,
  listNodeStorages,
  queryImageSizeBytes,
  listStorageVolumes,
  type StoragePrefetch,
} from '../storages.ts'
import { cacheQueries, type PveQueryRunner } from '../pvesh.ts'
import { createQueryRunner } from '../../hosts/command-runner.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import { isBackupVolume } from '../backups.ts'
import { readGuestViews } from '../storage-users.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { adviseOnLostGuests } from './missing-guests.ts'
import { listCreationFiles, listCreationNeeds } from './needs/list-needs.ts'
import { findUnmetNeeds, type NodeOutlook } from './needs/unmet-needs.ts'

export type RunHosts = Pick<ReadonlySet<string>, 'has'>

export interface GuestCreationQueries {
  /** Runs each query once. */
  readonly commands: PveQueryRunner
  /** Volumes are listed for all VMIDs, so that the guests of a node share the replies. */
  readonly listsAllVmids: boolean
  readonly startedAt: number
}

/** Starts the queries that the checks need, with one call for each node. */
export function startCreationQueries(
  { session, clock }: { readonly session: Session; readonly clock: Pick<Clock, 'now'> },
  guests: readonly GuestCreationPlan[],
  hostsInRun: RunHosts,
): GuestCreationQueries {
  const listsAllVmids = guests.length > 1
  const nodes = new Map<string, StoragePrefetch>()
  for (const node of guests.flatMap(({ vendorData }) => vendorData?.nodes ?? []))
    if (hostsInRun.has(node)) nodes.set(node, { volumesOf: 'none', images: [] })
  for (const guest of guests) {
    const { node, vmid } = guest
    const images = new Set([...(nodes.get(node)?.images ?? []), ...listCreationFiles(guest)])
    nodes.set(node, { volumesOf: listsAllVmids ? 'all' : vmid, images: [...images] })
  }
  const commands = cacheQueries(prefetchStorages(createQueryRunner(session), nodes))
  return { commands, listsAllVmids, startedAt: clock.now() }
}

export interface GuestCreationCheck {
  /** Throws a FailureError to refuse. */
  readonly check: () => Promise<void> | void
  /** A step that sets up a storage may resolve its refusal. */
  readonly needsStorage?: true
  /** The volume that it reads. */
  readonly needsFile?: string | undefined
}

/** What protects the backups of an earlier guest with the same VMID. */
export interface NewGuestBackupPolicy {
  /** The storage of the guest's backup job. */
  readonly backupStorage?: string | undefined
  /** The user has asked for an empty guest, whatever backups there are. */
  readonly isEmptyWanted?: boolean
  /** The node has neither the backups nor the storages of the real one. */
  readonly isRehearsal?: boolean
}

export function findBackupPolicy(
  { guestOrder, isRehearsal }: LabRendering,
  createEmpty: readonly string[] | undefined,
  host: string,
): NewGuestBackupPolicy {
  const backupStorage =
    isRehearsal === true ? undefined : guestOrder?.find(({ name }) => name === host)?.backup?.storage
  return { backupStorage, isEmptyWanted: createEmpty?.includes(host) === true, isRehearsal: isRehearsal === true }
}

interface NewGuest extends GuestCreationQueries {
  readonly host: string
  readonly guest: GuestCreationPlan
}

/** For the moment before the creation, when the node must have everything. */
export function listCreationChecks(
  queries: GuestCreationQueries,
  host: string,
  guest: GuestCreationPlan,
  hostsInRun: RunHosts,
  policy: NewGuestBackupPolicy = {},
): readonly GuestCreationCheck[] {
  const conflicts = listConflictChecks(queries, host, guest, hostsInRun, policy)
  if (policy.isRehearsal === true) return conflicts
  return [{ check: () => refuseUnmetNeeds({ ...queries, host, guest }, hostsInRun) }, ...conflicts]
}

/** Leaves out what the node lacks, because a plan must also count what the run adds. */
export function listConflictChecks(
  queries: GuestCreationQueries,
  host: string,
  guest: GuestCreationPlan,
  hostsInRun: RunHosts,
  { isEmptyWanted = false, backupStorage }: NewGuestBackupPolicy = {},
): readonly GuestCreationCheck[] {
  const subject: NewGuest = { ...queries, host, guest }
  const checks: GuestCreationCheck[] = [{ check: () => refuseLeftoverVolumes(subject, isEmptyWanted) }]
  if (!isEmptyWanted && backupStorage !== undefined)
    checks.push({ check: () => refuseUnreadableBackups(subject, backupStorage), needsStorage: true })
  checks.push({ check: () => refuseLargeImage(subject), needsFile: guest.image?.volume })
  checks.push({ check: () => refuseExcludedVendorNodes(subject, hostsInRun) })
  return checks
}

/** Restoring or deleting the new guest would treat the volumes of an earlier guest with its VMID as its own. */
async function refuseLeftoverVolumes(subject: NewGuest, isEmptyWanted: boolean): Promise<void> {
  const { host, guest } = subject
  const volumes = (await listVmidVolumes(subject)).filter((id) => !isEmptyWanted || !isBackupVolume(id))
  if (volumes.length === 0) return
  throw refused('guest-conflict', host, {
    what: `${host} would get VMID ${guest.vmid}, but an earlier guest with that VMID left ${formatTruncatedList(volumes, 3)} behind`,
    next: `if ${host} is new, give it another VMID in guests/${host}.yaml (quorate next vmid); if it is lost, ${adviseOnLostGuests([host], { canCreate: volumes.every(isBackupVolume) })}`,
  })
}

/** The IDs of the VMID's disks and backups on all online storages. Throws a FailureError if one cannot be read. */
async function listVmidVolumes({ commands, listsAllVmids, guest: { node, vmid } }: NewGuest): Promise<string[]> {
  const online = (await listNodeStorages(commands, node)).filter(({ isActive }) => isActive)
  const filter = listsAllVmids ? {} : { vmid }
  // Limit concurrency, because each call starts a Perl process that uses 130 MiB.
  const limit = pLimit(4)
  const contents = await mapConcurrently(online, ({ id }) => limit(listStorageVolumes, commands, node, id, filter))
  return contents.flat().flatMap((volume) => (volume.vmid === vmid ? [volume.id] : []))
}

async function refuseUnreadableBackups({ commands, host, guest: { node } }: NewGuest, storage: string): Promise<void> {
  if ((await listNodeStorages(commands, node)).some(({ id, isActive }) => id === storage && isActive)) return
  throw refused('backup-storage-unreadable', host, {
    what: `${node} cannot read the backup storage "${storage}", so quorate cannot tell whether ${host} is new or lost`,
    next: `bring the storage online (pvesm status) and deploy again; if ${host} is lost, ${adviseOnLostGuests([host])}`,
  })
}

/** Proxmox VE would create the VM, fail to shrink the disk, and exit with 0. */
async function refuseLargeImage({ commands, host, guest: { node, image } }: NewGuest): Promise<void> {
  if (image === undefined) return
  const gibibytes = Math.ceil((await queryImageSizeBytes(commands, node, image.volume)) / 2 ** 30)
  if (gibibytes <= image.diskGiB) return
  throw refused('guest-create-failed', host, {
    what: `the image ${image.volume} needs ${gibibytes} GiB, but the disk of ${host} has only ${image.diskGiB} GiB`,
    next: `write  disk: ${gibibytes}GiB  or more under "create" in guests/${host}.yaml`,
  })
}

function refuseExcludedVendorNodes({ host, guest: { vendorData } }: NewGuest, hostsInRun: RunHosts): void {
  const excluded = (vendorData?.nodes ?? []).filter((node) => !hostsInRun.has(node)).join(', ')
  if (excluded === '') return
  throw refused('node-excluded', host, {
    what: `${host} needs its cloud-init data on every node, but this run does not include ${excluded}`,
    next: `deploy again once ${excluded} can be included, or remove "cloudInit" from guests/${host}.yaml`,
  })
}

async function refuseUnmetNeeds({ commands, host, guest }: NewGuest, hostsInRun: RunHosts): Promise<void> {
  const outlook: NodeOutlook = {
    commands,
    isInRun: (node) => hostsInRun.has(node),
    listStorages: (node) => listNodeStorages(commands, node),
    listGuests: (node) => readGuestViews(commands, node),
  }

  const [unmet] = await findUnmetNeeds(outlook, listCreationNeeds(host, guest))
  if (unmet === undefined) return
  throw refused('guest-create-failed', host, { what: unmet.what, next: `${unmet.next}; then deploy again` })
}

/** Checks the storages before a restore, and removes what a failed one has written. */
import {
  findOtherOwner,
  parseGuestConfig,
  type GuestConfigSetting,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { refused } from '../../failure.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import type { RecoveryRecord } from '../../hosts/client/recovery.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { kindOf, pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { listDisks, listRestoreNeeds, type GuestDisk, type StorageNeed } from '../../proxmox/restore-command.ts'
import { isBackupVolume } from '../../proxmox/backups.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { findStorageProblem } from '../../proxmox/storage-problem.ts'
import { listNodeStorages, listStorageVolumes } from '../../proxmox/storages.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import type { ChosenBackup } from './choose-backup.ts'
import type { RestoreContext } from './request.ts'

export interface RestoreSpace extends StorageNeed {
  readonly freeBytes: number
}

export interface LeftoverVolume {
  readonly node: string
  readonly id: string
}

export async function checkRestoreStorages(
  { commands, storage: chosen }: Pick<RestoreContext, 'commands'> & { readonly storage: string | undefined },
  { name, node, tool, vmid }: OrderedGuest,
  backup: ChosenBackup,
): Promise<RestoreSpace[]> {
  const storages = await listNodeStorages(commands, node)
  const otherStorageAdvice = `or choose another storage: quorate restore ${name} --storage STORAGE --apply`
  const needs = listRestoreNeeds(backup.config, vmid, chosen)
  const space = needs.map(({ storage, neededBytes }) => {
    const problem = findStorageProblem(storages, name, { node, storage, content: kindOf({ tool }).content })
    if (problem !== null) {
      const next = `${problem.fix}, and run again; ${otherStorageAdvice}`
      throw refused('storage-unavailable', name, { what: problem.what, next })
    }
    return { storage, neededBytes, freeBytes: storages.find(({ id }) => id === storage)?.freeBytes || 0 }
  })
  const freeBytes = space.reduce((sum, each, index) => sum + (needs[index]!.getsData ? each.freeBytes : 0), 0)
  // Proxmox Backup Server reports the full size of a VM's disks, and not that of its data.
  if (space.length === 0 || backup.sizeBytes <= freeBytes || backup.id.includes(':backup/vm/')) return space
  const what = `the backup of ${name} has ${formatGibibytes(backup.sizeBytes)}, but only ${formatGibibytes(freeBytes)} are free on ${node}`
  throw refused('restore-no-capacity', name, { what, next: `enlarge the storage and run again, ${otherStorageAdvice}` })
}

/** Lists the disks with the guest's VMID on all online storages. A shared storage is read on the guest's node. */
export async function listLeftoverVolumes(context: RestoreContext, guest: OrderedGuest): Promise<LeftoverVolume[]> {
  const { commands, nodes } = context
  const { vmid } = guest
  const found = await mapConcurrently(nodes, async (node) => {
    const storages = (await listNodeStorages(commands, node))
      .filter(({ isActive, isShared }) => isActive && (!isShared || node === guest.node))
      .filter(({ content }) => content.includes('images') || content.includes('rootdir'))
    const lists = await mapConcurrently(storages, ({ id }) => listStorageVolumes(commands, node, id, { vmid }))
    const disks = lists.flat().filter((volume) => volume.vmid === vmid && !isBackupVolume(volume.id))
    return disks.map(({ id }) => ({ node, id }))
  })
  return found.flat()
}

/**
 * Lists the backup's disks that are volumes of other guests, and still exist. Once the owner has been restored or
 * created again, as in a rebuild, the same name may mean another disk or an empty one.
 */
export async function listSurvivingSharedDisks(
  commands: PveQueryRunner,
  { node, vmid }: OrderedGuest,
  config: readonly GuestConfigSetting[],
  { isRebuild }: RecoveryRecord,
): Promise<readonly GuestDisk[]> {
  const found = await mapConcurrently(isRebuild === true ? [] : listDisks(config), async (disk) => {
    const { storage = '' } = disk
    const owner = findOtherOwner(disk, vmid)
    if (owner === undefined || (await readPmxcfsFiles(commands, node, [`quorate/recovery/${owner}`])).size > 0)
      return []
    if (!(await listNodeStorages(commands, node)).some(({ id, isActive }) => id === storage && isActive)) return []
    const volumes = await listStorageVolumes(commands, node, storage, { vmid: owner })
    return volumes.some(({ id }) => id === disk.source) ? [disk] : []
  })
  return found.flat()
}

export function isPartialVolume(record: RecoveryRecord | undefined, { node, id }: LeftoverVolume): boolean {
  const target = record?.state === 'restoring' ? record.target : undefined
  return target?.node === node && target.storages.includes(id.split(':')[0] ?? '') && !target.others.includes(id)
}

export function refuseSurvivingVolumes(
  guest: OrderedGuest,
  backup: ChosenBackup | null,
  leftovers: readonly LeftoverVolume[],
): void {
  const [first] = leftovers
  if (first === undefined) return
  const { name, tool, vmid } = guest
  const node = leftovers.some((each) => each.node === guest.node) ? guest.node : first.node
  const path = `/etc/pve/${pmxcfsGuestPath({ ...guest, node })}`
  const what = `volumes of ${name} have survived, and may be newer than its backups, or stale replicas: ${leftovers.map((each) => `${each.id} on ${each.node}`).join(', ')}`
  const beside = `to restore the backup beside them, add --beside ${name}; replicas on other nodes are kept under another name`
  const next =
    backup === null
      ? `to use them, write the guest's configuration to ${path}, for example from a node backup, and run again`
      : `to use them, run on ${node}: pvesm extractconfig ${backup.id} >${path} && ${tool} start ${vmid}; ${beside}`
  throw refused('guest-conflict', name, { what, next })
}

/** Null if the guest's node does not have it. */
export async function readGuestConfig(
  commands: PveQueryRunner,
  guest: OrderedGuest,
): Promise<readonly GuestConfigSetting[] | null> {
  const text = (await readPmxcfsFiles(commands, guest.node, [pmxcfsGuestPath(guest)])).get(pmxcfsGuestPath(guest))
  return text === undefined ? null : parseGuestConfig(text).current
}

/** Proxmox VE writes the disks and removes the lock only at the end. A failed VM restore leaves "memory: 128". */
export function isPartialConfig(config: readonly GuestConfigSetting[]): boolean {
  const isStub = listDisks(config).length === 0 && config.every(({ key }) => key === 'memory')
  return isStub || config.some(({ key, value }) => key === 'lock' && value === 'create')
}

/** Removes nothing, and returns false, if the VMID belongs to a complete guest by now. */
export async function removePartialRestore(
  context: RestoreContext,
  lost: OrderedGuest,
  record: RecoveryRecord,
): Promise<boolean> {
  const { commands } = context
  const guest = { ...lost, node: record.target?.node ?? lost.node }
  const { node } = guest
  const config = await readGuestConfig(commands, guest)
  if (config !== null && !isPartialConfig(config)) return false
  for (const volume of await listLeftoverVolumes({ ...context, nodes: [node] }, guest))
    if (isPartialVolume(record, volume)) await new Cluster(context, node).freeVolume(node, volume.id)
  // Destroying the guest would also take it out of its pool, and remove its permissions.
  const args = ['sh', '-c', 'rm "${QUORATE_ROOT-}/etc/pve/$1"', 'sh', pmxcfsGuestPath(guest)]
  if (config !== null) await runOrFail(commands, node, args)
  return true
}

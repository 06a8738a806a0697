/** Decides to which storages a migration copies a guest's disks, and keeps its cloud-init drive out of the way. */
import { listConfiguredVolumes, parseGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { bootDiskSlot, hasCloudInitDrive } from '../../../../renderers/shared/guests/disks.ts'
import { canCopyVolumeOffline } from '../../../../renderers/shared/guests/storage-transfer.ts'
import { listAttachedDisks } from '../../bundle/guests/guest-disks.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { GuestRenameOrMove } from '../../hosts/state/guest-edits.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import { findClusterGuest } from '../../proxmox/guests.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { type StorageMapping, listDiskRoutes, mapStorages } from './migration-rules.ts'

export interface TargetStorages extends StorageMapping {
  /** The slot of a cloud-init drive that Proxmox VE cannot copy. It holds no data, so it is created again instead. */
  readonly cloudInitSlot?: string
}

/** Undefined if every disk stays on its storage. */
export async function planTargetStorages(
  { commands, target }: DeploymentRun,
  facts: LabFacts,
  { guest, node }: GuestRenameOrMove,
): Promise<TargetStorages | undefined> {
  const state = listGuestHardwareStates(facts, target).find(({ vmid }) => vmid === guest.vmid)
  if (state === undefined) return undefined

  const disks = listDiskRoutes(state, guest.storage)
  if (disks.every(({ from, to }) => from === to)) return undefined

  const onTarget = await listNodeStorages(commands, guest.node)
  const { map, ambiguous } = mapStorages(disks, (storage) => onTarget.some(({ id }) => id === storage))
  if (map.size === 0) return undefined

  const onSource = await listNodeStorages(commands, node)

  const settings = [...state.actual].map(([key, value]) => ({ key, value, line: '' }))
  const drive = listConfiguredVolumes(settings).find(({ source }) => hasCloudInitDrive(source))
  const fromType = onSource.find(({ id }) => id === drive?.storage)?.type ?? ''
  // The steps may have yet to add the new storage, whose type is then unknown.
  const toType = onTarget.find(({ id }) => id === map.get(drive?.storage ?? ''))?.type
  const isInTheWay =
    drive !== undefined &&
    map.has(drive.storage ?? '') &&
    (toType === undefined || !canCopyVolumeOffline(fromType, toType, drive.source))

  return { map, ambiguous, ...(isInTheWay && { cloudInitSlot: drive.key }) }
}

/** Ejecting deletes the drive's volume, and works while the VM runs (qemu-server 9.2.6, vmconfig_update_disk). */
export async function ejectCloudInitDrive(run: DeploymentRun, node: string, vmid: number, slot: string): Promise<void> {
  await new Cluster(run, node).configure({ tool: 'qm', node, vmid }, [`--${slot}`, 'none,media=cdrom'])
}

/** Creates the drive on the storage of the VM's first disk, wherever the VM is now. Does nothing if it has one. */
export async function restoreCloudInitDrive(
  run: DeploymentRun,
  via: string,
  vmid: number,
  slot: string,
): Promise<'nothing-to-do' | void> {
  const missing = await findMissingCloudInitDrive(run.commands, via, vmid, slot)
  if (missing === null) return 'nothing-to-do'

  const { node, storage, boot } = missing
  const options = [`--${slot}`, `${storage}:cloudinit`, ...(boot === undefined ? [] : ['--boot', boot])]
  await new Cluster(run, node).configure({ tool: 'qm', node, vmid }, options)
}

interface MissingCloudInitDrive {
  readonly node: string
  readonly storage: string
  /** The boot order from before Proxmox VE appended the empty drive to it, as a pending change. */
  readonly boot?: string
}

/** Returns where the drive belongs, or null unless `slot` is empty. `via` is any node of the VM's cluster. */
export async function findMissingCloudInitDrive(
  commands: PveQueryRunner,
  via: string,
  vmid: number,
  slot: string,
): Promise<MissingCloudInitDrive | null> {
  const guest = await findClusterGuest(commands, via, vmid)
  if (guest?.type !== 'qemu') return null

  const path = pmxcfsGuestPath(guest)
  const { current, values } = parseGuestConfig((await readPmxcfsFiles(commands, via, [path])).get(path) ?? '')
  const volumes = listConfiguredVolumes(current)
  const isEmpty = volumes.some(({ key, source }) => key === slot && source === 'none')
  if (!isEmpty || volumes.some(({ source }) => hasCloudInitDrive(source))) return null

  const disks = listAttachedDisks(values)
  const storage = (disks.find((disk) => disk.slot === bootDiskSlot({})) ?? disks[0])?.storage
  if (storage === undefined) return null

  const boot = values.get('boot') ?? ''
  const hasBootedWithIt = current.some(({ key, value }) => key === 'boot' && value.split(/[=;,]/).includes(slot))
  const isAppended = boot.endsWith(`;${slot}`) && !hasBootedWithIt
  return { node: guest.node, storage, ...(isAppended && { boot: boot.slice(0, boot.lastIndexOf(';')) }) }
}

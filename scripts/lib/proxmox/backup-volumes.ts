/**
 * Decides which volumes of a guest are in its backup, and how much room a restore needs on which storage. Based on
 * get_backup_volumes in pve-container 6.1.10 (LXC/Config.pm) and qemu-server 9.2.6 (QemuConfig.pm). Pure.
 */
import {
  findOtherOwner,
  listConfiguredVolumes,
  type GuestConfigSetting,
} from '../../../renderers/shared/formats/parse-guest-config.ts'
import { isPveTrue } from '../../../renderers/shared/formats/parse-property-string.ts'
import { mountKind } from '../../../renderers/shared/guests/disks.ts'
import { isProxmoxKeyOfKind } from '../../../renderers/shared/guests/keys.ts'
import { unique, sumBy } from '../../../renderers/shared/collections.ts'

type Config = readonly GuestConfigSetting[]
type Volume = ReturnType<typeof listConfiguredVolumes>[number]

export interface GuestDisk extends Volume {
  readonly isInBackup: boolean
}

export interface StorageNeed {
  readonly storage: string
  /** The full size of the volumes. A thin storage needs less. A volume without a size, or without a limit, counts as 0. */
  readonly neededBytes: number
}

/** Leaves out what no backup has: unused disks, CD and cloud-init drives, and folders and devices that a container mounts. */
export function listDisks(config: Config): readonly GuestDisk[] {
  return listConfiguredVolumes(config)
    .filter((each) => !each.key.startsWith('unused') && each.properties.get('media') !== 'cdrom' && !isBindMount(each))
    .map((disk) => ({ ...disk, isInBackup: isInBackup(disk, config) }))
}

export function listBindMounts(config: Config): readonly Volume[] {
  return listConfiguredVolumes(config).filter(isBindMount)
}

function isBindMount({ key, storage }: Volume): boolean {
  return isProxmoxKeyOfKind(mountKind, key) && storage === undefined
}

function isInBackup({ key, properties }: Volume, config: Config): boolean {
  if (key === 'rootfs') return true
  if (key.startsWith('efidisk')) return config.some((each) => each.key === 'bios' && each.value === 'ovmf')
  return isPveTrue(properties.get('backup') ?? (isProxmoxKeyOfKind(mountKind, key) ? '0' : '1'))
}

/**
 * Returns the volumes that a restore creates, each with its new storage. `chosen` is the value of --storage. An excluded
 * mount point is created empty, as "pct restore" does by default, unless its volume belongs to another guest. An
 * excluded disk of a VM is not created.
 */
export function listRestoredDisks(
  config: Config,
  vmid: number,
  chosen: string | undefined,
): readonly (GuestDisk & { readonly storage: string })[] {
  const common = findCommonStorage(config, chosen)
  return listDisks(config)
    .filter(
      (disk) =>
        disk.isInBackup || (isProxmoxKeyOfKind(mountKind, disk.key) && findOtherOwner(disk, vmid) === undefined),
    )
    .map((disk) => ({ ...disk, storage: common ?? disk.storage ?? '' }))
}

/** A VM's physical disk returns as a virtual one, for which Proxmox VE needs one storage for all disks. */
export function findCommonStorage(config: Config, chosen: string | undefined): string | undefined {
  const disks = listDisks(config).filter((disk) => disk.isInBackup)
  return chosen ?? (disks.every(({ storage }) => storage !== undefined) ? undefined : findFirstStorage(disks))
}

/** `getsData` is false for a storage that gets only empty volumes. */
export function listRestoreNeeds(
  config: Config,
  vmid: number,
  chosen: string | undefined,
): readonly (StorageNeed & { readonly getsData: boolean })[] {
  const disks = listRestoredDisks(config, vmid, chosen)
  return unique(disks.map(({ storage }) => storage)).map((storage) => {
    const own = disks.filter((disk) => disk.storage === storage)
    return { storage, neededBytes: sumSizes(own), getsData: own.some((disk) => disk.isInBackup) }
  })
}

/**
 * A restore test creates only what is in the backup, all on the storage of the first disk. `neededBytes` is NaN if one of
 * those disks has no size.
 */
export function findRestoreTestNeed(config: Config): StorageNeed {
  const disks = listDisks(config).filter((disk) => disk.isInBackup)
  const hasSizes = disks.every(({ sizeBytes }) => sizeBytes >= 0)
  return { storage: findFirstStorage(disks), neededBytes: hasSizes ? sumSizes(disks) : Number.NaN }
}

/** Proxmox VE also falls back to "local". */
function findFirstStorage(disks: readonly Volume[]): string {
  const stored = disks.filter(({ storage }) => storage !== undefined)
  return (stored.find(({ key }) => key === 'rootfs') ?? stored[0])?.storage ?? 'local'
}

function sumSizes(disks: readonly Volume[]): number {
  return sumBy(disks, ({ sizeBytes }) => sizeBytes || 0)
}

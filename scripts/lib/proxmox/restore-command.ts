/**
 * Writes the commands that restore a backup, and says which volumes the backup has and how much room they need. Pure.
 * Based on pve-container 6.1.10 (API2/LXC.pm) and qemu-server 9.2.6 (QemuServer.pm).
 */
import {
  findOtherOwner,
  listConfiguredVolumes,
  type GuestConfigSetting,
} from '../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import { findDiskPlace, mountKind } from '../../../renderers/shared/guests/disks.ts'
import { isProxmoxNicKey } from '../../../renderers/shared/guests/nics.ts'
import { describeDiskPlace } from '../bundle/guests/guest-disks.ts'
import { unique, sumBy } from '../../../renderers/shared/collections.ts'
import { isBindMount, isInBackup } from '../../../renderers/shared/guests/backup-contents.ts'
import { isProxmoxKeyOfKind } from '../../../renderers/shared/guests/keys.ts'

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

/** `getsData` is false for a storage that gets only empty volumes. */
type RestoreNeed = StorageNeed & { readonly getsData: boolean }

const notInBackup = 'is not in the backup'
const idle = ['--onboot', '0', '--protection', '0']

/**
 * Without --force, the command fails if the VMID is taken. Bind mounts are left out, because the restore would write
 * into their folders.
 */
export function formatRestoreCommand(
  { tool, vmid }: Pick<OrderedGuest, 'tool' | 'vmid'>,
  volume: string,
  config: Config,
  chosen: string | undefined,
): readonly string[] {
  const common = findCommonStorage(config, chosen)
  const storageArgs = common === undefined ? [] : ['--storage', common]
  if (tool === 'qm') return ['qm', 'create', String(vmid), '--archive', volume, ...storageArgs, ...idle]
  const disks = listRestoredDisks(config, vmid, chosen).flatMap(({ key, storage, sizeBytes, properties }) => {
    const options = [...properties].filter(([name]) => name !== 'volume' && name !== 'size')
    return [
      `--${key}`,
      [`${storage}:${(sizeBytes || 0) / 2 ** 30}`, ...options.map((pair) => pair.join('='))].join(','),
    ]
  })
  return ['pct', 'restore', String(vmid), volume, ...disks, ...idle]
}

/**
 * Restores beside the original, with every NIC disconnected. For a container, omits --unique, which would discard the
 * NICs given here, and needs --rootfs, or its bind mounts would be restored into the original's directories.
 */
export function formatTestRestoreCommand(
  { type, vmid, tag }: { readonly type: 'lxc' | 'qemu'; readonly vmid: number; readonly tag: string },
  { volume, storage, diskGiB, config }: Readonly<{ volume: string; storage: string; diskGiB: number; config: Config }>,
): readonly string[] {
  const nicArgs = config
    .filter(({ key }) => isProxmoxNicKey(key))
    .flatMap(({ key, value }) => {
      const nic = type === 'lxc' ? `name=eth${key.slice(3)}` : 'virtio'
      return [`--${key}`, [nic, ...(/bridge=[^,]+/.exec(value) ?? []), 'link_down=1'].join(',')]
    })
  const options = [...nicArgs, ...idle, '--tags', tag]
  return type === 'lxc'
    ? ['pct', 'restore', String(vmid), volume, '--rootfs', `${storage}:${diskGiB}`, ...options]
    : ['qm', 'create', String(vmid), '--archive', volume, '--storage', storage, '--unique', '1', ...options]
}

export function formatProtectCommand(
  node: string,
  storage: string,
  volume: string,
  { isProtected = true } = {},
): readonly string[] {
  return ['pvesh', 'set', `/nodes/${node}/storage/${storage}/content/${volume}`, '--protected', isProtected ? '1' : '0']
}

/**
 * `reattached` are the disks of the node and the volumes of other guests that the guest gets again. `labPlaces` are those
 * of the lab's disks, which would be created empty.
 */
export function describeMissingDisks(
  config: Config,
  vmid: number,
  reattached: readonly string[],
  labPlaces: readonly string[],
): readonly string[] {
  const lines = new Map(config.map(({ key, value }) => [key, value]))
  const disks = new Map(listDisks(config).map((disk) => [findDiskPlace(disk.key, disk, lines), disk]))
  const notes: string[] = []
  for (const place of unique([...disks.keys(), ...labPlaces])) {
    const disk = disks.get(place)
    const fate = disk === undefined ? notInBackup : describeFate(disk, vmid, reattached.includes(disk.source))
    if (fate !== null) notes.push(`${describeDiskPlace(place)} ${fate}`)
  }
  return notes
}

/** Null if the disk returns as it was. */
function describeFate(disk: GuestDisk, vmid: number, isReattached: boolean): string | null {
  const owner = findOtherOwner(disk, vmid)
  const fate = disk.isInBackup ? 'returns as a separate copy' : notInBackup
  if (owner !== undefined) return isReattached ? null : `was ${disk.source} of guest ${owner}, and ${fate}`
  if (!disk.isInBackup) return isReattached ? null : notInBackup
  return disk.storage === undefined ? `was ${disk.source}, and returns as a virtual disk` : null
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

/**
 * Returns the volumes that a restore creates, each with its new storage. `chosen` is the value of --storage. An excluded
 * mount point is created empty, as "pct restore" does by default, unless its volume belongs to another guest. An
 * excluded disk of a VM is not created.
 */
function listRestoredDisks(config: Config, vmid: number, chosen?: string): (GuestDisk & { storage: string })[] {
  const common = findCommonStorage(config, chosen)
  const isOwnMount = (disk: Volume) =>
    isProxmoxKeyOfKind(mountKind, disk.key) && findOtherOwner(disk, vmid) === undefined
  const disks = listDisks(config).filter((disk) => disk.isInBackup || isOwnMount(disk))
  return disks.map((disk) => ({ ...disk, storage: common ?? disk.storage ?? '' }))
}

/** A VM's physical disk returns as a virtual one, for which Proxmox VE needs one storage for all disks. */
function findCommonStorage(config: Config, chosen: string | undefined): string | undefined {
  const disks = listDisks(config).filter((disk) => disk.isInBackup)
  return chosen ?? (disks.every(({ storage }) => storage !== undefined) ? undefined : findFirstStorage(disks))
}

export function listRestoreNeeds(config: Config, vmid: number, chosen: string | undefined): readonly RestoreNeed[] {
  const byStorage = Map.groupBy(listRestoredDisks(config, vmid, chosen), ({ storage }) => storage)
  return [...byStorage].map(([storage, disks]) => {
    return { storage, neededBytes: sumSizes(disks), getsData: disks.some((disk) => disk.isInBackup) }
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

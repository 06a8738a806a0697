/**
 * Works out where a backup's volumes go, and what it lacks. Based on pve-container 6.1.10 (API2/LXC.pm) and qemu-server
 * 9.2.6 (QemuServer.pm). Pure.
 */
import {
  findOtherOwner,
  listConfiguredVolumes,
  type GuestConfigSetting,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { findDiskPlace, mountKind } from '../../../../renderers/shared/guests/disks.ts'
import { isProxmoxKeyOfKind } from '../../../../renderers/shared/guests/keys.ts'
import { describeDiskPlace } from '../../bundle/guests/guest-disks.ts'

type Config = readonly GuestConfigSetting[]
type Volume = ReturnType<typeof listConfiguredVolumes>[number]

export function listDisks(config: Config): readonly Volume[] {
  return listConfiguredVolumes(config).filter(
    (volume) => !volume.key.startsWith('unused') && volume.properties.get('media') !== 'cdrom' && !isBindMount(volume),
  )
}

export function listBindMounts(config: Config): readonly Volume[] {
  return listConfiguredVolumes(config).filter(isBindMount)
}

function isBindMount({ key, storage }: Volume): boolean {
  return isProxmoxKeyOfKind(mountKind, key) && storage === undefined
}

/** A container's mount points are excluded by default, and all other disks are included. */
function isExcluded({ key, properties }: Volume): boolean {
  return /^(?:0|no|off|false)$/.test(properties.get('backup') ?? (isProxmoxKeyOfKind(mountKind, key) ? '0' : '1'))
}

/** An excluded mount point is created empty, unless its volume belongs to another guest. */
function listRestoredDisks(config: Config, vmid: number): readonly Volume[] {
  return listDisks(config).filter(
    (disk) =>
      !isExcluded(disk) || (isProxmoxKeyOfKind(mountKind, disk.key) && findOtherOwner(disk, vmid) === undefined),
  )
}

/** A VM's physical disk returns as a virtual one, for which Proxmox VE needs one storage for all disks. */
function findCommonStorage(config: Config, chosen: string | undefined): string | undefined {
  const disks = listDisks(config).filter((disk) => !isExcluded(disk))
  if (chosen !== undefined || disks.every(({ storage }) => storage !== undefined)) return chosen
  return disks.find(({ storage }) => storage !== undefined)?.storage ?? 'local'
}

/** The full size of the restored volumes in bytes, by storage. `chosen` is the value of --storage. */
export function sumVolumesByStorage(
  config: Config,
  vmid: number,
  chosen: string | undefined,
): ReadonlyMap<string, number> {
  const common = findCommonStorage(config, chosen)
  const sizes = new Map<string, number>()
  for (const disk of listRestoredDisks(config, vmid)) {
    const storage = common ?? disk.storage ?? ''
    sizes.set(storage, (sizes.get(storage) ?? 0) + (disk.sizeBytes || 0))
  }
  return sizes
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
  return [...new Set([...disks.keys(), ...labPlaces])].flatMap((place) => {
    const [name, disk] = [describeDiskPlace(place), disks.get(place)]
    if (disk === undefined) return [`${name} is not in the backup`]
    const [owner, isReattached] = [findOtherOwner(disk, vmid), reattached.includes(disk.source)]
    const fate = isExcluded(disk) ? 'is not in the backup' : 'returns as a separate copy'
    if (owner !== undefined) return isReattached ? [] : [`${name} was ${disk.source} of guest ${owner}, and ${fate}`]
    if (isExcluded(disk)) return isReattached ? [] : [`${name} is not in the backup`]
    return disk.storage === undefined ? [`${name} was ${disk.source}, and returns as a virtual disk`] : []
  })
}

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
  const idle = ['--onboot', '0', '--protection', '0']
  if (tool === 'qm')
    return [
      'qm',
      'create',
      String(vmid),
      '--archive',
      volume,
      ...(common === undefined ? [] : ['--storage', common]),
      ...idle,
    ]
  const disks = listRestoredDisks(config, vmid).flatMap(({ key, storage, sizeBytes, properties }) => {
    const options = [...properties]
      .filter(([name]) => name !== 'volume' && name !== 'size')
      .map((option) => option.join('='))
    return [`--${key}`, [`${common ?? storage}:${(sizeBytes || 0) / 2 ** 30}`, ...options].join(',')]
  })
  return ['pct', 'restore', String(vmid), volume, ...disks, ...idle]
}

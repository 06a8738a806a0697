/**
 * Writes the commands that restore a backup, and says what the backup lacks. Based on pve-container 6.1.10 (API2/LXC.pm)
 * and qemu-server 9.2.6 (QemuServer.pm). Pure.
 */
import { findOtherOwner, type GuestConfigSetting } from '../../../renderers/shared/formats/parse-guest-config.ts'
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import { findDiskPlace } from '../../../renderers/shared/guests/disks.ts'
import { isProxmoxNicKey } from '../../../renderers/shared/guests/nics.ts'
import { describeDiskPlace } from '../bundle/guests/guest-disks.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { findCommonStorage, listDisks, listRestoredDisks } from './backup-volumes.ts'

type Config = readonly GuestConfigSetting[]

const idle = ['--onboot', '0', '--protection', '0']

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
  return unique([...disks.keys(), ...labPlaces]).flatMap((place) => {
    const [name, disk] = [describeDiskPlace(place), disks.get(place)]
    if (disk === undefined) return [`${name} is not in the backup`]
    const [owner, isReattached] = [findOtherOwner(disk, vmid), reattached.includes(disk.source)]
    const fate = disk.isInBackup ? 'returns as a separate copy' : 'is not in the backup'
    if (owner !== undefined) return isReattached ? [] : [`${name} was ${disk.source} of guest ${owner}, and ${fate}`]
    if (!disk.isInBackup) return isReattached ? [] : [`${name} is not in the backup`]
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
  const storageArgs = common === undefined ? [] : ['--storage', common]
  if (tool === 'qm') return ['qm', 'create', String(vmid), '--archive', volume, ...storageArgs, ...idle]
  const disks = listRestoredDisks(config, vmid, chosen).flatMap(({ key, storage, sizeBytes, properties }) => {
    const options = [...properties]
      .filter(([name]) => name !== 'volume' && name !== 'size')
      .map((option) => option.join('='))
    return [`--${key}`, [`${storage}:${(sizeBytes || 0) / 2 ** 30}`, ...options].join(',')]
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

export function formatProtectCommand(node: string, storage: string, volume: string): readonly string[] {
  return ['pvesh', 'set', `/nodes/${node}/storage/${storage}/content/${volume}`, '--protected', '1']
}

/**
 * What a backup of a guest leaves out, according to its file in the lab or to its configuration on the node. Based on
 * get_backup_volumes in pve-container 6.1.10 (LXC/Config.pm) and qemu-server 9.2.6 (QemuConfig.pm).
 */
import {
  listConfiguredVolumes,
  type GuestConfigSetting,
  type GuestConfigVolume,
} from '../formats/parse-guest-config.ts'
import { isPveTrue } from '../formats/parse-property-string.ts'
import type { GuestCreateOptions } from '../model/guest-create-options.ts'
import { bootDiskSlot, mountKind } from './disks.ts'
import { isProxmoxKeyOfKind } from './keys.ts'
import { formatFlag } from './properties.ts'

type Config = readonly GuestConfigSetting[]
type Volume = GuestConfigVolume & { readonly key: string }

/** A mount or disk that no backup of its guest has. */
export interface ExcludedData {
  /** Its mount point in a container, or else its key in the configuration. */
  readonly place: string
  /** For example "the bind mount at /media (/tank/media)". */
  readonly label: string
}

function excludeDisk(place: string): ExcludedData {
  return { place, label: place.startsWith('/') ? `the disk at ${place}` : `the disk ${place}` }
}

function exclude(what: string, place: string, source: string): ExcludedData {
  return { place, label: `${what} ${place} (${source})` }
}

/** The guest may have more on its node, if something was added by hand. */
export function listExcludedLabData(create: GuestCreateOptions = {}): readonly ExcludedData[] {
  const { diskOptions, disks, mounts, bindMounts = {}, nodeDisks = {} } = create
  const excluded: ExcludedData[] = []

  if (formatFlag(diskOptions?.['backup'] ?? true) === '0') excluded.push(excludeDisk(bootDiskSlot(create)))
  for (const [place, { backup }] of Object.entries({ ...disks, ...mounts }))
    if (backup === false) excluded.push(excludeDisk(place))
  for (const [place, { source }] of Object.entries(bindMounts))
    excluded.push(exclude('the bind mount at', place, source))
  for (const [place, { device, backup }] of Object.entries(nodeDisks))
    if (backup !== true) excluded.push(exclude('the physical disk', place, device))
  return excluded
}

/** `config` has the settings that apply now, because a backup ignores pending changes. */
export function listExcludedData(config: Config): readonly ExcludedData[] {
  const volumes = listConfiguredVolumes(config).flatMap((volume) => classifyVolume(volume, config) ?? [])
  return [...volumes, ...config.flatMap((setting) => classifySharedFolder(setting) ?? [])]
}

/** Null if backups have the volume, or if it holds no data of the guest. */
function classifyVolume(volume: Volume, config: Config): ExcludedData | null {
  const { key, source, storage, properties } = volume
  const place = properties.get('mp') ?? key

  if (key.startsWith('unused')) return exclude('the detached disk', key, source)
  if (isBindMount(volume)) return exclude('the bind mount at', place, source)
  // Only OVMF uses an EFI disk, and then backups have it.
  if (properties.get('media') === 'cdrom' || key.startsWith('efidisk') || isInBackup(volume, config)) return null
  return storage === undefined ? exclude('the physical disk', key, source) : excludeDisk(place)
}

/** A folder of the node that reaches the guest without being one of its volumes. Devices and sockets hold no data. */
function classifySharedFolder({ key, value }: GuestConfigSetting): ExcludedData | null {
  if (/^virtiofs\d+$/.test(key)) return { place: key, label: `the shared folder ${key}` }
  if (key !== 'lxc.mount.entry') return null

  const [source = '', target = ''] = value.split(/\s+/)
  if (!source.startsWith('/') || /^\/(?:dev|proc|run|sys)(?:\/|$)/.test(source)) return null
  return exclude('the bind mount at', target.replace(/^\/?/, '/'), source)
}

/** A folder or a device of the node that a container mounts. */
export function isBindMount({ key, storage }: Volume): boolean {
  return isProxmoxKeyOfKind(mountKind, key) && storage === undefined
}

/** For a disk that is attached, and is not a bind mount. */
export function isInBackup({ key, properties }: Volume, config: Config): boolean {
  if (key === 'rootfs') return true
  if (key.startsWith('efidisk')) return config.some((each) => each.key === 'bios' && each.value === 'ovmf')
  return isPveTrue(properties.get('backup') ?? (isProxmoxKeyOfKind(mountKind, key) ? '0' : '1'))
}

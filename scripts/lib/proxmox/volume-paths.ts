/** Finds the guest's volume that a path on a node lies in. The paths are those of pve-storage 9.1.7's plugins. Pure. */
import { normalizePath } from '../../../renderers/shared/formats/normalize-path.ts'
import type { PveSection } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import type { StorageConfig } from './storages.ts'

/** Returns the volume ID for the path of a volume, of one of its partitions, or of anything below it. */
export function findVolumeAtPath(storages: StorageConfig, path: string): string | undefined {
  if (!path.startsWith('/')) return undefined

  const normalized = normalizePath(path)
  for (const storage of storages.values()) {
    const name = findVolumeName(storage, normalized)
    if (name !== undefined) return `${storage.id}:${name}`
  }
  return undefined
}

/** ZFS names its volumes' devices after their datasets, so any dataset can be written as such a path. */
export function formatDatasetPath(dataset: string): string {
  return `/dev/zvol/${dataset}`
}

function findVolumeName({ id, type, get, value }: PveSection, path: string): string | undefined {
  switch (type) {
    case 'zfspool':
      return (
        findNameBelow(get('mountpoint') ?? `/${value('pool')}`, path) ??
        findNameBelow(formatDatasetPath(value('pool')), path)
      )
    case 'lvm':
    case 'lvmthin':
      return findNameBelow(`/dev/${value('vgname')}`, resolveDeviceMapperName(path))
    case 'rbd': {
      const pool = [get('pool') ?? 'rbd', get('namespace') ?? []].flat().join('/')
      return findNameBelow(`/dev/rbd/${pool}`, path.replace(/^\/dev\/rbd-pve\/[^/]+/, '/dev/rbd'))
    }
    default: {
      const images = /(?:^|,)images=([^,]+)/.exec(value('content-dirs'))?.[1] ?? 'images'
      const name = /^\d+\/[^/]+/.exec(stripFolder(`${get('path') ?? `/mnt/pve/${id}`}/${images}`, path))?.[0]
      // BTRFS keeps a volume in a folder without the format's extension.
      return type === 'btrfs' && name !== undefined ? `${name}${name.includes('/subvol-') ? '.subvol' : '.raw'}` : name
    }
  }
}

/** For storages that keep all volumes side by side. */
function findNameBelow(folder: string, path: string): string | undefined {
  const name = /^(?:vm|subvol|base|basevol)-\d+-[^/@]+/.exec(stripFolder(folder, path))?.[0]
  return name?.replace(/-part\d+$/, '')
}

/** Empty if the path is not below the folder. */
function stripFolder(folder: string, path: string): string {
  const prefix = `${normalizePath(folder).replace(/\/$/, '')}/`
  return path.startsWith(prefix) ? path.slice(prefix.length) : ''
}

/** The device mapper joins the group and the volume with a hyphen, and doubles the hyphens in both. */
function resolveDeviceMapperName(path: string): string {
  const name = stripFolder('/dev/mapper', path.replace('/disk/by-id/dm-name-', '/mapper/'))
  const [, group, volume] = /^((?:[^-]|--)+)-([^-].*)$/.exec(name) ?? []
  return group === undefined ? path : `/dev/${group}/${volume}`.replaceAll('--', '-')
}

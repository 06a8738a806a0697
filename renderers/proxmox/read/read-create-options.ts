/**
 * Derives the `create` settings of an existing container. VMs are not supported, because their original image is
 * unknown.
 */
import type { GuestCreateOptions } from '../../renderer.ts'

const supportedFeatures: readonly string[] = ['fuse', 'keyctl', 'nesting']

/**
 * `values` is the container's configuration by key. Returns the reason as a string if the lab cannot describe one of
 * the disks. Unsupported features are omitted.
 */
export function importContainerCreateOptions(values: ReadonlyMap<string, string>): GuestCreateOptions | string {
  const rootfs = parsePvePropertyString(values.get('rootfs') ?? '')
  const diskGiB = parseSizeGiB(rootfs.get('size'))
  const [volume = ''] = rootfs.keys()
  const storage = /^([A-Za-z][A-Za-z0-9._-]*):/.exec(volume)?.[1]
  const enabledFeatures = [...parsePvePropertyString(values.get('features') ?? '')]
    .filter(([name, value]) => value === '1' && supportedFeatures.includes(name))
    .map(([name]) => name)
  const mounts = [...values].flatMap(([key, value]) => (/^mp\d+$/.test(key) ? [parsePvePropertyString(value)] : []))
  const mountPoints = mounts.map((mount) => [mount.get('mp') ?? '', mount, parseSizeGiB(mount.get('size'))] as const)
  if (storage === undefined) return 'its root disk is not on a storage'
  if (diskGiB === null) return 'the size of its root disk is not a whole number of GiB'
  for (const [folder, mount, size] of mountPoints) {
    if ([...mount.keys()][0]?.startsWith('/') === true) return `${folder} is a bind mount or a device`
    if (size === null) return `the size of ${folder} is not a whole number of GiB`
    if (!/^(\/[A-Za-z0-9][A-Za-z0-9._-]*)+$/.test(folder))
      return `quorate does not support the mount point path "${folder}"`
  }
  const number = (key: string) => (/^\d+$/.test(values.get(key) ?? '') ? Number(values.get(key)) : undefined)
  const [cores, swapMiB] = [number('cores'), number('swap')]
  const order = /(?:^|order=)(\d+)(?:,|$)/.exec(values.get('startup') ?? '')?.[1]
  return {
    storage,
    diskGiB,
    ...(cores === undefined ? {} : { cores }),
    ...(swapMiB === undefined || swapMiB === 0 ? {} : { swapMiB }),
    ...(enabledFeatures.length === 0 ? {} : { features: enabledFeatures.toSorted() }),
    ...(mountPoints.length === 0
      ? {}
      : {
          mounts: Object.fromEntries(
            mountPoints.map(([folder, mount, size]) => [
              folder,
              { diskGiB: size ?? 0, backup: mount.get('backup') === '1' },
            ]),
          ),
        }),
    ...(number('onboot') === undefined ? {} : { boot: number('onboot') === 1 }),
    ...(order === undefined ? {} : { order: Number(order) }),
  }
}

/** Parses a size such as "8G" or "1T". Returns null for any other format. */
function parseSizeGiB(size: string | undefined): number | null {
  const [, amount, unit] = /^(\d+)([GT])$/.exec(size ?? '') ?? []
  return amount === undefined ? null : Number(amount) * (unit === 'T' ? 1024 : 1)
}

/** Parses a Proxmox VE property string such as "name=eth0,bridge=vmbr1,ip=10.0.1.53/24". */
export function parsePvePropertyString(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split(',').map((part) => {
      const [key = '', ...value] = part.split('=')
      return [key, value.join('=')] as const
    }),
  )
}

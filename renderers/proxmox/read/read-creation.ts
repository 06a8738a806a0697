/** A container as it is → what the lab says of how such a one is made. Of a VM nobody knows any more from which image it was. */
import type { Creation } from '../../renderer.ts'

const features: readonly string[] = ['fuse', 'keyctl', 'nesting']

/** `values`: of its definition, by key. Returns the reason if the lab cannot describe one of its disks. Features that it cannot describe are left unnamed. */
export function creationOf(values: ReadonlyMap<string, string>): Creation | string {
  const rootfs = partsOf(values.get('rootfs') ?? '')
  const diskGiB = gibibytes(rootfs.get('size'))
  const [volume = ''] = rootfs.keys()
  const storage = /^([A-Za-z][A-Za-z0-9._-]*):/.exec(volume)?.[1]
  const own = [...partsOf(values.get('features') ?? '')]
    .filter(([name, value]) => value === '1' && features.includes(name))
    .map(([name]) => name)
  const mounts = [...values].flatMap(([key, value]) => (/^mp\d+$/.test(key) ? [partsOf(value)] : []))
  const more = mounts.map((mount) => [mount.get('mp') ?? '', mount, gibibytes(mount.get('size'))] as const)
  if (storage === undefined) return 'its root disk is not on a storage'
  if (diskGiB === null) return 'the size of its root disk is not a whole number of GiB'
  for (const [folder, mount, size] of more) {
    if ([...mount.keys()][0]?.startsWith('/') === true) return `${folder} is a bind mount or a device`
    if (size === null) return `the size of ${folder} is not a whole number of GiB`
    if (!/^(\/[A-Za-z0-9][A-Za-z0-9._-]*)+$/.test(folder)) return `a lab cannot name the mount point "${folder}"`
  }
  const number = (key: string) => (/^\d+$/.test(values.get(key) ?? '') ? Number(values.get(key)) : undefined)
  const [cores, swapMiB] = [number('cores'), number('swap')]
  const order = /(?:^|order=)(\d+)(?:,|$)/.exec(values.get('startup') ?? '')?.[1]
  return {
    storage,
    diskGiB,
    ...(cores === undefined ? {} : { cores }),
    ...(swapMiB === undefined || swapMiB === 0 ? {} : { swapMiB }),
    ...(own.length === 0 ? {} : { features: own.toSorted() }),
    ...(more.length === 0
      ? {}
      : {
          mounts: Object.fromEntries(
            more.map(([folder, mount, size]) => [folder, { diskGiB: size ?? 0, backup: mount.get('backup') === '1' }]),
          ),
        }),
    ...(number('onboot') === undefined ? {} : { boot: number('onboot') === 1 }),
    ...(order === undefined ? {} : { order: Number(order) }),
  }
}

/** "8G", "1T"; null for another size. */
function gibibytes(size: string | undefined): number | null {
  const [, amount, unit] = /^(\d+)([GT])$/.exec(size ?? '') ?? []
  return amount === undefined ? null : Number(amount) * (unit === 'T' ? 1024 : 1)
}

/** "name=eth0,bridge=vmbr1,ip=10.0.1.53/24" */
export function partsOf(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split(',').map((part) => {
      const [key = '', ...value] = part.split('=')
      return [key, value.join('=')] as const
    }),
  )
}

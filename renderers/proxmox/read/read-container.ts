/** Derives the `create` keys that only containers have. */
import type { GuestCreateOptions } from '../../renderer.ts'
import type { BindMount, ContainerDevice, VmDisk } from '../../shared/model/guest-create-options.ts'
import {
  describeUnsupportedVolume,
  omitEmptyValues,
  readGuestVolume,
  parseWholeNumber,
  trueIfSet,
  type GuestConfigReader,
} from './guest-config-reader.ts'
import { parsePvePropertyString, isPveTrue } from '../../shared/formats/parse-property-string.ts'
import { importSubOptions } from './read-sub-options.ts'

const supportedFeatures: readonly string[] = ['force_rw_sys', 'fuse', 'keyctl', 'mknod', 'nesting']

export function importContainerKeys(config: GuestConfigReader): GuestCreateOptions {
  const rootValue = config.take('rootfs') ?? ''
  const rootfs = readGuestVolume(config, rootValue)
  const isRootSupported = rootfs.diskGiB !== undefined
  if (!isRootSupported) config.markUnmanaged(describeUnsupportedVolume('rootfs', rootfs))
  const swapMiB = parseWholeNumber(config.take('swap'))
  const features = [...parsePvePropertyString(config.take('features') ?? '')]
    .filter(([name, value]) => name === 'mount' || (isPveTrue(value) && supportedFeatures.includes(name)))
    .map(([name, value]) => (name === 'mount' ? `mount=${value}` : name))
  // Proxmox VE detects both from the template.
  const [ostype] = [config.take('ostype'), config.take('arch')]
  const keys = omitEmptyValues({
    // If the container were lost, the default template or disk size would create a different one.
    existing: ostype === 'debian' && isRootSupported ? undefined : (true as const),
    storage: rootfs.storage,
    diskGiB: rootfs.diskGiB,
    diskOptions: importSubOptions(config, 'rootfs', 'rootfs', rootValue),
    swapMiB,
    privileged: isPveTrue(config.take('unprivileged')) ? undefined : true,
    features: features.toSorted(),
    ...importMountPoints(config, rootfs.storage),
    devices: importDevices(config),
  })
  // Without the key, a new container would get "nesting".
  return { ...keys, features: keys.features ?? [] }
}

function importMountPoints(
  config: GuestConfigReader,
  rootStorage: string | undefined,
): Pick<GuestCreateOptions, 'mounts' | 'bindMounts'> {
  const mounts: Record<string, VmDisk> = {}
  const bindMounts: Record<string, BindMount> = {}
  for (const [key, value] of config.takeAll(/^mp\d+$/)) {
    const volume = readGuestVolume(config, value)
    const { source, storage, diskGiB, properties } = volume
    const folder = properties.get('mp') ?? ''
    if (!folder.startsWith('/')) config.markUnmanaged(`${key} (its mount point is not an absolute path)`)
    else if (source.startsWith('/dev/')) config.markUnmanaged(`${key} (a block device of the node)`)
    else if (source.startsWith('/')) {
      const flags = { readOnly: trueIfSet(properties.get('ro')), shared: trueIfSet(properties.get('shared')) }
      bindMounts[folder] = {
        source,
        ...omitEmptyValues({ ...flags, options: importSubOptions(config, 'bindMounts', key, value) }),
      }
    } else if (diskGiB === undefined) config.markUnmanaged(describeUnsupportedVolume(key, volume))
    else
      mounts[folder] = {
        diskGiB,
        backup: isPveTrue(properties.get('backup')),
        ...omitEmptyValues({
          storage: storage === rootStorage ? undefined : storage,
          options: importSubOptions(config, 'mounts', key, value),
        }),
      }
  }
  return { mounts, bindMounts }
}

function importDevices(config: GuestConfigReader): Readonly<Record<string, ContainerDevice>> {
  const devices = config.takeAll(/^dev\d+$/).map(([, value]) => {
    const properties = parsePvePropertyString(value, 'path')
    const access = omitEmptyValues({
      uid: parseWholeNumber(properties.get('uid')),
      gid: parseWholeNumber(properties.get('gid')),
      mode: properties.get('mode'),
      readOnly: trueIfSet(properties.get('deny-write')),
    })
    return [properties.get('path') ?? '', access] as const
  })
  return Object.fromEntries(devices)
}

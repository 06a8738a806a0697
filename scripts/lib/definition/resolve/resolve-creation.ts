/** Converts between the `create` section of a guest's file and its resolved form. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { normalizePath, normalizePathKey } from '../../../../renderers/shared/formats/normalize-path.ts'
import { keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import type { FileDownload, UsbDevice, VmDisk } from '../../../../renderers/shared/model/guest-create-options.ts'
import type { GuestCreateOptions, Json } from '../../../../renderers/shared/model/lab.ts'
import { showValue as quote } from '../../../../renderers/shared/display-value.ts'
import { valueAtPath } from '../value-at-path.ts'
import { unique, omitUndefined, sortedEntries, mapValues } from '../../../../renderers/shared/collections.ts'
import { parseMebibytes, formatMebibytes } from './mebibytes.ts'

type RawDisks = Readonly<Record<string, Omit<VmDisk, 'diskGiB'> & { readonly disk: string }>>
type ResolvedDisks = Readonly<Record<string, VmDisk>>
type ConvertedKey = 'diskGiB' | 'swapMiB' | 'mounts' | 'disks' | 'image' | 'imageDownload' | 'iso' | 'isoDownload'

/** The `create` section after schema validation. */
export interface RawGuestCreateSection extends Omit<GuestCreateOptions, ConvertedKey> {
  readonly disk?: string
  readonly swap?: string
  readonly mounts?: RawDisks
  readonly disks?: RawDisks
  readonly image?: string | FileDownload
  readonly iso?: string | FileDownload
}

export function resolveGuestCreateOptions(raw: RawGuestCreateSection): GuestCreateOptions {
  const { disk, swap, features, mounts, disks, image, iso, usb, ...plain } = raw
  return {
    ...plain,
    ...(raw.bindMounts && {
      bindMounts: resolvePaths(raw.bindMounts, (mount) => ({ ...mount, source: normalizePath(mount.source) })),
    }),
    ...(raw.devices && { devices: resolvePaths(raw.devices, (device) => device) }),
    ...omitUndefined({
      diskGiB: disk === undefined ? undefined : parseMebibytes(disk) / 1024,
      swapMiB: swap === undefined ? undefined : parseMebibytes(swap),
      features: features && unique(features.map((feature) => feature.replace(/=1$/, ''))).toSorted(),
      usb: usb?.map(normalizeUsbId),
      mounts: mounts && resolveDisks(mounts),
      disks: disks && resolveDisks(disks),
    }),
    ...(image !== undefined && (typeof image === 'string' ? { image } : { imageDownload: image })),
    ...(iso !== undefined && (typeof iso === 'string' ? { iso } : { isoDownload: iso })),
  }
}

/** Proxmox VE also takes capitals and "0x". The views of guests have the spelling of lsusb. */
function normalizeUsbId(device: UsbDevice): UsbDevice {
  return device.id === undefined ? device : { ...device, id: device.id.toLowerCase().replaceAll('0x', '') }
}

function resolveDisks(disks: RawDisks): ResolvedDisks {
  const resolved = resolvePaths(disks, ({ disk, ...rest }) => ({ diskGiB: parseMebibytes(disk) / 1024, ...rest }))
  return Object.fromEntries(sortedEntries(resolved))
}

function resolvePaths<T, R>(items: Readonly<Record<string, T>>, resolve: (item: T) => R): Readonly<Record<string, R>> {
  return Object.fromEntries(Object.entries(items).map(([key, item]) => [normalizePathKey(key), resolve(item)]))
}

/** The resolution would keep only one of two spellings of a path. `guest` need not be valid. */
export function findRepeatedPaths(file: string, guest: unknown): readonly Finding[] {
  return ['mounts', 'bindMounts', 'devices'].flatMap((map) => {
    const keys = Object.keys(valueAtPath(guest, ['create', map]) ?? {}).filter((key) => key.startsWith('/'))
    return keys.flatMap((key) => {
      const first = keys.find((each) => normalizePath(each) === normalizePath(key))
      if (first === key) return []
      const message = `${quote(key)} and ${quote(first)} are the same path`
      return [keyErrorFinding('duplicate-entry', { file, path: ['create', map, key] }, message, 'remove one of them')]
    })
  })
}

/** The inverse of `resolveGuestCreateOptions`. */
export function serializeGuestCreateOptions(options: GuestCreateOptions): Json {
  const { diskGiB, swapMiB, mounts = {}, disks = {}, imageDownload, isoDownload, ...plain } = options
  const raw: RawGuestCreateSection = {
    ...plain,
    ...omitUndefined({ image: imageDownload, iso: isoDownload }),
    ...(diskGiB !== undefined && { disk: formatMebibytes(diskGiB * 1024) }),
    ...(swapMiB !== undefined && { swap: formatMebibytes(swapMiB) }),
    ...(Object.keys(mounts).length > 0 && { mounts: serializeDisks(mounts) }),
    ...(Object.keys(disks).length > 0 && { disks: serializeDisks(disks) }),
  }
  return raw as Json
}

function serializeDisks(disks: ResolvedDisks): RawDisks {
  return mapValues(disks, ({ diskGiB, ...rest }) => ({ disk: formatMebibytes(diskGiB * 1024), ...rest }))
}

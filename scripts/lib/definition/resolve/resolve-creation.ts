/** Converts between the `create` section of a guest's file and its resolved form. */
import type { FileDownload, UsbDevice, VmDisk } from '../../../../renderers/shared/model/guest-create-options.ts'
import type { GuestCreateOptions, Json } from '../../../../renderers/shared/model/lab.ts'
import { sortEntriesByKey } from '../definition-file.ts'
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
    ...(disk === undefined ? {} : { diskGiB: parseGibibytes(disk) }),
    ...(swap === undefined ? {} : { swapMiB: parseMebibytes(swap) }),
    ...(features && { features: [...new Set(features.map((feature) => feature.replace(/=1$/, '')))].toSorted() }),
    ...(usb && { usb: usb.map(normalizeUsbId) }),
    ...(mounts === undefined ? {} : { mounts: resolveDisks(mounts) }),
    ...(disks === undefined ? {} : { disks: resolveDisks(disks) }),
    ...(typeof image === 'string' ? { image } : {}),
    ...(typeof image === 'object' ? { imageDownload: image } : {}),
    ...(typeof iso === 'string' ? { iso } : {}),
    ...(typeof iso === 'object' ? { isoDownload: iso } : {}),
  }
}

/** Proxmox VE also takes capitals and "0x". The views of guests have the spelling of lsusb. */
function normalizeUsbId(device: UsbDevice): UsbDevice {
  return device.id === undefined ? device : { ...device, id: device.id.toLowerCase().replaceAll('0x', '') }
}

function resolveDisks(disks: RawDisks): ResolvedDisks {
  const entries = sortEntriesByKey(Object.entries(disks))
  return Object.fromEntries(
    entries.map(([key, { disk, ...rest }]) => [key, { diskGiB: parseGibibytes(disk), ...rest }]),
  )
}

function parseGibibytes(text: string): number {
  return parseMebibytes(text) / 1024
}

/** The inverse of `resolveGuestCreateOptions`. */
export function serializeGuestCreateOptions(options: GuestCreateOptions): Json {
  const { diskGiB, swapMiB, mounts = {}, disks = {}, imageDownload, isoDownload, ...plain } = options
  const raw: RawGuestCreateSection = {
    ...plain,
    ...(imageDownload === undefined ? {} : { image: imageDownload }),
    ...(isoDownload === undefined ? {} : { iso: isoDownload }),
    ...(diskGiB === undefined ? {} : { disk: formatMebibytes(diskGiB * 1024) }),
    ...(swapMiB === undefined ? {} : { swap: formatMebibytes(swapMiB) }),
    ...(Object.keys(mounts).length === 0 ? {} : { mounts: serializeDisks(mounts) }),
    ...(Object.keys(disks).length === 0 ? {} : { disks: serializeDisks(disks) }),
  }
  return raw as Json
}

function serializeDisks(disks: ResolvedDisks): RawDisks {
  const entries = Object.entries(disks)
  return Object.fromEntries(
    entries.map(([key, { diskGiB, ...rest }]) => [key, { disk: formatMebibytes(diskGiB * 1024), ...rest }]),
  )
}

/** Formats a guest's hardware and `create.options` as the "key: value" lines that guest-hardware.sh explains. */
import type { GuestCreateOptions } from '../../renderer.ts'
import type { PciDevice, UsbDevice } from '../../shared/model/guest-create-options.ts'
import { formatOptionValue } from './pass-through-options.ts'
import { parseSubOptionKey } from '../../shared/formats/guest-sub-options.ts'

export type GuestConfigEntry = readonly [key: string, value: string]

/** The keys that are removed from the guest when they are removed from the lab. None of them holds data. */
export const deviceKeyPrefixes = ['bind/', 'device/', 'pci/', 'usb/'] as const

/** Like devices, but listed apart, so that guests without them keep their manifest. */
export const attachedDrivePrefixes = ['cdrom/', 'nodedisk/'] as const

export function isDeviceKey(key: string): boolean {
  return [...deviceKeyPrefixes, ...attachedDrivePrefixes].some((prefix) => key.startsWith(prefix))
}

/** Omits the firmware and `privileged`, which are only set at creation. */
export function formatHardwareLines(create: GuestCreateOptions): readonly string[] {
  const { cpu, machine } = create
  const entries: readonly GuestConfigEntry[] = [
    ...(cpu === undefined ? [] : [['cpu', cpu] as const]),
    ...(machine === undefined ? [] : [[/-\d+\.\d/.test(machine) ? 'machine' : 'machine/unpinned', machine] as const]),
    ...listDiskEntries(create),
    ...listDeviceEntries(create),
    ...listOptionEntries(create),
  ]
  return entries.map((entry) => entry.join(': '))
}

export function listOptionEntries({ options = {} }: GuestCreateOptions): readonly GuestConfigEntry[] {
  return Object.entries(options).map(([key, value]) => [key, formatOptionValue(key, value)])
}

/** A VM's additional disks and its TPM state. */
function listDiskEntries({ disks = {}, tpm }: GuestCreateOptions): readonly GuestConfigEntry[] {
  return [
    ...Object.entries(disks).flatMap(([slot, { diskGiB, storage, backup }]): readonly GuestConfigEntry[] => [
      [`drive/${slot}`, `${formatDiskSize(diskGiB)}${backup === false ? ',backup=0' : ''}`],
      ...(storage === undefined ? [] : [[`storage/${slot}`, storage] as const]),
    ]),
    ...(tpm === true ? [['drive/tpmstate0', 'v2.0'] as const] : []),
  ]
}

export function listDeviceEntries(create: GuestCreateOptions): readonly GuestConfigEntry[] {
  const { bindMounts = {}, devices = {}, pci = [], usb = [], cdroms = {}, nodeDisks = {} } = create
  return [
    ...Object.entries(bindMounts).map(([folder, { source, readOnly, shared }]): GuestConfigEntry => {
      return [`bind${escapePath(folder)}`, joinProperties(source, readOnly && 'ro=1', shared && 'shared=1')]
    }),
    ...Object.entries(devices).map(([path, { readOnly, gid = 0, mode = '0660', uid = 0 }]): GuestConfigEntry => {
      const access = [gid !== 0 && `gid=${gid}`, mode !== '0660' && `mode=${mode}`, uid !== 0 && `uid=${uid}`]
      return [`device${escapePath(path)}`, joinProperties(path, readOnly && 'deny-write=1', ...access)]
    }),
    ...pci.map(formatPciEntry),
    ...usb.map(formatUsbEntry),
    ...Object.entries(cdroms).map(([slot, volume]) => [`cdrom/${slot}`, volume] as const),
    ...Object.entries(nodeDisks).map(([slot, { device }]) => [`nodedisk/${slot}`, device] as const),
  ]
}

export function formatPciEntry(device: PciDevice): GuestConfigEntry {
  const { address = '', mapping, mdev, pcie, romBar, primaryGpu } = device
  const name = mapping === undefined ? address.replace(/^[^:]*:[^:]*$/, '0000:$&') : `mapping=${mapping}`
  const properties = [mdev !== undefined && `mdev=${mdev}`, pcie && 'pcie=1', romBar === false && 'rombar=0']
  return [`pci/${name.replaceAll(':', '-')}`, joinProperties(name, ...properties, primaryGpu && 'x-vga=1')]
}

export function formatUsbEntry({ id, port, mapping, usb3 }: UsbDevice): GuestConfigEntry {
  const name = mapping === undefined ? `host=${id ?? port}` : `mapping=${mapping}`
  return [`usb/${name.replace('host=', '').replaceAll(':', '-')}`, joinProperties(name, usb3 && 'usb3=1')]
}

/** Names the hardware behind a key, as in "the PCI device 0000:01:00". Other keys are returned unchanged. */
export function describeHardwareKey(key: string): string {
  const option = parseSubOptionKey(key)
  if (option !== null) return `${option.name} of ${describeHardwareKey(option.owner)}`
  if (key === 'rootfs') return 'the root disk'
  const [, kind, name = ''] = /^([a-z]+)\/(.*)/.exec(key.replaceAll('%3A', ':').replace('mapping=', '')) ?? []
  if (kind === 'bind') return `the bind mount at /${name}`
  if (kind === 'mount') return `the disk at /${name}`
  if (kind === 'card') return `the NIC on ${name}`
  if (kind === 'cdrom') return `the CD drive ${name}`
  if (kind === 'nodedisk') return `the physical disk ${name}`
  if (kind === 'device') return `the device /${name}`
  if (kind === 'pci') return `the PCI device ${key.includes('=') ? name : name.replaceAll('-', ':')}`
  if (kind === 'usb') return `the USB device ${name.replace(/^(\w{4})-(\w{4})$/, '$1:$2')}`
  if (kind === 'drive' || kind === 'disk') return name === 'tpmstate0' ? 'the TPM' : `the disk ${name}`
  return kind === 'machine' ? kind : key
}

/** Uses the largest unit that gives a whole number, as pve-common does (JSONSchema.pm format_size). */
export function formatDiskSize(gibibytes: number): string {
  return gibibytes % 1024 === 0 ? `${gibibytes / 1024}T` : `${gibibytes}G`
}

/** A key ends at the first colon. */
export function escapePath(path: string): string {
  return path.replaceAll(':', '%3A')
}

function joinProperties(...properties: readonly (string | false | undefined)[]): string {
  return properties.filter((property) => typeof property === 'string').join(',')
}

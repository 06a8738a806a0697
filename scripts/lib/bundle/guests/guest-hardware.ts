/** Derives the lines for a guest's hardware from its configuration, as the host script does (guest-hardware.sh). */
import { deriveOptionLines } from './guest-nics.ts'

/** The properties that the lab can set, with their defaults. */
const labProperties: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  mp: { ro: '0', shared: '0' },
  dev: { 'deny-write': '0', gid: '0', mode: '0660', uid: '0' },
  hostpci: { mdev: '', pcie: '0', rombar: '1', 'x-vga': '0' },
  usb: { usb3: '0' },
}

/** `comments` are the lines of the main section that start with "#". */
export function deriveHardwareLines(
  values: ReadonlyMap<string, string>,
  comments: readonly string[],
): readonly string[] {
  const lines = [...values].flatMap(([key, text]) => [
    ...deviceLines(key, text),
    ...driveLines(key, text),
    ...deriveOptionLines(findOptionOwner(key, text), key, text),
  ])
  const keys = lines.map((line) => line.slice(0, line.indexOf(':')))
  const description = comments
    .map(encodeComment)
    .join('%0A')
    .replaceAll(/^(?: |%0[9A])+|(?: |%0[9A])+$/g, '')
  return [
    ...lines.filter((_, index) => keys.indexOf(keys[index] ?? '') === index),
    ...(values.has('rootfs') ? [] : [`machine/unpinned: ${unpinnedMachine(values)}`]),
    ...(description === '' ? [] : [`description: ${description}`]),
  ]
}

/** Null for a NIC, and for hardware without sub-options. */
function findOptionOwner(key: string, text: string): string | null {
  const kind = key.replace(/\d+$/, '')
  if (kind === 'mp' && deviceName(kind, text) === '') return `mount${property(text, 'mp')}`
  if (kind === 'mp' || kind === 'hostpci') return deviceKey(kind, deviceName(kind, text), text)
  if (/^(?:scsi|virtio|sata|ide)$/.test(kind)) return `${findDriveKind(text)}/${key}`
  return key === 'rootfs' ? key : null
}

function findDriveKind(text: string): string {
  const source = mainProperty(text, 'file')
  if (property(text, 'media') === 'cdrom') return /vm-\d+-cloudinit/.test(source) ? 'drive' : 'cdrom'
  return source.startsWith('/dev/') ? 'nodedisk' : 'drive'
}

function property(text: string, name: string): string {
  const item = text.split(',').find((candidate) => candidate.startsWith(`${name}=`))
  return item?.slice(name.length + 1) ?? ''
}

/** The property that may be written without its name. */
function mainProperty(text: string, name: string): string {
  return text.split(',').find((item) => !item.includes('=')) ?? property(text, name)
}

function flag(text: string): string {
  return text.replace(/^(?:on|yes|true)$/i, '1').replace(/^(?:off|no|false)$/i, '0')
}

/** Empty for a volume or a SPICE port. */
function deviceName(kind: string, text: string): string {
  if (kind === 'mp') return mainProperty(text, 'volume').replace(/^[^/].*/, '')
  if (kind === 'dev') return mainProperty(text, 'path')
  if (property(text, 'mapping') !== '') return `mapping=${property(text, 'mapping')}`
  const host = mainProperty(text, 'host').toLowerCase()
  if (kind === 'hostpci') return host.replace(/^[^:]*:[^:]*$/, '0000:$&')
  return host === 'spice' ? '' : `host=${host.replaceAll('0x', '')}`
}

function deviceKey(kind: string, name: string, text: string): string {
  if (kind === 'dev') return `device${name.replaceAll(':', '%3A')}`
  if (kind !== 'mp') return `${kind === 'usb' ? 'usb' : 'pci'}/${name.replace(/^host=/, '').replaceAll(':', '-')}`
  return ['bind', ...property(text, 'mp').split('/').filter(Boolean)].join('/').replaceAll(':', '%3A')
}

function deviceLines(key: string, text: string): readonly string[] {
  const kind = /^(mp|dev|hostpci|usb)\d+$/.exec(key)?.[1]
  const name = kind === undefined ? '' : deviceName(kind, text)
  if (kind === undefined || name === '') return []
  const properties = Object.entries(labProperties[kind] ?? {}).flatMap(([item, fallback]) => {
    const found = flag(property(text, item))
    return found === '' || found === fallback ? [] : [`${item}=${found}`]
  })
  return [`${deviceKey(kind, name, text)}: ${[name, ...properties].join(',')}`]
}

function driveLines(key: string, text: string): readonly string[] {
  if (key === 'tpmstate0') return [`drive/${key}: ${property(text, 'version') || 'v1.2'}`]
  if (!/^(?:scsi|virtio|sata|ide)\d+$/.test(key)) return []
  if (findDriveKind(text) !== 'drive')
    return [`${findDriveKind(text)}/${key}: ${mainProperty(text, 'file')}`, `drive/${key}: other`]
  const storage = /^([^/:]+):/.exec(mainProperty(text, 'file'))?.[1]
  const size = property(text, 'size')
  if (storage === undefined || size === '' || property(text, 'media') === 'cdrom') return [`drive/${key}: other`]
  return [
    `drive/${key}: ${size}${flag(property(text, 'backup')) === '0' ? ',backup=0' : ''}`,
    `storage/${key}: ${storage}`,
    ...(key === 'scsi0' ? [] : [`disk/${key}: ${size}`]),
  ]
}

function unpinnedMachine(values: ReadonlyMap<string, string>): string {
  const machine = values.get('machine') ?? 'pc'
  if (values.get('ostype')?.startsWith('w') !== true) return machine
  return machine.replace(/pc-q35-[^,]*/, 'q35').replace(/pc-(?:i440fx-)?\d[^,]*/, 'pc')
}

function encodeComment(line: string): string {
  return line
    .slice(1)
    .trimEnd()
    .replaceAll(/[^ -9;-~]/gu, encodeURIComponent)
}

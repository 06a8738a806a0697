/** The kinds of guest keys that give a guest something of its node. host-script/guest-hardware.sh has their lines too. */
import { normalizePath } from '../formats/normalize-path.ts'
import { parseGuestVolume } from '../formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../formats/parse-property-string.ts'
import type { PciDevice, UsbDevice, NodeDisk } from '../model/guest-create-options.ts'
import { mapValues } from '../collections.ts'
import { omitEmptyValues, trueIfSet, type GuestConfigReader } from './config-reader.ts'
import {
  classifyDrive,
  driveKeys,
  driveRestart,
  isImportedBindMount,
  isImportedCdDrive,
  isImportedNodeDisk,
  takeDrives,
} from './disks.ts'
import { canHotplug, escapePath, formatItems, type GuestItem, type GuestKeyKind, type GuestLine } from './kind.ts'
import { formatFlag, formatProperties, readProperties, viewProperties } from './properties.ts'
import { backupOptionRefusal, readSubOptions, viewSubOptions } from './sub-options.ts'

/** A container gets a bind mount or device at once, but loses or changes it only at its next start. */
const containerDeviceRestart = { when: 'always', isLive: (old: string | undefined) => old === undefined } as const

const bindProperties = { ro: { labKey: 'readOnly', default: false }, shared: { labKey: 'shared', default: false } }

export const bindMountKind: GuestKeyKind = {
  labKeys: ['create.bindMounts'],
  proxmoxKeys: ['mp#'],
  lines: ['bind/PATH'],
  type: 'map',
  only: 'lxc',
  label: (folder) => `the bind mount at ${folder}`,
  restart: containerDeviceRestart,
  removalGroup: 'devices',
  properties: bindProperties,
  refusedOptions: [backupOptionRefusal],
  format: ({ bindMounts }) =>
    formatItems('bindMounts', bindMounts, (mount, folder) => {
      const { source, readOnly, shared, options } = mount
      const help = 'add  shared: true  if every node has the folder with the same content'
      const details = [`at ${folder}`, readOnly && 'read-only', shared && 'on every node', 'not backed up']
      return {
        key: `bind${escapePath(folder)}`,
        value: formatProperties(source, bindProperties, mount),
        options,
        storage: /^\/mnt\/pve\/([^/]+)/.exec(source)?.[1],
        // Proxmox VE mounts the file system on a source below /dev (LXC/Config.pm, classify_mountpoint).
        claim: { resource: source.startsWith('/dev/') ? 'device' : 'folder', id: source, isExclusive: false },
        tie: shared === true ? undefined : { what: `the bind mount of ${source}`, help },
        summary: ['Bind mount', source, ...details],
      }
    }),
  view(_slot, value) {
    const { source, properties } = parseGuestVolume(value)
    if (!source.startsWith('/')) return []
    const key = `bind${escapePath(normalizePath(properties.get('mp') ?? ''))}`
    return [[key, viewProperties(normalizePath(source), bindProperties, properties)], ...viewSubOptions(key, value)]
  },
  read(config) {
    const settings = config.takeAll(/^mp\d+$/, (_slot, value) => isImportedBindMount(value))
    const mounts = settings.map(([slot, value]) => {
      const { source, properties } = parseGuestVolume(value)
      const options = omitEmptyValues({ options: readSubOptions(config, bindMountKind, slot, value) })
      const mount = { source: normalizePath(source), ...readProperties(bindProperties, properties), ...options }
      return [slot, properties.get('mp') ?? '', mount] as const
    })
    return omitEmptyValues({ bindMounts: indexByPath(config, mounts) })
  },
}

/** Of two with one path the first counts, as in the view. */
function indexByPath<T>(
  config: GuestConfigReader,
  items: readonly (readonly [slot: string, path: string, item: T])[],
): Readonly<Record<string, T>> {
  const byPath: Record<string, T> = {}
  for (const [slot, path, item] of items) {
    if (normalizePath(path) in byPath) config.markUnmanaged(`${slot} (an earlier one has the same path)`)
    else byPath[normalizePath(path)] = item
  }
  return byPath
}

const deviceProperties = {
  uid: { labKey: 'uid', default: 0 },
  gid: { labKey: 'gid', default: 0 },
  mode: { labKey: 'mode', default: '0660' },
  'deny-write': { labKey: 'readOnly', default: false },
}

export const containerDeviceKind: GuestKeyKind = {
  labKeys: ['create.devices'],
  proxmoxKeys: ['dev#'],
  lines: ['device/PATH'],
  type: 'map',
  only: 'lxc',
  label: (path) => `the device ${path}`,
  isNamedAfterSource: true,
  restart: containerDeviceRestart,
  removalGroup: 'devices',
  properties: deviceProperties,
  format: ({ devices }) =>
    formatItems('devices', devices, (device, path) => ({
      key: `device${escapePath(path)}`,
      value: formatProperties(path, deviceProperties, device),
      claim: { resource: 'device', id: path, isExclusive: false },
      tie: isDeviceOfEveryNode(path) ? undefined : { what: `the device ${path}`, help: 'remove the device' },
      summary: ['Device node', path, device.readOnly && 'read-only'],
    })),
  view(_slot, value) {
    const properties = parsePvePropertyString(value, 'path')
    const path = normalizePath(properties.get('path') ?? '')
    return path === '/' ? [] : [[`device${escapePath(path)}`, viewProperties(path, deviceProperties, properties)]]
  },
  read(config) {
    const devices = config.takeAll(/^dev\d+$/).map(([slot, value]) => {
      const properties = parsePvePropertyString(value, 'path')
      return [slot, properties.get('path') ?? '', readProperties(deviceProperties, properties)] as const
    })
    return omitEmptyValues({ devices: indexByPath(config, devices) })
  },
}

export function isDeviceOfEveryNode(path: string): boolean {
  return path === '/dev/net/tun' || path === '/dev/fuse'
}

const pciProperties = {
  host: { labKey: 'address' },
  mapping: { labKey: 'mapping' },
  pcie: { labKey: 'pcie', default: false },
  'x-vga': { labKey: 'primaryGpu', default: false },
  rombar: { labKey: 'romBar', default: true },
  mdev: { labKey: 'mdev', default: '' },
}

export const pciKind: GuestKeyKind = {
  labKeys: ['create.pci'],
  proxmoxKeys: ['hostpci#'],
  lines: ['pci/NAME'],
  type: 'list',
  only: 'vm',
  label: (id) => `the PCI device ${id.startsWith('mapping=') ? id.replace('mapping=', '') : id.replaceAll('-', ':')}`,
  isNamedAfterSource: true,
  restart: { when: 'always' },
  removalGroup: 'devices',
  identifiers: ['address', 'mapping'],
  properties: pciProperties,
  format: ({ pci }) =>
    formatItems('pci', pci, (device) => {
      const { address, mapping, mdev, pcie, primaryGpu, options } = device
      const id = formatPciId(address, mapping)
      const isMapped = mapping !== undefined
      const details = [isMapped && 'resource mapping', mdev, pcie && 'PCI Express', primaryGpu && 'primary GPU']
      return {
        key: formatBusKey('pci', id),
        value: formatProperties(id, pciProperties, device),
        options,
        // A mapping may list several devices of a node, which only Proxmox VE knows (qemu-server 9.2.6, PCI.pm).
        claim: { resource: 'pci', id, isExclusive: mdev === undefined },
        tie: describeBusTie('PCI', address, mapping),
        summary: ['PCI device', mapping ?? address ?? '', ...details],
      }
    }),
  view(_slot, value) {
    const properties = parsePvePropertyString(value, 'host')
    const id = formatPciId(properties.get('host')?.toLowerCase(), properties.get('mapping'))
    const key = formatBusKey('pci', id)
    return id === '' ? [] : [[key, viewProperties(id, pciProperties, properties)], ...viewSubOptions(key, value)]
  },
  read(config) {
    const pci: PciDevice[] = []
    for (const [slot, value] of config.takeAll(/^hostpci\d+$/)) {
      const properties = parsePvePropertyString(value, 'host')
      const source = { address: properties.get('host'), mapping: properties.get('mapping') }
      if (source.address?.includes(';') === true) config.markUnmanaged(`${slot} (a list of PCI functions)`)
      else {
        const options = readSubOptions(config, pciKind, slot, value)
        pci.push(omitEmptyValues({ ...source, ...readProperties(pciProperties, properties), options }))
      }
    }
    return omitEmptyValues({ pci })
  },
}

function formatPciId(address: string | undefined, mapping: string | undefined): string {
  return mapping === undefined ? (address ?? '').replace(/^[^:]*:[^:]*$/, '0000:$&') : `mapping=${mapping}`
}

const usbProperties = { usb3: { labKey: 'usb3', default: false } }

export const usbKind: GuestKeyKind = {
  labKeys: ['create.usb'],
  proxmoxKeys: ['usb#'],
  lines: ['usb/NAME'],
  type: 'list',
  only: 'vm',
  label: (id) => `the USB device ${id.replace('mapping=', '').replace(/^(\w{4})-(\w{4})$/, '$1:$2')}`,
  isNamedAfterSource: true,
  restart: {
    when: (_id, guest) =>
      !canHotplug(guest, 'usb') || !/^(?:l26|win8|win1\d)$/.test(guest.lines.get('ostype') ?? 'l26'),
  },
  removalGroup: 'devices',
  identifiers: ['id', 'port', 'mapping'],
  properties: usbProperties,
  format: ({ usb }) =>
    formatItems('usb', usb, (device) => {
      const { id, port, mapping, usb3 } = device
      const source = mapping === undefined ? `host=${id ?? port}` : `mapping=${mapping}`
      const details = [mapping !== undefined && 'resource mapping', usb3 && 'USB 3']
      return {
        key: formatBusKey('usb', source),
        value: formatProperties(source, usbProperties, device),
        // A mapping has one device on each node (qemu-server 9.2.6, USB.pm).
        claim: { resource: 'usb', id: source.replace('host=', ''), isExclusive: true },
        tie: describeBusTie('USB', id ?? port, mapping),
        summary: ['USB device', mapping ?? id ?? `port ${port}`, ...details],
      }
    }),
  view(_slot, value) {
    const properties = parsePvePropertyString(value, 'host')
    const host = (properties.get('host') ?? '').toLowerCase().replaceAll('0x', '')
    const source = properties.has('mapping') ? `mapping=${properties.get('mapping')}` : `host=${host}`
    if (source === 'host=spice') return []
    return [[formatBusKey('usb', source), viewProperties(source, usbProperties, properties)]]
  },
  read(config) {
    const usb: UsbDevice[] = []
    for (const [slot, value] of config.takeAll(/^usb\d+$/)) {
      const properties = parsePvePropertyString(value, 'host')
      const host = properties.get('host')
      const source = host?.includes(':') === true ? { id: host } : { port: host }
      const mapping = properties.get('mapping')
      if (host?.toLowerCase() === 'spice') config.markUnmanaged(`${slot} (a SPICE port)`)
      else usb.push(omitEmptyValues({ ...source, mapping, ...readProperties(usbProperties, properties) }))
    }
    return omitEmptyValues({ usb })
  },
}

function formatBusKey(bus: 'pci' | 'usb', source: string): string {
  return `${bus}/${source.replace(/^host=/, '').replaceAll(':', '-')}`
}

function describeBusTie(bus: 'PCI' | 'USB', name: string | undefined, mapping: string | undefined): GuestItem['tie'] {
  if (mapping === undefined)
    return { what: `the ${bus} device ${name}`, help: 'use a resource mapping that lists such a device on each node' }
  const help = 'list the nodes of the mapping in a placement with  only: true  in services/proxmox.yaml'
  return { what: `the mapped ${bus} device ${mapping}`, help, isMapped: true }
}

export const cdromKind: GuestKeyKind = {
  labKeys: ['create.cdroms'],
  proxmoxKeys: driveKeys,
  lines: ['cdrom/NAME'],
  type: 'map',
  only: 'vm',
  label: (slot) => `the CD drive ${slot}`,
  restart: { when: driveRestart.when, isLive: (old, next) => old !== undefined && next !== undefined },
  removalGroup: 'drives',
  format: ({ cdroms }) =>
    formatItems('cdroms', cdroms, (volume, slot) => ({
      key: `cdrom/${slot}`,
      value: volume,
      storage: parseGuestVolume(volume).storage,
    })),
  view: (slot, value) => (classifyDrive(value) === 'cdrom' ? viewAttachedDrive(`cdrom/${slot}`, value) : []),
  read(config) {
    const drives = Object.fromEntries(takeDrives(config, isImportedCdDrive))
    return omitEmptyValues({ cdroms: mapValues(drives, (value) => parseGuestVolume(value).source) })
  },
}

/** Unlike Proxmox VE, the lab leaves such a disk out of backups and replication by default. */
export const nodeDiskKind: GuestKeyKind = {
  labKeys: ['create.nodeDisks'],
  proxmoxKeys: driveKeys,
  lines: ['nodedisk/NAME'],
  type: 'map',
  only: 'vm',
  label: (slot) => `the physical disk ${slot}`,
  restart: driveRestart,
  removalGroup: 'drives',
  isUnique: true,
  properties: { backup: { labKey: 'backup', default: false } },
  format: ({ nodeDisks }) =>
    formatItems('nodeDisks', nodeDisks, ({ device, backup, options }, slot) => {
      const replicate = formatFlag(options?.['replicate'] ?? 0)
      return {
        key: `nodedisk/${slot}`,
        value: device,
        options,
        // An imported disk does not spell out Proxmox VE's defaults.
        optionLines: {
          backup: backup === true ? undefined : '0',
          replicate: replicate === '1' ? undefined : replicate,
        },
        claim: { resource: 'disk', id: device, isExclusive: true },
        tie: { what: `the disk ${device}`, help: 'use a disk on a storage' },
        summary: ['Node disk', device, `as ${slot}`, backup !== true && 'not backed up'],
      }
    }),
  view: (slot, value) => (classifyDrive(value) === 'node-disk' ? viewAttachedDrive(`nodedisk/${slot}`, value) : []),
  read(config) {
    const nodeDisks: Record<string, NodeDisk> = {}
    for (const [slot, value] of takeDrives(config, isImportedNodeDisk)) {
      const { source, properties } = parseGuestVolume(value)
      const { replicate = 1, ...rest } = readSubOptions(config, nodeDiskKind, slot, value)
      const options = replicate === 0 ? rest : { ...rest, replicate }
      const backup = trueIfSet(properties.get('backup') ?? '1')
      nodeDisks[slot] = { device: source, ...omitEmptyValues({ backup, options }) }
    }
    return omitEmptyValues({ nodeDisks })
  },
}

function viewAttachedDrive(key: string, value: string): readonly GuestLine[] {
  return [[key, parseGuestVolume(value).source], ...viewSubOptions(key, value)]
}

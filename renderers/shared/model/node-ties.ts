/** Finds the devices and folders of its node that a guest uses. */
import { hostLabPath, type Host, type LabPath } from './lab.ts'

export interface GuestNodeTie {
  /** For example "the PCI device 01:00.0". */
  readonly what: string
  /** A guest with a mapped device can start on any node of the mapping, but cannot migrate while it is running. */
  readonly isMapped: boolean
  readonly at: LabPath
  /** How to let the guest start on another node. */
  readonly help: string
}

export function isDeviceOfEveryNode(path: string): boolean {
  return path === '/dev/net/tun' || path === '/dev/fuse'
}

export function listGuestNodeTies(host: Host): readonly GuestNodeTie[] {
  const { pci = [], usb = [], devices = {}, bindMounts = {}, nodeDisks = {} } = host.guest?.create ?? {}
  const at = (...path: readonly (string | number)[]) => hostLabPath(host, 'create', ...path)
  const passedThrough = (bus: 'pci' | 'usb', index: number, name?: string, mapping?: string): GuestNodeTie => ({
    what: `the ${mapping === undefined ? '' : 'mapped '}${bus.toUpperCase()} device ${mapping ?? name}`,
    isMapped: mapping !== undefined,
    at: at(bus, index),
    help:
      mapping === undefined
        ? 'use a resource mapping that lists such a device on each node'
        : 'list the nodes of the mapping in a placement with  only: true  in services/proxmox.yaml',
  })
  return [
    ...pci.map(({ address, mapping }, index) => passedThrough('pci', index, address, mapping)),
    ...usb.map(({ id, port, mapping }, index) => passedThrough('usb', index, id ?? port, mapping)),
    ...Object.entries(nodeDisks).map(([slot, { device }]) => ({
      what: `the disk ${device}`,
      isMapped: false,
      at: at('nodeDisks', slot),
      help: 'use a disk on a storage',
    })),
    ...Object.keys(devices)
      .filter((path) => !isDeviceOfEveryNode(path))
      .map((path) => ({
        what: `the device ${path}`,
        isMapped: false,
        at: at('devices', path),
        help: 'remove the device',
      })),
    ...Object.entries(bindMounts)
      .filter(([, { shared }]) => shared !== true)
      .map(([path, { source }]) => ({
        what: `the bind mount of ${source}`,
        isMapped: false,
        at: at('bindMounts', path),
        help: 'add  shared: true  if every node has the folder with the same content',
      })),
  ]
}

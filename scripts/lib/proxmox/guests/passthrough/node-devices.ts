/** Reads a node's PCI and USB devices and its disks, and finds the reasons why it cannot give them to a guest. */
import { queryOrFail, type HostCommandRunner } from '../../../hosts/command-runner.ts'
import type { GuestPassthrough } from '../../../../../renderers/renderer.ts'
import script from './list-devices.sh'

export interface NodeDevices {
  /** `group` is empty if the device is in no IOMMU group. */
  readonly pci: readonly { readonly address: string; readonly group: string; readonly isBridge: boolean }[]
  readonly usb: readonly { readonly port: string; readonly id: string }[]
  /** The NICs and disks in use. `parents` are the folders of their sysfs path, such as PCI addresses and USB ports. */
  readonly used: readonly { readonly name: string; readonly use: string; readonly parents: readonly string[] }[]
  /** The sysfs folder of each path in /dev/disk/by-id. That of a partition is inside its disk's. */
  readonly disks: ReadonlyMap<string, string>
  /** The disks and partitions that guests have, also in snapshots. */
  readonly attached: readonly { readonly vmid: number; readonly slot: string; readonly folder: string }[]
  /** This node's entries in the cluster's resource mappings. */
  readonly mappings: readonly {
    readonly bus: string
    readonly name: string
    readonly id: string | undefined
    readonly paths: readonly string[]
  }[]
}

export async function queryNodeDevices(commands: HostCommandRunner, node: string): Promise<NodeDevices> {
  const lines = (await queryOrFail(commands, node, ['sh', '-c', script.text], 'listing the devices')).split('\n')
  const records = (kind: string) =>
    lines.filter((line) => line.startsWith(`${kind}\t`)).map((line) => line.split('\t').slice(1))
  return {
    pci: records('pci').map(([address = '', group = '', type = '']) => {
      return { address, group, isBridge: type.startsWith('0x0604') }
    }),
    usb: records('usb').map(([port = '', id = '']) => ({ port, id })),
    used: records('used').map(([name = '', use = '', path = '']) => ({ name, use, parents: path.split('/') })),
    disks: new Map(records('disk').map(([path = '', folder = '']) => [path, folder])),
    attached: records('attached').map(([vmid, slot = '', folder = '']) => ({ vmid: Number(vmid), slot, folder })),
    mappings: records('mapping').flatMap(([bus = '', name = '', entry = '']) => {
      const field = (key: string) => new RegExp(`(?:^|,)${key}=([^,]*)`).exec(entry)?.[1]
      return field('node') === node ? [{ bus, name, id: field('id'), paths: field('path')?.split(';') ?? [] }] : []
    }),
  }
}

export interface PassthroughProblem {
  readonly what: string
  readonly next: string
}

type Problems = readonly PassthroughProblem[]

/** On a node that the guest would only fail over to (`isHomeNode` is false), just the mapped devices there are checked. */
export function findPassthroughProblems(
  { pci, usb }: Pick<GuestPassthrough, 'pci' | 'usb'>,
  devices: NodeDevices,
  isHomeNode: boolean,
): readonly PassthroughProblem[] {
  const resolve = (bus: string, name: string, check: (entry: NodeDevices['mappings'][number]) => Problems) => {
    const entries = devices.mappings.filter((entry) => entry.bus === bus && entry.name === name)
    if (entries.length > 0 || !isHomeNode) return entries.flatMap(check)
    const what = `the ${bus.toUpperCase()} mapping "${name}" has no device on this node`
    return [{ what, next: 'add the device under Datacenter > Resource Mappings in Proxmox VE' }]
  }
  return [
    ...pci.flatMap(({ address, mapping, mdev }) => {
      const check = (path: string) => findPciProblems(path, mdev !== undefined, devices)
      if (mapping !== undefined) return resolve('pci', mapping, ({ paths }) => paths.flatMap(check))
      return isHomeNode ? check(address ?? '') : []
    }),
    ...usb.flatMap(({ id, port, mapping }) => {
      if (mapping !== undefined)
        return resolve('usb', mapping, (entry) => findUsbProblems(entry.paths[0], entry.id, devices))
      return isHomeNode ? findUsbProblems(port, id, devices) : []
    }),
  ]
}

/**
 * An address without a function selects all functions. The node keeps a mediated device, and the bridges in an IOMMU
 * group.
 */
function findPciProblems(name: string, isMediated: boolean, { pci, used }: NodeDevices): Problems {
  const address = name.split(':').length === 2 ? `0000:${name}` : name
  const selected = pci.filter((device) => device.address === address || device.address.startsWith(`${address}.`))
  if (selected.length === 0)
    return [{ what: `there is no PCI device ${name}`, next: 'use an address that "lspci -D" lists on the node' }]
  if (selected.some(({ group }) => group === '')) {
    const remedy = 'enable VT-d or AMD-Vi in the firmware, add intel_iommu=on for a kernel before 6.8, and reboot'
    return [{ what: `the IOMMU is off, so the PCI device ${name} cannot be passed through`, next: remedy }]
  }
  if (isMediated) return []
  const problems: PassthroughProblem[] = []
  const next = 'choose another device, move the card to a slot with its own IOMMU group, or stop using it on the node'
  for (const device of pci) {
    const isInGroup = !device.isBridge && selected.some(({ group }) => group === device.group)
    if (!selected.includes(device) && !isInGroup) continue
    for (const { name: lost, use } of used.filter(({ parents }) => parents.includes(device.address))) {
      const what = `the PCI device ${name} is in IOMMU group ${device.group}, so the node would lose ${lost} (${device.address}), which is ${use}`
      problems.push({ what, next })
    }
  }
  return problems
}

/** A USB device need not be plugged in. An ID selects any device that has it. */
function findUsbProblems(port: string | undefined, id: string | undefined, { usb, used }: NodeDevices): Problems {
  const selected = usb.filter((device) => (port === undefined ? device.id === id : device.port === port))
  return used
    .filter(({ parents }) => selected.some((device) => parents.includes(device.port)))
    .map(({ name, use }) => ({
      what: `with the USB device ${port ?? id}, the node would lose ${name}, which is ${use}`,
      next: 'select another device by its port, or stop using this one on the node',
    }))
}

/** `neighbours` are the lab's guests on the node, including this one. They may name one disk by different IDs. */
export function findNodeDiskProblems(
  { vmid, disks: wanted = {} }: GuestPassthrough,
  neighbours: readonly GuestPassthrough[],
  { disks, used, attached }: NodeDevices,
): readonly PassthroughProblem[] {
  const users = [...attached]
  for (const guest of neighbours)
    for (const [slot, path] of Object.entries(guest.disks ?? {}))
      users.push({ vmid: guest.vmid, slot, folder: disks.get(path) ?? path })
  return Object.entries(wanted).flatMap(([slot, path]) => {
    const folder = disks.get(path)
    if (folder === undefined || /\/(?:dm-|zd|rbd)\d/.test(folder)) {
      const next = 'connect the disk, or use a name that "ls -l /dev/disk/by-id" lists on the node'
      return [{ what: `there is no physical disk ${path}`, next }]
    }
    const overlaps = (other: string) => `${other}/`.startsWith(`${folder}/`) || folder.startsWith(`${other}/`)
    const isOwn = (each: (typeof users)[number]) => each.vmid === vmid && each.slot === slot
    const otherUser = users.find((each) => overlaps(each.folder) && !isOwn(each))
    if (otherUser !== undefined) {
      const next = 'choose another disk, or detach it there in an earlier commit'
      return [{ what: `guest ${otherUser.vmid} has ${path} in ${otherUser.slot}`, next }]
    }
    // The node also sees the volume groups and arrays that the VM has created on its disk.
    if (attached.some((each) => isOwn(each) && each.folder === folder)) return []
    return used
      .filter(({ parents }) => overlaps(parents.join('/')))
      .map(({ name, use }) => ({
        what: `the node uses ${path}, because ${name} is ${use}`,
        next: "choose another disk; if the data is the VM's own, stop using it on the node, and hide a volume group with global_filter in /etc/lvm/lvm.conf",
      }))
  })
}

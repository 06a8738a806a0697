/** Reads a node's PCI and USB devices, and what the node uses. */
import { queryOrFail, type HostCommandRunner } from '../../../hosts/command-runner.ts'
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
    pci: records('pci').map(([address = '', group = '', type = '']) => ({
      address,
      group,
      isBridge: type.startsWith('0x0604'),
    })),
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

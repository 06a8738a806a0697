/** Lists the options that a guest's file gives its disks, NICs and devices, and decides which ones it may give. */
import type { Lab, LabPath } from '../../renderer.ts'
import { formatSubOptionKey, formatSubOptionValue } from '../../shared/formats/guest-sub-options.ts'
import type { SubOptions } from '../../shared/model/guest-create-options.ts'
import { locateGuestNic } from '../../shared/network/guest-networks.ts'
import { escapePath, formatPciEntry, type GuestConfigEntry } from './hardware-lines.ts'
import { bootDiskSlot } from './hardware-options.ts'
import { formatNicId } from './nics.ts'
import type { OptionRefusal } from './pass-through-options.ts'
import type { VmOrContainerHost } from './select-guests.ts'

export type SubOptionPlace = 'bootDisk' | 'rootfs' | 'disks' | 'nodeDisks' | 'mounts' | 'bindMounts' | 'pci' | 'nic'

export interface DeclaredSubOption {
  readonly place: SubOptionPlace
  /** The key of the hardware's line, such as "drive/scsi1". */
  readonly owner: string
  readonly name: string
  /** As Proxmox VE stores it. */
  readonly value: string
  /** In the guest's file. */
  readonly path: LabPath['path']
}

export function listDeclaredSubOptions(
  lab: Lab,
  { guest, addresses }: VmOrContainerHost,
): readonly DeclaredSubOption[] {
  const { type, create = {} } = guest
  const list = (place: SubOptionPlace, owner: string, path: LabPath['path'], options: SubOptions = {}) =>
    Object.entries(options).map(([name, value]) => ({
      place,
      owner,
      name,
      value: formatSubOptionValue(name, value),
      path: [...path, name],
    }))
  const listMap = (place: 'disks' | 'nodeDisks' | 'mounts' | 'bindMounts', prefix: string) =>
    Object.entries<{ readonly options?: SubOptions }>(create[place] ?? {}).flatMap(([key, { options }]) =>
      list(place, prefix + escapePath(key), ['create', place, key, 'options'], options),
    )
  const first =
    type === 'vm' ? (['bootDisk', `drive/${bootDiskSlot(create)}`] as const) : (['rootfs', 'rootfs'] as const)
  return [
    ...list(first[0], first[1], ['create', 'diskOptions'], create.diskOptions),
    ...listMap('disks', 'drive/'),
    ...listMap('nodeDisks', 'nodedisk/'),
    ...listMap('mounts', 'mount'),
    ...listMap('bindMounts', 'bind'),
    ...(create.pci ?? []).flatMap((device, index) =>
      list('pci', formatPciEntry(device)[0], ['create', 'pci', index, 'options'], device.options),
    ),
    ...Object.values(addresses).flatMap((nic) =>
      nic.options === undefined
        ? []
        : list(
            'nic',
            `card/${formatNicId(locateGuestNic(lab, nic))}`,
            ['addresses', nic.network, 'options'],
            nic.options,
          ),
    ),
  ]
}

/** Includes the defaults for a disk of the node. A NIC's "ip6" and "mtu" are part of its "card/" line instead. */
export function listSubOptionEntries(lab: Lab, host: VmOrContainerHost): readonly GuestConfigEntry[] {
  const entries = new Map<string, string>()
  for (const [slot, { backup }] of Object.entries(host.guest.create?.nodeDisks ?? {}))
    for (const name of backup === true ? ['replicate'] : ['backup', 'replicate'])
      entries.set(formatSubOptionKey(`nodedisk/${slot}`, name), '0')
  for (const { place, owner, name, value } of listDeclaredSubOptions(lab, host)) {
    // That is Proxmox VE's default, which an imported disk does not spell out.
    if (place === 'nodeDisks' && name === 'replicate' && value === '1') entries.delete(formatSubOptionKey(owner, name))
    else if (place !== 'nic' || !['ip6', 'mtu'].includes(name)) entries.set(formatSubOptionKey(owner, name), value)
  }
  return [...entries]
}

/** The lab's keys for Proxmox VE's options. */
const labKeys: Readonly<Record<SubOptionPlace, Readonly<Record<string, string>>>> = {
  bootDisk: { size: 'disk' },
  rootfs: { size: 'disk' },
  disks: { size: 'disk', backup: 'backup' },
  mounts: { size: 'disk', backup: 'backup' },
  nodeDisks: { backup: 'backup' },
  bindMounts: { ro: 'readOnly', shared: 'shared' },
  pci: { host: 'address', mapping: 'mapping', mdev: 'mdev', pcie: 'pcie', rombar: 'romBar', 'x-vga': 'primaryGpu' },
  nic: { bridge: 'bridge', gw: 'gateway', gw6: 'gateway', hwaddr: 'mac', ip: 'address', macaddr: 'mac', tag: 'vlan' },
}

/** Each pattern matches "PLACE NAME". */
const refusals: readonly (readonly [pattern: RegExp, reason: string, help: string])[] = [
  [
    / (?:file|import-from|mp|path|romfile|volume|\w*script)$/,
    'names a volume, a path or a command',
    'remove it, and set it in Proxmox VE, where quorate leaves it alone',
  ],
  [/ media$/, 'would make the disk a CD drive', "remove it; a VM's CD drives go under create.cdroms"],
  [
    / format$/,
    'describes the volume, and a wrong value makes it unreadable',
    'remove it; for new disks, run: pvesm set STORAGE --format qcow2',
  ],
  [/ shared$/, 'lets the guest start on nodes that may not have its data', 'remove it, and use a shared storage'],
  [/ (?:size|type)$/, 'is maintained by Proxmox VE', 'remove it'],
  [
    /^(?:rootfs|bindMounts) backup$/,
    'has no effect, because a root disk is always backed up, and a bind mount never',
    'remove it',
  ],
  [
    /^rootfs idmap$/,
    "would change the owners of the container's files",
    'remove it, or use create.idmap for a new container',
  ],
  [/ bps(?:_rd|_wr)?$/, 'is converted to MB/s by Proxmox VE', 'use mbps, mbps_rd or mbps_wr'],
  [/_(?:rd|wr)_length$/, 'is stored under another name by Proxmox VE', 'write _max_length instead of _length'],
  [/^nic (?:e1000.*|i825.*|ne2k.*|pcnet|rtl8139|virtio|vmxnet3)$/, 'is a model', 'write it as the value of "model"'],
]

/** Returns null if Proxmox VE gets the option, and validates it. */
export function findSubOptionRefusal(
  place: SubOptionPlace,
  name: string,
): (OptionRefusal & { readonly hasLabKey?: true }) | null {
  if (Object.hasOwn(labKeys[place], name))
    return {
      reason: 'has a key of its own',
      help: `use "${labKeys[place][name]}", one level further out`,
      hasLabKey: true,
    }
  const found = refusals.find(([pattern]) => pattern.test(`${place} ${name}`))
  return found === undefined ? null : { reason: found[1], help: found[2] }
}

const risks: ReadonlyMap<string, string> = new Map([
  ['backup=0', 'backups leave it out'],
  ['cache=unsafe', 'a crash of the node can corrupt it'],
  ['link_down=1', 'it is disconnected'],
  ['replicate=0', 'replication leaves it out'],
  ['snapshot=1', 'all writes to it are lost when the VM stops'],
])

/** Says what the option means for the data or the availability of its disk or NIC, if anything. */
export function describeSubOptionRisk(name: string, value: string): string | undefined {
  return risks.get(`${name}=${value}`)
}

/** The lab that histories edit, as plain values, and its files. */
import { describeNasStorage } from './nas.ts'
import { poolItem } from './pool.ts'
import { describeSiteItems, formatSiteFiles, type ModelSite } from './site.ts'

export const nodeNames = ['pve1', 'pve2'] as const
export type ModelNode = (typeof nodeNames)[number]

/** Each VMID has a simulated host, in the folder of its first name. */
export const guestSlots = {
  110: { type: 'lxc', tool: 'pct', names: ['wiki', 'docs'] },
  120: { type: 'vm', tool: 'qm', names: ['mail', 'post'] },
  130: { type: 'lxc', tool: 'pct', names: ['shop', 'store'] },
} as const
export type ModelVmid = keyof typeof guestSlots
export const vmids: readonly ModelVmid[] = [110, 120, 130]

export interface ModelGuest {
  readonly vmid: ModelVmid
  readonly name: string
  readonly node: ModelNode
  readonly memoryMiB: number
  readonly diskGiB: number
  readonly hasSecondDisk: boolean
  /** A setting that needs a restart: the feature keyctl of a container, or a second core of a VM. */
  readonly hasExtra: boolean
  /** An option that Proxmox VE rejects. */
  readonly hasBadOption: boolean
  readonly isPrivileged?: boolean
  /** Absent means "daily". With "default", the file has no such key. */
  readonly backup?: 'daily' | 'default' | 'none'
}

export interface DoomedModelGuest extends ModelGuest {
  readonly finalBackup: boolean
}

/** For each guest that a run was told to destroy, whether it must have a final backup. */
export type DoomedVmids = ReadonlyMap<ModelVmid, boolean>

export interface ModelLab {
  readonly guests: readonly ModelGuest[]
  /** The guests whose files have "destroy". */
  readonly doomed?: readonly DoomedModelGuest[]
  /** The hosts that get /etc/hosts. */
  readonly hostsOn: 'nodes' | 'all'
  readonly motd: { readonly on: 'nodes' | 'all'; readonly text: string } | null
  /** By node, the version of the file of pool.ts. */
  readonly pool?: Readonly<Record<ModelNode, number>> | undefined
  /** Absent means 1. */
  readonly poolMinimum?: 1 | 2
  readonly site?: ModelSite
  /** If it is set, the backups go to the storage of nas.ts. */
  readonly nasExport?: string | undefined
  /** The mistakes: a late step that fails, an SSH port on which nothing listens, and a retention that prunes backups. */
  readonly hasFailingProbe: boolean
  readonly hasClosedPort: boolean
  readonly hasShortRetention: boolean
}

export function newModelGuest(vmid: ModelVmid, node: ModelNode): ModelGuest {
  const name = guestSlots[vmid].names[0]
  return { vmid, name, node, memoryMiB: 1024, diskGiB: 8, hasSecondDisk: false, hasExtra: false, hasBadOption: false }
}

/** Every history starts with this lab deployed. */
export const initialLab: ModelLab = {
  guests: [newModelGuest(110, 'pve1'), newModelGuest(120, 'pve2')],
  hostsOn: 'all',
  motd: null,
  hasFailingProbe: false,
  hasClosedPort: false,
  hasShortRetention: false,
}

export const findModelGuest = ({ guests }: ModelLab, vmid: ModelVmid): ModelGuest | undefined =>
  guests.find((guest) => guest.vmid === vmid)

export const findDoomedGuest = ({ doomed }: ModelLab, vmid: ModelVmid): DoomedModelGuest | undefined =>
  doomed?.find((guest) => guest.vmid === vmid)

/** Removes "destroy" from the file of one guest, or from all files. */
export function keepDoomedGuests({ guests, doomed = [] }: ModelLab, only?: ModelVmid): Partial<ModelLab> {
  const kept = doomed.filter(({ vmid }) => only === undefined || vmid === only)
  return {
    guests: [...guests, ...kept.map(({ finalBackup: _finalBackup, ...guest }) => guest)],
    doomed: doomed.filter((guest) => !kept.includes(guest)),
  }
}

export const otherNode = (node: string): ModelNode => (node === 'pve1' ? 'pve2' : 'pve1')

/** File contents by path relative to the lab's folder. */
export function formatLabFiles(lab: ModelLab): Readonly<Record<string, string>> {
  const custom = {
    ...(lab.motd !== null && {
      motd: { title: 'The greeting', layer: 'monitoring', hosts: [lab.motd.on], files: ['/etc/motd'] },
    }),
    ...(lab.pool !== undefined && { pool: { ...poolItem, minimum: lab.poolMinimum ?? 1 } }),
    ...describeSiteItems(lab.site),
    ...(lab.hasFailingProbe && { late: failingItem }),
  }
  const documents = {
    'lab.yaml': {
      name: 'histories',
      platform: 'proxmox',
      debian: 13,
      management: { network: 'public', port: lab.hasClosedPort ? 2222 : 22 },
    },
    'networks.yaml': { public: { carrier: 'physical', subnets: ['192.0.2.0/24'], bridge: 'vmbr0' } },
    ...Object.fromEntries(nodeNames.map((name, index) => [`nodes/${name}.yaml`, describeNode(index + 1)])),
    ...Object.fromEntries(lab.guests.map((guest) => [`guests/${guest.name}.yaml`, describeGuest(guest)])),
    ...Object.fromEntries((lab.doomed ?? []).map((guest) => [`guests/${guest.name}.yaml`, describeDoomedGuest(guest)])),
    'services/hosts.yaml': { network: 'public', hosts: [lab.hostsOn] },
    'services/proxmox.yaml': {
      version: 9,
      storage: {
        safe: { dir: '/mnt/safe', shared: true, mountpoint: true, content: ['backup'] },
        ...(lab.nasExport !== undefined && { nas: describeNasStorage(lab.nasExport) }),
      },
      backups: { storage: lab.nasExport === undefined ? 'safe' : 'nas', keep: { days: lab.hasShortRetention ? 1 : 7 } },
    },
    ...(Object.keys(custom).length > 0 && { 'services/custom.yaml': custom }),
  }
  return {
    ...Object.fromEntries(Object.entries(documents).map(([path, value]) => [path, `${JSON.stringify(value)}\n`])),
    ...(lab.motd !== null && { 'files/all/etc/motd': lab.motd.text }),
    ...Object.fromEntries(
      Object.entries(lab.pool ?? {}).map(([node, version]) => [`files/${node}/etc/pool.conf`, `${version}\n`]),
    ),
    ...formatSiteFiles(lab.site),
    ...(lab.hasFailingProbe && { 'files/all/etc/late': 'late\n' }),
  }
}

const failingItem = {
  title: 'A late step',
  hosts: ['nodes'],
  layer: 'access',
  files: ['/etc/late'],
  probe: [{ title: 'a probe that always fails', run: ['false'], withinSeconds: 0 }],
}

function describeNode(id: number): object {
  return { id, addresses: { public: { port: 'eno1', address: `192.0.2.1${id}`, gateway: '192.0.2.1' } } }
}

function describeDoomedGuest(guest: DoomedModelGuest): object {
  return { ...describeGuest(guest), destroy: guest.name, ...(!guest.finalBackup && { finalBackup: false }) }
}

const backupKeys = { daily: { backup: 'daily' }, default: {}, none: { backup: false } }

function describeGuest(guest: ModelGuest): object {
  const { vmid, node, memoryMiB, diskGiB, hasSecondDisk, hasExtra, hasBadOption, backup = 'daily' } = guest
  const { type } = guestSlots[vmid]
  const second = { disk: '2GiB' }
  const hardware =
    type === 'lxc'
      ? {
          features: hasExtra ? ['keyctl', 'nesting'] : ['nesting'],
          ...(guest.isPrivileged === true && { privileged: true }),
          ...(hasSecondDisk && { mounts: { '/srv': second } }),
        }
      : {
          image: 'local:import/debian.qcow2',
          cores: hasExtra ? 2 : 1,
          ...(hasSecondDisk && { disks: { scsi1: second } }),
        }
  return {
    type,
    vmid,
    node,
    memory: `${memoryMiB}MiB`,
    ...backupKeys[backup],
    addresses: { public: `192.0.2.${vmid}` },
    create: { disk: `${diskGiB}GiB`, ...hardware, ...(hasBadOption && { options: { bogus: 1 } }) },
  }
}

/** A cluster of two Proxmox VE nodes with a guest that quorate creates, and variants with other guests. */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import type { LabValues } from '../../settings/lab-files.ts'

export const guestLabYaml = 'name: guests\nplatform: proxmox\ndebian: 13\nmanagement: { network: public }\n'

export const guestLabFiles = {
  'lab.yaml': guestLabYaml,
  'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'nodes/pve1.yaml': 'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
  'nodes/pve2.yaml': 'id: 2\naddresses: { public: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 } }\n',
  'guests/wiki.yaml': 'type: lxc\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.110 }\ncreate: {}\n',
  'services/proxmox.yaml': 'version: 9\n',
  'services/hosts.yaml': 'network: public\n',
}

/** Each change overrides files by path. Null removes a file. */
export function renderGuestLab(...changes: readonly Readonly<Record<string, string | null>>[]): LabRendering {
  return renderLabFiles(Object.assign({}, guestLabFiles, ...changes) as LabValues)
}

export interface HardwareLab {
  /** The container's `create`. */
  readonly wiki?: object
  /** The VM's `create`, except for the image. */
  readonly shop?: object
  readonly spicePorts?: number
}

export const hardwareConfigPaths = {
  wiki: '/etc/pve/nodes/pve1/lxc/110.conf',
  shop: '/etc/pve/nodes/pve1/qemu-server/111.conf',
} as const

/** A container and a VM whose hardware a test chooses. */
/** `more` overrides further files. */
export function renderHardwareLab(
  { wiki = {}, shop = {}, spicePorts }: HardwareLab,
  more: Readonly<Record<string, string>> = {},
): LabRendering {
  const guest = (type: string, vmid: number, create: object) =>
    JSON.stringify({ type, vmid, node: 'pve1', addresses: { public: `192.0.2.${vmid}` }, create })
  const guests = spicePorts === undefined ? {} : { guests: { shop: { display: 'spice', usb: spicePorts } } }
  return renderGuestLab({
    'guests/wiki.yaml': guest('lxc', 110, wiki),
    'guests/shop.yaml': guest('vm', 111, { image: 'local:import/debian-13-genericcloud-amd64.qcow2', ...shop }),
    'services/proxmox.yaml': JSON.stringify({ version: 9, ...guests }),
    ...more,
  })
}

/** The keys of a guest's file. */
type GuestKeys = { readonly create?: object; readonly [key: string]: unknown }

export const newGuestConfigPaths = {
  wiki: 'etc/pve/nodes/pve1/lxc/110.conf',
  shop: 'etc/pve/nodes/pve1/qemu-server/120.conf',
} as const

/** Only the guests get files: the container wiki (110) and the VM shop (120), each if it is given. */
export function renderNewGuestsLab({
  wiki,
  shop,
}: {
  readonly wiki?: GuestKeys
  readonly shop?: GuestKeys
}): LabRendering {
  const file = (type: string, vmid: number, source: object, keys: GuestKeys | undefined) => {
    const addresses = { public: `192.0.2.${vmid}` }
    const create = { ...source, ...keys?.create }
    return keys === undefined ? null : JSON.stringify({ type, vmid, node: 'pve1', addresses, ...keys, create })
  }
  return renderGuestLab({
    'services/hosts.yaml': 'network: public\nhosts: [guests]\n',
    'guests/wiki.yaml': file('lxc', 110, {}, wiki),
    'guests/shop.yaml': file('vm', 120, { image: 'local:import/debian.qcow2' }, shop),
  })
}

export const formatContainer = (vmid: number, node: string, create = 'storage: local-zfs', rest = '') =>
  `type: lxc\nvmid: ${vmid}\nnode: ${node}\naddresses: { public: 192.0.2.${vmid} }\n${rest}create: { ${create} }\n`

export const formatStorages = (server = 'nas') => `version: 9
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  share: { nfs: { server: ${server}, ${/^\d/.test(server) ? '' : 'network: public, '}export: /tank }, content: [images, rootdir] }
  media: { nfs: { server: 192.0.2.120, export: /media }, content: [iso] }
`

/** nas serves the disks of wiki and files, and files serves a bind mount of app. blog only starts after nas. */
export const storageLabFiles = {
  'services/proxmox.yaml': formatStorages(),
  'guests/nas.yaml': formatContainer(100, 'pve1'),
  'guests/wiki.yaml': formatContainer(110, 'pve2', 'storage: share'),
  'guests/files.yaml': formatContainer(120, 'pve1', 'storage: share'),
  'guests/app.yaml': formatContainer(
    130,
    'pve2',
    'storage: local-zfs, bindMounts: { /srv: { source: /mnt/pve/media/app } }',
  ),
  'guests/blog.yaml': formatContainer(140, 'pve2', 'storage: local-zfs', 'after: [nas]\n'),
}

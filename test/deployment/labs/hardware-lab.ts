/** The lab of guest-lab.ts with a container and a VM whose hardware a test chooses. */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderGuestLab } from './guest-lab.ts'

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

export function renderHardwareLab({ wiki = {}, shop = {}, spicePorts }: HardwareLab): LabRendering {
  const guest = (type: string, vmid: number, create: object) =>
    JSON.stringify({ type, vmid, node: 'pve1', addresses: { public: `192.0.2.${vmid}` }, create })
  const guests = spicePorts === undefined ? {} : { guests: { shop: { display: 'spice', usb: spicePorts } } }
  return renderGuestLab({
    'guests/wiki.yaml': guest('lxc', 110, wiki),
    'guests/shop.yaml': guest('vm', 111, { image: 'local:import/debian-13-genericcloud-amd64.qcow2', ...shop }),
    'services/proxmox.yaml': JSON.stringify({ version: 9, ...guests }),
  })
}

/** The lab of guest-lab.ts, in which only the guests get files: the container wiki (110) and the VM shop (120). */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderGuestLab } from './guest-lab.ts'

/** The keys of a guest's file. */
type GuestKeys = { readonly create?: object; readonly [key: string]: unknown }

export const newGuestConfigPaths = {
  wiki: 'etc/pve/nodes/pve1/lxc/110.conf',
  shop: 'etc/pve/nodes/pve1/qemu-server/120.conf',
} as const

/** The lab has only the guests that are given. */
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

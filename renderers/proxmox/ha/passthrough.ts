/** Lists the PCI and USB devices and the disks that a deployment checks on the nodes before a guest gets them. */
import type { GuestPassthrough, Lab, PerHost } from '../../renderer.ts'
import { parseGuestKey } from '../../shared/guests/keys.ts'
import { listGuestClaims } from '../../shared/guests/node-ties.ts'
import { listGuestsWithCreateOptions } from '../guests/guest-spec.ts'
import { haFailoverPolicy } from './failover.ts'

export function listGuestPassthrough(lab: Lab): PerHost<GuestPassthrough> {
  const guests = listGuestsWithCreateOptions(lab).filter(
    (host) => host.guest.type === 'vm' && listGuestClaims(host).length > 0,
  )
  const haGuests = guests.length === 0 ? [] : (haFailoverPolicy(lab)?.guests ?? [])
  return Object.fromEntries(
    guests.map((host) => {
      const {
        name,
        guest: { vmid, node, create },
      } = host
      const candidates = haGuests.find(({ guest }) => guest === name)?.ranks.flat() ?? []
      const disks = listGuestClaims(host).flatMap(({ resource, key, id }) =>
        resource === 'disk' ? [[parseGuestKey(key).name, id] as const] : [],
      )
      return [
        name,
        {
          vmid,
          nodes: [...new Set([node, ...candidates])],
          pci: create.pci ?? [],
          usb: create.usb ?? [],
          ...(disks.length > 0 && { disks: Object.fromEntries(disks) }),
        },
      ]
    }),
  )
}

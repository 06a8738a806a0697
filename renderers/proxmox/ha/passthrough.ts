/** Lists the PCI and USB devices that a deployment checks on the nodes before a guest gets them. */
import type { GuestPassthrough, Lab, PerHost } from '../../renderer.ts'
import { listGuestsWithCreateOptions } from '../guests/guest-spec.ts'
import { haFailoverPolicy } from './failover.ts'

export function listGuestPassthrough(lab: Lab): PerHost<GuestPassthrough> {
  const guests = listGuestsWithCreateOptions(lab).filter(
    ({ guest }) => (guest.create.pci ?? guest.create.usb) !== undefined,
  )
  const haGuests = guests.length === 0 ? [] : (haFailoverPolicy(lab)?.guests ?? [])
  return Object.fromEntries(
    guests.map(({ name, guest: { vmid, node, create } }) => {
      const candidates = haGuests.find(({ guest }) => guest === name)?.ranks.flat() ?? []
      return [name, { vmid, nodes: [...new Set([node, ...candidates])], pci: create.pci ?? [], usb: create.usb ?? [] }]
    }),
  )
}

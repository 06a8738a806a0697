/** Lists the PCI and USB devices and the disks that a deployment checks on the nodes before a guest gets them. */
import type { GuestPassthrough, Lab, PerHost } from '../../renderer.ts'
import { listGuestsWithCreateOptions } from '../guests/guest-spec.ts'
import { haFailoverPolicy } from './failover.ts'

export function listGuestPassthrough(lab: Lab): PerHost<GuestPassthrough> {
  const guests = listGuestsWithCreateOptions(lab).filter(
    ({ guest }) => (guest.create.pci ?? guest.create.usb ?? guest.create.nodeDisks) !== undefined,
  )
  const haGuests = guests.length === 0 ? [] : (haFailoverPolicy(lab)?.guests ?? [])
  return Object.fromEntries(
    guests.map(({ name, guest: { vmid, node, create } }) => {
      const candidates = haGuests.find(({ guest }) => guest === name)?.ranks.flat() ?? []
      const disks = Object.entries(create.nodeDisks ?? {}).map(([slot, { device }]) => [slot, device] as const)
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

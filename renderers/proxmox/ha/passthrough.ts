/** Lists the devices, disks and folders that a deployment checks on the nodes before a guest gets them. */
import type { FailoverGuest, GuestPassthrough, Lab, PerHost } from '../../renderer.ts'
import { isDeviceOfEveryNode } from '../../shared/guests/devices.ts'
import { parseGuestKey } from '../../shared/guests/keys.ts'
import { listGuestClaims } from '../../shared/guests/node-ties.ts'
import type { GuestNodePath } from '../../shared/model/optional-hooks.ts'
import { listGuestsWithCreateOptions, type GuestWithCreateOptions } from '../guests/guest-spec.ts'
import { unique } from '../../shared/collections.ts'
import { haFailoverPolicy, listPossibleNodes } from './failover.ts'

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
          nodes: unique([node, ...candidates]),
          pci: create.pci ?? [],
          usb: create.usb ?? [],
          ...(disks.length > 0 && { disks: Object.fromEntries(disks) }),
        },
      ]
    }),
  )
}

export function listGuestNodePaths(
  host: GuestWithCreateOptions,
  ha: FailoverGuest | undefined,
): readonly GuestNodePath[] {
  return listGuestClaims(host).flatMap(({ resource, id: path, key, storage, tie }) => {
    if ((resource !== 'folder' && resource !== 'device') || isDeviceOfEveryNode(path)) return []
    const sharedWith = tie === undefined ? listPossibleNodes(host.guest.node, ha) : []
    return { resource, path, key, ...(storage !== undefined && { storage }), sharedWith }
  })
}

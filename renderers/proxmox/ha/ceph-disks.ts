import { serviceDefinition, type Id, type Lab, type PerHost } from '../../renderer.ts'
import { listGuestsWithCreateOptions, resolveGuestHardwareSpec } from '../guests/guest-spec.ts'
import type { ProxmoxService } from '../schema.ts'
import { listDiskStorages } from './replication-jobs-and-ha-guests.ts'

/** Returns Ceph's groups for each guest with a disk in a pool of the nodes' own cluster. */
export function listCephGroupsByGuest(lab: Lab): PerHost<readonly Id[]> {
  const { storage = {}, ha } = serviceDefinition<ProxmoxService>(lab, 'proxmox') ?? {}
  const pools = Object.keys(storage).filter((id) => isLocalCephPool(storage[id]!))
  if (pools.length === 0) return {}
  const created = new Map(
    listGuestsWithCreateOptions(lab).map((guest) => [guest.name, resolveGuestHardwareSpec(lab, guest).storage]),
  )
  const guests = Object.values(lab.hosts).filter((host) => {
    const first = ha?.resources[host.name]?.storage ?? created.get(host.name) ?? null
    return listDiskStorages(host, first).some((id) => pools.includes(id))
  })
  return Object.fromEntries(guests.map(({ name }) => [name, ['ceph.monitors', 'ceph.data']]))
}

/** A pool of a cluster elsewhere lists that cluster's monitors. An `existing` pool is assumed to be local. */
function isLocalCephPool({ rbd, existing }: { readonly existing?: string; readonly rbd?: object }): boolean {
  return existing === 'rbd' || (rbd !== undefined && !('monitors' in rbd))
}

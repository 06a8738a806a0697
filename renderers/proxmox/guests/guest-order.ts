/** The one order in which guests are created and restored. */
import { runsProxmox, serviceDefinition, type Host, type Lab } from '../../renderer.ts'
import { findBackupInterval } from '../../shared/model/backup-interval.ts'
import type { OrderedGuest } from '../../shared/model/ordered-guest.ts'
import { maxBackupAgeHours } from '../health-and-rescue.ts'
import type { ProxmoxService } from '../schema.ts'
import { unique } from '../../shared/collections.ts'
import { findGuestDependencies, listHostIps } from './guest-dependencies.ts'
import { selectGuestsByNameOrTag } from './select-guests.ts'

/** Routers come first, then DNS servers, storage servers and the rest by name. Each follows the guests that it needs. */
export function orderGuests(lab: Lab): readonly OrderedGuest[] {
  const { needs, servers, storageServersByGuest } = findGuestDependencies(lab)
  const storage = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.backups?.storage
  const guests = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts)).filter(({ guest }) =>
    runsProxmox(lab.hosts[guest.node]),
  )
  const byName = new Map(guests.map((host) => [host.name, host]))
  const roles = findNetworkRoles(lab, guests)
  const ordered = new Map<string, OrderedGuest>()
  const visit = (name: string): readonly string[] => {
    const host = byName.get(name)
    if (host === undefined) return []
    if (ordered.has(name)) return [...(ordered.get(name)?.after ?? []), name]
    const after = unique((needs.get(name) ?? []).flatMap(visit))
    const serves = [...servers].flatMap(([id, server]) => (server === name ? [id] : []))
    const interval = findBackupInterval(lab, host)
    const { vmid, type, node } = host.guest
    ordered.set(name, {
      name,
      vmid,
      tool: type === 'vm' ? 'qm' : 'pct',
      node,
      addresses: listHostIps(host),
      ...(after.length > 0 && { after }),
      ...(serves.length > 0 && { serves }),
      ...(storageServersByGuest.has(name) && { uses: storageServersByGuest.get(name)! }),
      ...(roles.has(name) && { role: roles.get(name)! }),
      ...(interval !== undefined &&
        storage !== undefined && { backup: { storage, maxAgeHours: maxBackupAgeHours[interval] } }),
    })
    return [...after, name]
  }
  for (const name of [...roles.keys(), ...servers.values(), ...byName.keys()]) visit(name)
  return [...ordered.values()]
}

function findNetworkRoles(lab: Lab, guests: readonly Host[]): ReadonlyMap<string, 'router' | 'dns'> {
  const withAddress = (addresses: ReadonlySet<string>) =>
    guests.filter((host) => listHostIps(host).some((ip) => addresses.has(ip))).map(({ name }) => name)
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  const routers = withAddress(new Set(attachments.flatMap(({ gateways }) => gateways)))
  const dnsServers = [
    ...Object.keys(serviceDefinition<{ readonly servers?: object }>(lab, 'dnsmasq')?.servers ?? {}),
    ...withAddress(new Set(serviceDefinition<{ readonly servers?: readonly string[] }>(lab, 'resolver')?.servers)),
  ]
  return new Map([...routers, ...dnsServers].map((name) => [name, routers.includes(name) ? 'router' : 'dns']))
}

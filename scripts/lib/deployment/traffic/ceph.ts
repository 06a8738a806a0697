/** Ceph's daemons connect to each other on demand, so the connections that exist now are not all that they need. Pure. */
import type { Ports } from '../../../../renderers/renderer.ts'
import type { Connection } from './connections.ts'
import { containsPorts, isWithin, portRange } from './ranges.ts'
import type { HostNetwork } from './read-network.ts'

/** Monitors, then OSDs, managers and metadata servers (Ceph's "Network Configuration Reference"). */
export const cephPorts: readonly Ports[] = [3300, 6789, [6800, 7568]]

export function isCephConnection({ cephNetworks }: HostNetwork, { protocol, port }: Connection): boolean {
  return cephNetworks !== null && protocol === 'tcp' && containsPorts(cephPorts, port)
}

/**
 * The connections that the other nodes will open to a node with /etc/pve/ceph.conf. `nodes`: the addresses of each of them, the management address first.
 * If no daemon listens yet, the first port of each range is used.
 */
export function expectedCephConnections(
  { cephNetworks, listeners, addresses }: HostNetwork,
  nodes: readonly (readonly string[])[],
): readonly Connection[] {
  if (cephNetworks === null) return []
  const peers = nodes.flatMap((ips) =>
    cephNetworks.length === 0 ? ips.slice(0, 1) : ips.filter((ip) => cephNetworks.some((net) => isWithin(ip, net))),
  )
  const open = listeners.filter(({ protocol, local }) => protocol === 'tcp' && containsPorts(cephPorts, local.port))
  const ports = open.length > 0 ? open.map(({ local }) => local.port) : cephPorts.map((range) => portRange(range)[0])
  return [...new Set(peers)]
    .filter((peer) => !addresses.some(({ ip }) => ip === peer))
    .flatMap((peer) => {
      const local = addresses.find(({ subnet }) => isWithin(peer, subnet))?.ip ?? ''
      return [...new Set(ports)].map((port): Connection => ({ protocol: 'tcp', peer, local, port }))
    })
}

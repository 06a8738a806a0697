/**
 * Predicts Ceph's connections. Its daemons connect to each other on demand, so they need more than the connections that
 * exist now. Pure.
 */
import type { PortOrRange } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { InboundConnection } from './inbound-connections.ts'
import { portListContainsRange, isWithinSubnet, toPortRange } from './address-and-port-ranges.ts'
import type { HostSocketsAndAddresses } from './read-network.ts'

/**
 * The ports of the monitors, then the range for OSDs, managers and metadata servers (Ceph's "Network Configuration
 * Reference").
 */
export const cephPorts: readonly PortOrRange[] = [3300, 6789, [6800, 7568]]

export function isCephConnection(
  { cephNetworks }: HostSocketsAndAddresses,
  { protocol, port }: InboundConnection,
): boolean {
  return cephNetworks !== null && protocol === 'tcp' && portListContainsRange(cephPorts, port)
}

export function listCephListeners(listeners: HostSocketsAndAddresses['listeners']) {
  return listeners.filter(({ protocol, local }) => protocol === 'tcp' && portListContainsRange(cephPorts, local.port))
}

/**
 * Returns the connections that the other nodes will open to a node that has /etc/pve/ceph.conf. `nodes` lists the
 * addresses of each other node, management address first. If no daemon listens yet, the first port of each range is
 * used. If the lab describes Ceph (`isDescribed`), only a node with a listening daemon expects connections, and only in
 * its own networks.
 */
export function expectedCephConnections(
  { cephNetworks, listeners, addresses }: HostSocketsAndAddresses,
  nodes: readonly (readonly string[])[],
  isDescribed = false,
): readonly InboundConnection[] {
  if (cephNetworks === null) return []
  const peers = nodes.flatMap((ips) =>
    cephNetworks.length === 0
      ? ips.slice(0, 1)
      : ips.filter((ip) => cephNetworks.some((net) => isWithinSubnet(ip, net))),
  )
  const open = listCephListeners(listeners)
  if (isDescribed && open.length === 0) return []
  const ports = open.length > 0 ? open.map(({ local }) => local.port) : cephPorts.map((range) => toPortRange(range)[0])
  return unique(peers)
    .filter((peer) => !addresses.some(({ ip }) => ip === peer))
    .flatMap((peer) => {
      const shared = cephNetworks.filter((net) => isWithinSubnet(peer, net))
      const routed = addresses.find(({ ip }) => shared.some((net) => isWithinSubnet(ip, net)))
      const local = (addresses.find(({ subnet }) => isWithinSubnet(peer, subnet)) ?? routed)?.ip ?? ''
      if (isDescribed && local === '') return []
      return unique(ports).map((port): InboundConnection => ({ protocol: 'tcp', peer, local, port }))
    })
}

import { serviceDefinition, type Lab } from '../model/lab.ts'

/** The interface on every node at which people's devices connect by WireGuard. */
export const peerInterfaceName = 'wg-peers'

/** Whether the nodes have that interface. */
export function hasWireguardPeers(lab: Lab): boolean {
  return Object.keys(serviceDefinition<{ readonly peers?: object }>(lab, 'wireguard')?.peers ?? {}).length > 0
}

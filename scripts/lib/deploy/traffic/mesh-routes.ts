/** Host routes, which choose the link to each neighbour in a mesh without a switch. Pure. */
import type { AcceptRule } from '../../../../renderers/renderer.ts'
import { isWithinSubnet, toPortRange } from './address-and-port-ranges.ts'
import type { InboundConnection } from './inbound-connections.ts'
import type { LiveHostRoute } from './parse-routes.ts'

/**
 * Returns the connections that a rule allows for a neighbour, but on another interface than the route's. The sockets do
 * not show them all, because corosync does not connect its UDP sockets.
 */
export function expectedMeshConnections(
  routes: readonly LiveHostRoute[],
  rules: readonly AcceptRule[],
): readonly InboundConnection[] {
  return routes.flatMap(({ peer, interface: name }) =>
    rules
      .filter((rule) => (rule.interface ?? name) !== name && rule.from?.some((from) => isWithinSubnet(peer, from)))
      .flatMap(({ protocol, ports }) =>
        ports.map((port) => ({ protocol, peer, local: '', port: toPortRange(port)[0] })),
      ),
  )
}

/** Decides whether a guest sees the addresses of a forward's clients, or the address of the node. */
import { keyErrorFinding, serviceLabPath, warningFinding, type Finding, type Lab } from '../../renderer.ts'
import { listInheritedGateways } from '../../shared/network/guest-networks.ts'
import { usesPort, type PortForward, type PortForwardRoute } from './routes.ts'

export function isClientAddressKept(lab: Lab, forward: PortForward): boolean {
  const isWanted = forward.definition.keepClientAddress ?? isPublicSmtp(forward)
  return isWanted && forward.routes.every((route) => isNodeOnlyGateway(lab, forward, route))
}

export function checkClientAddress(lab: Lab, forward: PortForward): readonly Finding[] {
  const {
    name,
    definition: { guest, keepClientAddress },
    routes,
    nodes,
  } = forward
  const first = routes.find(({ node }) => node === lab.hosts[guest]?.guest?.node) ?? routes[0]
  if (first === undefined || !(keepClientAddress ?? isPublicSmtp(forward)) || isClientAddressKept(lab, forward))
    return []
  const gateways = routes.filter(({ node }) => node === first.node).map(({ nodeAddress }) => nodeAddress)
  const oneNode = nodes.length > 1 ? `write  hosts: [${first.node}]  here, and ` : ''
  // Otherwise the node and its router would send traffic to each other in a loop.
  const isNodesRouter = Object.values(lab.hosts[first.node]?.addresses ?? {}).some((uplink) =>
    lab.hosts[guest]?.addresses[uplink.network]?.addresses.some(({ ip }) => uplink.gateways.includes(ip)),
  )
  const fix = isNodesRouter
    ? `remove the forward and let clients connect to ${guest} directly, because it is the gateway of ${first.node}`
    : `${oneNode}make ${first.node} the only gateway of ${guest}, with  gateway: [${gateways.join(', ')}]  next to its "address" in "${first.network}" (${first.node} must then route its outgoing traffic)`
  const at = serviceLabPath('firewall', 'forwards', name)
  if (keepClientAddress === true) {
    const message = `the forward "${name}" cannot keep the client's address, because the replies of ${guest} may bypass the node`
    return [keyErrorFinding('forward-replies-bypass-node', at, message, `${fix}; or remove "keepClientAddress"`)]
  }
  const message = `${guest} sees all mail as coming from ${first.nodeAddress}, so SPF and block lists fail, and a server that trusts its subnet is an open relay`
  const help = `${fix}; or, if the mail server does not trust the nodes, add  keepClientAddress: false`
  return [{ ...warningFinding('forward-hides-mail-sender', at, message, help), onKey: true }]
}

function isPublicSmtp({ sources, traffic, definition: { tcp, port } }: PortForward): boolean {
  return sources === null && (usesPort(traffic, 'tcp', 25) || (tcp !== undefined && port === 25))
}

function isNodeOnlyGateway(lab: Lab, { definition }: PortForward, route: PortForwardRoute): boolean {
  const attachments = Object.values(lab.hosts[definition.guest]?.addresses ?? {})
  if (attachments.some(({ byDhcp }) => byDhcp === true)) return false
  const isInFamily = (ip: string) => ip.includes(':') === (route.family === 6)
  const own = attachments.flatMap(({ gateways }) => gateways).filter(isInFamily)
  const inherited = attachments.flatMap((nic) => listInheritedGateways(lab, nic)).filter(isInFamily)
  const gateways = own.length > 0 ? own : inherited
  // A virtual router can move to another host.
  return gateways.length > 0 && gateways.every((ip) => ip === route.nodeAddress)
}

import { errorFinding, keyErrorFinding, selectHosts, serviceLabPath, type Finding, type Lab } from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import { errorsForUnknownHostsInList } from '../../shared/unknown-name.ts'
import { checkClientAddress } from './client-address.ts'
import { findGuest, type PortForward } from './routes.ts'

/** Finds the mistakes that do not depend on other services. */
export function checkPortForward(lab: Lab, forward: PortForward): readonly Finding[] {
  const at = serviceLabPath('firewall', 'forwards', forward.name, 'hosts')
  const withoutNodes = forward.definition.hosts.filter((entry) => {
    const hosts = selectHosts(lab, [entry])
    return hosts.length > 0 && hosts.every(({ kind }) => kind !== 'node')
  })
  return [
    ...errorsForUnknownHostsInList(lab, forward.definition.hosts, at),
    ...withoutNodes.map((entry) =>
      errorFinding('forward-without-node', at, `"${entry}" names no node`, 'list nodes here, or write "nodes"'),
    ),
    ...checkPorts(forward),
    ...checkGuest(lab, forward),
    ...checkClientAddress(lab, forward),
  ]
}

function checkPorts({ name, definition, traffic }: PortForward): readonly Finding[] {
  const at = serviceLabPath('firewall', 'forwards', name)
  if (traffic.length === 0)
    return [keyErrorFinding('flow-of-nothing', at, `the forward "${name}" has no ports`, 'add "tcp:" or "udp:"')]
  if (definition.port === undefined || traffic.every(({ ports }) => ports.every((port) => typeof port === 'number')))
    return []
  const message = `the forward "${name}" sends a range of ports to the single port ${definition.port}`
  return [keyErrorFinding('forward-range-to-port', at, message, 'remove "port:", so that each port keeps its number')]
}

function checkGuest(
  lab: Lab,
  { name, definition: { guest }, nodes, routes, sources }: PortForward,
): readonly Finding[] {
  const at = serviceLabPath('firewall', 'forwards', name, 'guest')
  if (findGuest(lab, guest) === null) {
    const names = selectHosts(lab, ['guests']).map((host) => host.name)
    const help = formatDidYouMeanHelp(guest, names, 'guest')
    return [errorFinding('unknown-host', at, `there is no guest "${guest}"`, help)]
  }
  const unconnected = nodes.filter((node) => routes.every((route) => route.node !== node.name))
  if (unconnected.length > 0) {
    const message = `${unconnected.map((node) => node.name).join(', ')} cannot forward to ${guest}, which has no known address in a shared network and in the family of the node's public address`
    const help = `give ${guest} a static or reserved address in a network of the node, or remove the node from "hosts"`
    return [errorFinding('forward-without-route', at, message, help)]
  }
  const families = sources?.flatMap(({ from }) => from ?? []).map((ip) => (ip.includes(':') ? 6 : 4))
  if (!families?.length || routes.length === 0 || routes.some(({ family }) => families.includes(family))) return []
  const message = `"from" has only IPv${families[0]} addresses, which the nodes cannot forward to ${guest}`
  const help = `give ${guest} and the nodes IPv${families[0]} addresses in a shared network, or add other sources`
  return [errorFinding('forward-without-route', at, message, help)]
}

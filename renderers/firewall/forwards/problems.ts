/** Finds mistakes in port forwards, and conflicts with the ports that nodes and guests use. */
import {
  selectHosts,
  serviceLabPath,
  listNodes,
  runsProxmox,
  type Finding,
  type Lab,
  type Flow,
  type PortOrRange,
} from '../../renderer.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import { unknownHostErrors } from '../../shared/unknown-name.ts'
import { firewallHostsAndOwnFlows } from '../settings.ts'
import { collectFindings, type Reporter } from '../../shared/model/findings.ts'
import { parsePortLists } from '../../shared/network/ports.ts'
import {
  findGuest,
  usesPort,
  listGuestTraffic,
  listPortForwards,
  isClientAddressWanted,
  isClientAddressKept,
  type PortForward,
} from './routes.ts'

/** Finds the mistakes that do not depend on other services. */
export function checkPortForward(report: Reporter, lab: Lab, forward: PortForward): void {
  report.add(unknownHostErrors(lab, forward.definition.hosts, report.at('hosts').location))
  for (const entry of forward.definition.hosts) {
    const hosts = selectHosts(lab, [entry])
    if (hosts.length === 0 || hosts.some(({ kind }) => kind === 'node')) continue
    report.at('hosts').error('forward-without-node', `"${entry}" names no node`, 'list nodes here, or write "nodes"')
  }
  checkPorts(report, forward)
  checkGuest(report.at('guest'), lab, forward)
  checkClientAddress(report, lab, forward)
}

function checkPorts(report: Reporter, { name, definition, traffic }: PortForward): void {
  const ports = traffic.flatMap((each) => each.ports)
  if (ports.length === 0)
    report.keyError('flow-of-nothing', `the forward "${name}" has no ports`, 'add "tcp:" or "udp:"')
  if (definition.port === undefined || ports.every((port) => typeof port === 'number')) return
  const message = `the forward "${name}" sends a range of ports to the single port ${definition.port}`
  report.keyError('forward-range-to-port', message, 'remove "port:", so that each port keeps its number')
}

function checkGuest(report: Reporter, lab: Lab, { definition: { guest }, nodes, routes, sources }: PortForward): void {
  if (findGuest(lab, guest) === null) {
    const names = selectHosts(lab, ['guests']).map((host) => host.name)
    return report.error('unknown-host', `there is no guest "${guest}"`, formatDidYouMean(guest, names, 'guest'))
  }
  const unconnected = nodes.filter((node) => routes.every((route) => route.node !== node.name))
  if (unconnected.length > 0) {
    const message = `${unconnected.map((node) => node.name).join(', ')} cannot forward to ${guest}, which has no known address in a shared network and in the family of the node's public address`
    const help = `give ${guest} a static or reserved address in a network of the node, or remove the node from "hosts"`
    return report.error('forward-without-route', message, help)
  }
  const families = sources?.flatMap(({ from }) => from ?? []).map((ip) => (ip.includes(':') ? 6 : 4))
  if (!families?.length || routes.length === 0 || routes.some(({ family }) => families.includes(family))) return
  const message = `"from" has only IPv${families[0]} addresses, which the nodes cannot forward to ${guest}`
  const help = `give ${guest} and the nodes IPv${families[0]} addresses in a shared network, or add other sources`
  report.error('forward-without-route', message, help)
}

function checkClientAddress(report: Reporter, lab: Lab, forward: PortForward): void {
  const { name, routes, nodes } = forward
  const { guest, keepClientAddress } = forward.definition
  const first = routes.find(({ node }) => node === lab.hosts[guest]?.guest?.node) ?? routes[0]
  if (first === undefined || !isClientAddressWanted(forward) || isClientAddressKept(lab, forward)) return
  const gateways = routes.filter(({ node }) => node === first.node).map(({ nodeAddress }) => nodeAddress)
  const oneNode = nodes.length > 1 ? `write  hosts: [${first.node}]  here, and ` : ''
  // Otherwise the node and its router would send traffic to each other in a loop.
  const isNodesRouter = Object.values(lab.hosts[first.node]?.addresses ?? {}).some((uplink) =>
    lab.hosts[guest]?.addresses[uplink.network]?.addresses.some(({ ip }) => uplink.gateways.includes(ip)),
  )
  const fix = isNodesRouter
    ? `remove the forward and let clients connect to ${guest} directly, because it is the gateway of ${first.node}`
    : `${oneNode}make ${first.node} the only gateway of ${guest}, with  gateway: [${gateways.join(', ')}]  next to its "address" in "${first.network}" (${first.node} must then route its outgoing traffic)`
  if (keepClientAddress === true) {
    const message = `the forward "${name}" cannot keep the client's address, because the replies of ${guest} may bypass the node`
    return report.keyError('forward-replies-bypass-node', message, `${fix}; or remove "keepClientAddress"`)
  }
  const message = `${guest} sees all mail as coming from ${first.nodeAddress}, so SPF and block lists fail, and a server that trusts its subnet is an open relay`
  const help = `${fix}; or, if the mail server does not trust the nodes, add  keepClientAddress: false`
  report.keyWarning('forward-hides-mail-sender', message, help)
}

export function findPortForwardConflicts(lab: Lab): readonly Finding[] {
  const forwards = listPortForwards(lab)
  if (forwards.length === 0) return []
  const own = firewallHostsAndOwnFlows(lab)
  // The flows of peers say what they may reach, not what listens there.
  const services = (lab.flows ?? []).filter((flow) => flow.forwarded === undefined && flow.clients === undefined)
  const all = [...(own?.flows ?? []).map(withoutBlanketRanges), ...services]
  const users = [...all, ...implicitPorts(lab)]
  return collectFindings(serviceLabPath('firewall', 'forwards'), (report) => {
    for (const forward of forwards) {
      const { name, definition, nodes, traffic } = forward
      checkPublicPorts(report.at(name), forward, users)
      users.push({ title: `the forward "${name}"`, to: nodes.map((node) => node.name), traffic })
      if (own?.hosts.includes(definition.guest)) checkExposure(report.at(name, 'guest'), forward, all)
      // Without a firewall, a guest has no rules to get around, so writing "from:" is enough to confirm the intent.
      else if (definition.from === undefined) checkExposure(report.at(name, 'guest'), forward, services)
    }
  })
}

/** A range such as 1024-65535 expresses trust in a source, and does not mean that the host uses those ports. */
function withoutBlanketRanges(flow: Flow): Flow {
  const isNarrow = (port: PortOrRange) => typeof port === 'number' || port[1] - port[0] < 30_000
  const traffic = flow.traffic.map((each) => ('ports' in each ? { ...each, ports: each.ports.filter(isNarrow) } : each))
  return { ...flow, traffic }
}

type PortUser = Pick<Flow, 'title' | 'to' | 'traffic'>

/** Ports that nodes use although no flow names them. */
function implicitPorts(lab: Lab): readonly PortUser[] {
  const nodes = listNodes(lab)
  const to = nodes.filter(runsProxmox).map(({ name }) => name)
  return [
    { title: 'corosync', to, traffic: [{ protocol: 'udp', ports: [[5405, 5412]] }] },
    { title: 'rpcbind', to, traffic: parsePortLists({ tcp: [111], udp: [111] }) },
    { title: 'DHCP', to: nodes.map(({ name }) => name), traffic: [{ protocol: 'udp', ports: [68, 546] }] },
  ]
}

function checkPublicPorts(report: Reporter, { nodes, traffic }: PortForward, users: readonly PortUser[]): void {
  const sharedNodes = ({ to }: PortUser) => nodes.map((node) => node.name).filter((node) => to.includes(node))
  for (const { protocol, ports } of traffic)
    for (const [index, port] of ports.entries()) {
      const user = users.find((each) => sharedNodes(each).length > 0 && usesPort(each.traffic, protocol, port))
      if (user === undefined) continue
      const message = `${protocol} ${[port].flat().join('-')} cannot be forwarded, because ${user.title} uses it on ${sharedNodes(user).join(', ')}`
      const help = `choose another public port, and set "port:" to the guest's port`
      report.at(protocol, index).error('forward-port-in-use', message, help)
    }
}

/** The guest sees a node as the client, so its own rules cannot keep the port private. */
function checkExposure(report: Reporter, forward: PortForward, flows: readonly Flow[]): void {
  if (forward.sources !== null) return
  const { guest } = forward.definition
  for (const { protocol, ports } of listGuestTraffic(forward))
    for (const port of ports) {
      const users = flows.filter((flow) => flow.to.includes(guest) && usesPort(flow.traffic, protocol, port))
      if (users.length === 0 || users.some(({ from }) => from === null)) continue
      const message = `the forward "${forward.name}" opens ${protocol} ${[port].flat().join('-')} of ${guest} to anywhere, although "${users[0]?.title}" is meant only for certain sources`
      const help = `list the clients under "from:", because ${guest} sees a node's address and cannot tell them apart`
      report.warning('forward-exposes-port', message, help)
    }
}

/** Compares port forwards with the ports that nodes and guests use. */
import {
  errorFinding,
  listNodes,
  runsProxmox,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Flow,
  type Lab,
} from '../../renderer.ts'
import { firewallHostsAndOwnFlows } from '../settings.ts'
import { listGuestTraffic, listPortForwards, usesPort, type PortForward } from './routes.ts'

type PortUser = Pick<Flow, 'title' | 'to' | 'traffic'>

export function findPortForwardConflicts(lab: Lab): readonly Finding[] {
  const forwards = listPortForwards(lab)
  if (forwards.length === 0) return []
  const own = firewallHostsAndOwnFlows(lab)
  // The flows of peers say what they may reach, not what listens there.
  const services = (lab.flows ?? []).filter(
    ({ forwarded, clients }) => forwarded === undefined && clients === undefined,
  )
  const all = [...(own?.flows ?? []).map(withoutBlanketRanges), ...services]
  return forwards.flatMap((forward, index) => {
    const earlier = forwards.slice(0, index).map(({ name, nodes, traffic }) => {
      return { title: `the forward "${name}"`, to: nodes.map((node) => node.name), traffic }
    })
    const isFiltered = own?.hosts.includes(forward.definition.guest) === true
    // Without a firewall, a guest has no rules to get around, so writing "from:" is enough to confirm the intent.
    const restricted = isFiltered ? all : forward.definition.from === undefined ? services : []
    return [
      ...checkPublicPorts(forward, [...all, ...implicitPorts(lab), ...earlier]),
      ...checkExposure(forward, restricted),
    ]
  })
}

/** A range such as 1024-65535 expresses trust in a source, and does not mean that the host uses those ports. */
function withoutBlanketRanges(flow: Flow): Flow {
  const traffic = flow.traffic.map((each) =>
    'ports' in each
      ? { ...each, ports: each.ports.filter((port) => typeof port === 'number' || port[1] - port[0] < 30_000) }
      : each,
  )
  return { ...flow, traffic }
}

/** Ports that nodes use although no flow names them. */
function implicitPorts(lab: Lab): readonly PortUser[] {
  const nodes = listNodes(lab)
  const to = nodes.filter(runsProxmox).map(({ name }) => name)
  return [
    { title: 'corosync', to, traffic: [{ protocol: 'udp', ports: [[5405, 5412]] }] },
    { title: 'rpcbind', to, traffic: (['tcp', 'udp'] as const).map((protocol) => ({ protocol, ports: [111] })) },
    { title: 'DHCP', to: nodes.map(({ name }) => name), traffic: [{ protocol: 'udp', ports: [68, 546] }] },
  ]
}

function checkPublicPorts({ name, nodes, traffic }: PortForward, users: readonly PortUser[]): readonly Finding[] {
  return traffic.flatMap(({ protocol, ports }) =>
    ports.flatMap((port, index) => {
      const sharedNodes = ({ to }: PortUser) => nodes.map((node) => node.name).filter((node) => to.includes(node))
      const user = users.find((each) => sharedNodes(each).length > 0 && usesPort(each.traffic, protocol, port))
      if (user === undefined) return []
      const at = serviceLabPath('firewall', 'forwards', name, protocol, index)
      const message = `${protocol} ${[port].flat().join('-')} cannot be forwarded, because ${user.title} uses it on ${sharedNodes(user).join(', ')}`
      const help = `choose another public port, and set "port:" to the guest's port`
      return [errorFinding('forward-port-in-use', at, message, help)]
    }),
  )
}

/** The guest sees a node as the client, so its own rules cannot keep the port private. */
function checkExposure(forward: PortForward, flows: readonly Flow[]): readonly Finding[] {
  const { name, definition, sources } = forward
  if (sources !== null) return []
  const { guest } = definition
  return listGuestTraffic(forward).flatMap(({ protocol, ports }) =>
    ports.flatMap((port) => {
      const users = flows.filter((flow) => flow.to.includes(guest) && usesPort(flow.traffic, protocol, port))
      if (users.length === 0 || users.some(({ from }) => from === null)) return []
      const message = `the forward "${name}" opens ${protocol} ${[port].flat().join('-')} of ${guest} to anywhere, although "${users[0]?.title}" is meant only for certain sources`
      const help = `list the clients under "from:", because ${guest} sees a node's address and cannot tell them apart`
      return [
        warningFinding('forward-exposes-port', serviceLabPath('firewall', 'forwards', name, 'guest'), message, help),
      ]
    }),
  )
}

/** The flows that the lab's firewall must allow for the peers. A drop in its table would override the peers' rules. */
import { listNodes, type Attachment, type Flow, type Host, type Lab, type Traffic } from '../../renderer.ts'
import { resolveRemoteAccess, type PeerGrant } from './access.ts'
import { createAddressSet, hasOverlap, parseAddressSpan } from './address-set.ts'
import { listUplinks } from './settings.ts'

type FlowRoute = Pick<Flow, 'from' | 'network' | 'to'>

const everyPort: readonly Traffic[] = [
  { protocol: 'tcp', ports: [[1, 65535]] },
  { protocol: 'udp', ports: [[1, 65535]] },
]

export function peerFlows(lab: Lab): readonly Flow[] {
  const access = resolveRemoteAccess(lab)
  if (access === null) return []
  const { tunnel, peers, dns } = access
  const to = listNodes(lab).map(({ name }) => name)
  const traffic: readonly Traffic[] = [{ protocol: 'udp', ports: [tunnel.port] }]
  const flows: Flow[] = [{ title: 'wireguard peers', from: null, network: null, to, traffic }]
  const clients = peers.map(({ name }) => `peer ${name}`)
  const dnsSources = peers.flatMap(({ addresses }) => addresses)
  const dnsTraffic = splitTraffic('', dns).flatMap((part) => part.traffic)
  for (const route of findRoutes(lab, dns, dnsSources))
    flows.push({ ...route, title: 'DNS for peers', traffic: dnsTraffic, clients })
  for (const { name, addresses, grants } of peers)
    for (const grant of grants) {
      const parts = splitTraffic(`peer ${name}`, grant)
      for (const route of findRoutes(lab, grant, addresses))
        for (const part of parts) flows.push({ ...route, ...part, clients: [`peer ${name}`] })
    }
  return flows
}

/**
 * Each port gets a flow with its own title. Any narrowing then removes a whole flow, which a deployment does even while
 * the peer is using it.
 */
function splitTraffic(title: string, { ports }: PeerGrant): readonly Pick<Flow, 'title' | 'traffic'>[] {
  if (ports === null) return [{ title, traffic: everyPort }]
  return (['tcp', 'udp'] as const).flatMap((protocol) =>
    ports[protocol].map((port) => ({
      title: `${title} ${protocol} ${[port].flat().join('-')}`,
      traffic: [{ protocol, ports: [port] }],
    })),
  )
}

/** The node that a peer is connected to sees the peer's address. Every other host sees that node's address. */
function findRoutes(lab: Lab, grant: PeerGrant, peerAddresses: readonly string[]): readonly FlowRoute[] {
  const nodes = listNodes(lab)
  const hosts = Object.values(lab.hosts)
  const forwarded = Object.keys(lab.networks).map((network): FlowRoute => {
    const to = hosts.filter(({ addresses }) => isReached(lab, grant, addresses[network])).map(({ name }) => name)
    const senders = nodes.filter(({ name }) => to.some((host) => host !== name))
    const isOnLink = senders.every(({ addresses }) => Object.hasOwn(addresses, network))
    const from = senders.flatMap((node) => listSourceAddresses(node, network))
    return { from, network: isOnLink ? network : null, to }
  })
  const reached = new Set([...grant.nodes, ...forwarded.flatMap(({ to }) => to)])
  const reachedNodes = nodes.map(({ name }) => name).filter((name) => reached.has(name))
  const direct = { from: peerAddresses, network: null, to: reachedNodes }
  return [direct, ...forwarded].filter(({ from, to }) => from?.length !== 0 && to.length > 0)
}

/** A guest whose DHCP address is unknown may have any address of its network. */
function isReached(lab: Lab, { addresses }: PeerGrant, attachment: Attachment | undefined): boolean {
  if (attachment === undefined) return false
  if (attachment.addresses.length > 0)
    return attachment.addresses.some(({ ip }) => hasOverlap(addresses, parseAddressSpan(ip)))
  const subnets = createAddressSet(lab.networks[attachment.network]?.subnets ?? [])
  return addresses.some((span) => span.first < span.last && hasOverlap(subnets, span))
}

function listSourceAddresses(node: Host, network: string): readonly string[] {
  const own = node.addresses[network]
  return (own === undefined ? listUplinks(node) : [own]).flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
}

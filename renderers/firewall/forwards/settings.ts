/** Turns port forwards into the nftables statements of one node. */
import { allNetworkSources, type Host, type Lab } from '../../renderer.ts'
import {
  buildNftAddressMatches,
  buildNftOriginalPortMatches,
  buildNftProtocolAndPortMatch,
} from '../../shared/formats/nft-match.ts'
import { hasIpForwarding } from '../../shared/network/ip-forwarding.ts'
import { listArrivalInterfaces } from '../../shared/network/mesh.ts'
import { nodeInterfaceNameForNetwork } from '../../shared/network/node-interface.ts'
import { isClientAddressKept } from './client-address.ts'
import { listPublicNetworks, type PortForward, type PortForwardRoute } from './routes.ts'

export type PortForwardSettings = {
  readonly destinationNat: readonly string[]
  readonly sourceNat: readonly string[]
  /** "VARIABLE INTERFACE STATEMENT". Keeps a node that routes only for its forwards from routing other traffic. */
  readonly drops: readonly string[]
  /** The kernel variables that turn forwarding on. */
  readonly variables: readonly string[]
  /** "PROTOCOL ADDRESS FIRST LAST TARGET SOURCE", from which the host finds the connections that a change affects. */
  readonly connections: readonly string[]
  /** The families in which traffic leaves by the bridge port on which it arrived. */
  readonly hairpinFamilies?: readonly (4 | 6)[]
}

const forwardingVariables = { 4: 'net.ipv4.ip_forward', 6: 'net.ipv6.conf.all.forwarding' } as const

export function portForwardSettings(lab: Lab, node: Host, forwards: readonly PortForward[]): PortForwardSettings {
  const routes = forwards.flatMap((forward) =>
    forward.routes.filter((route) => route.node === node.name).map((route) => ({ forward, route })),
  )
  const families = ([4, 6] as const).filter((family) => routes.some(({ route }) => route.family === family))
  return {
    destinationNat: routes.flatMap(({ forward, route }) => destinationNatStatements(lab, node, forward, route)),
    sourceNat: routes.flatMap(({ forward, route }) => sourceNatStatements(lab, forward, route)),
    drops: families.flatMap((family) => (hasIpForwarding(lab, node, family) ? [] : dropLines(lab, node, family))),
    variables: families.map((family) => forwardingVariables[family]),
    connections: routes.flatMap(({ forward, route }) => connectionLines(forward, route)),
    hairpinFamilies: families.filter((family) =>
      routes.some(({ forward, route }) => route.family === family && isHairpin(lab, node, forward, route)),
    ),
  }
}

function destinationNatStatements(lab: Lab, node: Host, forward: PortForward, route: PortForwardRoute): string[] {
  const ip = route.family === 4 ? 'ip' : 'ip6'
  const sources = forward.sources?.flatMap(({ from, network }) => {
    const names = network === null ? [null] : listArrivalInterfaces(lab, node, network)
    return buildNftAddressMatches('saddr', from ?? [])
      .filter(({ family }) => family === route.family)
      .flatMap(({ text }) => names.map((name) => (name === null ? `${text} ` : `iifname "${name}" ${text} `)))
  }) ?? ['']
  const destination = `${ip} daddr { ${route.publicAddresses.join(', ')} }`
  const action = `dnat ${ip} to ${formatTarget(forward, route)} comment "${forward.name}"`
  return sources.flatMap((source) =>
    forward.traffic.map((traffic) => `${source}${destination} ${buildNftProtocolAndPortMatch(traffic)} ${action}`),
  )
}

/** Clients in the guest's own networks are always translated, because the guest would reply to them directly. */
function sourceNatStatements(lab: Lab, forward: PortForward, route: PortForwardRoute): readonly string[] {
  const { name, traffic, definition } = forward
  const networks = isClientAddressKept(lab, forward) ? Object.keys(lab.hosts[definition.guest]?.addresses ?? {}) : []
  const neighbours = buildNftAddressMatches(
    'saddr',
    networks.flatMap((network) => allNetworkSources(lab, network)),
  ).find(({ family }) => family === route.family)
  const source = neighbours === undefined ? '' : ` ${neighbours.text}`
  const ip = route.family === 4 ? 'ip' : 'ip6'
  const addresses = `ct original ${ip} daddr { ${route.publicAddresses.join(', ')} } ${ip} daddr ${route.guestAddress}`
  return traffic
    .flatMap(({ protocol, ports }) => buildNftOriginalPortMatches(protocol, ports))
    .map((match) => `${addresses} ${match}${source} snat ${ip} to ${route.nodeAddress} comment "${name}"`)
}

/** With bridge netfilter, the guests' bridged traffic passes the forward hook too, and must go on. */
function dropLines(lab: Lab, node: Host, family: 4 | 6): readonly string[] {
  return Object.keys(node.addresses)
    .toSorted()
    .flatMap((network) => {
      const name = nodeInterfaceNameForNetwork(lab, node, network)
      if (name === null) return []
      const unlessBridged = lab.networks[network]?.bridge === null ? '' : ` oifname != "${name}"`
      return [`${forwardingVariables[family]} ${name} meta nfproto ipv${family} iifname "${name}"${unlessBridged} drop`]
    })
}

function isHairpin(lab: Lab, node: Host, { definition }: PortForward, { network }: PortForwardRoute): boolean {
  const isOnOtherNode = lab.hosts[definition.guest]?.guest?.node !== node.name
  return isOnOtherNode && listPublicNetworks(lab, node).includes(network)
}

function connectionLines(forward: PortForward, route: PortForwardRoute): readonly string[] {
  const sources = forward.sources
    ?.flatMap(({ from }) => from ?? [])
    .filter((ip) => ip.includes(':') === (route.family === 6))
  const ranges = forward.traffic.flatMap(({ protocol, ports }) =>
    ports.flatMap((port) => {
      const range = typeof port === 'number' ? `${port} ${port}` : port.join(' ')
      return route.publicAddresses.map((address) => `${protocol} ${address} ${range} ${formatTarget(forward, route)}`)
    }),
  )
  return ranges.flatMap((range) => (sources ?? ['any']).map((source) => `${range} ${source}`))
}

function formatTarget({ definition: { port } }: PortForward, { family, guestAddress }: PortForwardRoute): string {
  if (port === undefined) return guestAddress
  return family === 4 ? `${guestAddress}:${port}` : `[${guestAddress}]:${port}`
}

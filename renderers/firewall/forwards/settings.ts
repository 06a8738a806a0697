/** Turns port forwards into the nftables statements of one node. */
import { isHostSelected, serviceDefinition, type Host, type Lab } from '../../renderer.ts'
import { buildNftAddressMatches, buildNftProtocolAndPortMatch } from '../../shared/formats/nft-match.ts'
import { nodeInterfaceNameForNetwork } from '../../shared/network/node-interface.ts'
import { listPublicNetworks, type PortForward, type PortForwardRoute } from './routes.ts'

export type PortForwardSettings = {
  readonly destinationNat: readonly string[]
  readonly sourceNat: readonly string[]
  /** Keeps a node that routes only for its forwards from routing other traffic from the public side. */
  readonly drops: readonly string[]
  /** The kernel variables that turn forwarding on. */
  readonly variables: readonly string[]
  /** "PROTOCOL ADDRESS FIRST LAST TARGET SOURCE", from which the host finds the connections that a change affects. */
  readonly connections: readonly string[]
}

type SysctlDefinition = { readonly forwarding?: readonly string[]; readonly values?: Readonly<Record<string, object>> }

const forwardingVariables = { 4: 'net.ipv4.ip_forward', 6: 'net.ipv6.conf.all.forwarding' } as const

export function portForwardSettings(lab: Lab, node: Host, forwards: readonly PortForward[]): PortForwardSettings {
  const routes = forwards.flatMap((forward) =>
    forward.routes.filter((route) => route.node === node.name).map((route) => ({ forward, route })),
  )
  const families = ([4, 6] as const).filter((family) => routes.some(({ route }) => route.family === family))
  return {
    destinationNat: routes.flatMap(({ forward, route }) => destinationNatStatements(lab, node, forward, route)),
    sourceNat: routes.flatMap(({ forward, route }) => sourceNatStatements(forward, route)),
    drops: families.flatMap((family) => (isRouter(lab, node, family) ? [] : dropStatements(lab, node, family))),
    variables: families.map((family) => forwardingVariables[family]),
    connections: routes.flatMap(({ forward, route }) => connectionLines(forward, route)),
  }
}

function destinationNatStatements(lab: Lab, node: Host, forward: PortForward, route: PortForwardRoute): string[] {
  const ip = route.family === 4 ? 'ip' : 'ip6'
  const sources = forward.sources?.flatMap(({ from, network }) => {
    const name = network === null ? null : nodeInterfaceNameForNetwork(lab, node, network)
    return buildNftAddressMatches('saddr', from ?? [])
      .filter(({ family }) => family === route.family)
      .map(({ text }) => (name === null ? `${text} ` : `iifname "${name}" ${text} `))
  }) ?? ['']
  const destination = `${ip} daddr { ${route.publicAddresses.join(', ')} }`
  const action = `dnat ${ip} to ${formatTarget(forward, route)} comment "${forward.name}"`
  return sources.flatMap((source) =>
    forward.traffic.map((traffic) => `${source}${destination} ${buildNftProtocolAndPortMatch(traffic)} ${action}`),
  )
}

function sourceNatStatements({ name, traffic }: PortForward, route: PortForwardRoute): readonly string[] {
  const ip = route.family === 4 ? 'ip' : 'ip6'
  const addresses = `ct original ${ip} daddr { ${route.publicAddresses.join(', ')} } ${ip} daddr ${route.guestAddress}`
  return traffic.map(({ protocol, ports }) => {
    const list = ports.map((port) => [port].flat().join('-')).join(', ')
    const match = `${addresses} meta l4proto ${protocol} ct original proto-dst { ${list} }`
    return `${match} snat ${ip} to ${route.nodeAddress} comment "${name}"`
  })
}

/** With bridge netfilter, the traffic of guests on the public bridge passes the forward hook too, and must go on. */
function dropStatements(lab: Lab, node: Host, family: 4 | 6): readonly string[] {
  return listPublicNetworks(lab, node).flatMap((network) => {
    const name = nodeInterfaceNameForNetwork(lab, node, network)
    if (name === null) return []
    const unlessBridged = lab.networks[network]?.bridge === null ? '' : ` oifname != "${name}"`
    return [`meta nfproto ipv${family} iifname "${name}"${unlessBridged} drop`]
  })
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

/** Whether the lab turns forwarding on for this node, in services/sysctl.yaml or in a custom file. */
function isRouter(lab: Lab, node: Host, family: 4 | 6): boolean {
  const { forwarding = [], values = {} } = serviceDefinition<SysctlDefinition>(lab, 'sysctl') ?? {}
  const pattern = new RegExp(`^[^#\\n]*${forwardingVariables[family]}[ "=:]+1`, 'm')
  const texts = [
    ...Object.entries(values).map(([selector, variables]) => [selector, JSON.stringify(variables)] as const),
    ...Object.entries(lab.files).map(([path, text]) => [path.replace(/\/.*/, ''), text] as const),
  ]
  const selectors = texts.filter(([, text]) => pattern.test(text)).map(([selector]) => selector)
  return isHostSelected(node, [...forwarding, ...selectors])
}

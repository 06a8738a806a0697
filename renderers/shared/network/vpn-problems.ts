/** Validation that all VPN services share. The parameter `service` is the name of the VPN service. */
import { closestNameByEditDistance, formatDidYouMeanHelp } from '../did-you-mean.ts'
import {
  warningFinding,
  hostLabPath,
  errorFinding,
  keyErrorFinding,
  networkLabPath,
  listNodes,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
  type LabPath,
} from '../../renderer.ts'
import { subnetsOverlap } from './subnet.ts'
import { unknownNetworkError } from '../unknown-name.ts'
import { vpnNodesBehindNat } from './vpn.ts'
import { describePortConflict } from '../daemon-ports.ts'

/**
 * Reports a network that another service provides, an MTU that is too large, and nodes that cannot reach each other.
 */
export function validateVpnNetwork(
  lab: Lab,
  service: string,
  name: string,
  over: string,
  sizes: VpnPacketSizes = { overhead: 0, defaultMtu: 1500 },
): readonly Finding[] {
  return [
    ...mtuProblems(lab, name, over, sizes),
    ...wrongCarrierProblems(lab, service, name),
    ...(lab.networks[name]?.carrier === service ? unreachablePeerProblems(lab, name, over) : []),
    ...natPairProblems(lab, name, over),
  ]
}

interface VpnPacketSizes {
  /** The bytes that the VPN adds to each packet, if it cannot split packets itself. */
  readonly overhead: number
  readonly defaultMtu: number
}

function mtuProblems(
  { networks }: Lab,
  name: string,
  over: string,
  { overhead, defaultMtu }: VpnPacketSizes,
): readonly Finding[] {
  if (networks[name] === undefined) return []
  const [mtu, maximum] = [networks[name].mtu ?? defaultMtu, (networks[over]?.mtu ?? 1500) - overhead]
  if (mtu <= maximum) return []
  const origin = networks[name].mtu === null ? `, the default MTU of "${name}",` : ''
  const message = `packets of ${mtu} bytes${origin} are too large for "${over}", and would be fragmented or dropped`
  return [warningFinding('mtu-too-large', networkLabPath(name, 'mtu'), message, `write  mtu: ${maximum}  or less`)]
}

/** Validates the network that a VPN runs over. */
export function validateVpnUnderlayNetwork(lab: Lab, service: string, over: string, at: LabPath): readonly Finding[] {
  const network = lab.networks[over]
  if (network === undefined) return [unknownNetworkError(lab, over, at)]
  if (network.carrier !== service) return []
  return [
    errorFinding('vpn-over-vpn', at, `"${over}" is itself a ${service} VPN`, 'run the VPN over a physical network'),
  ]
}

function wrongCarrierProblems(lab: Lab, service: string, name: string): readonly Finding[] {
  const at = serviceLabPath(service, 'networks', name)
  const carrier = lab.networks[name]?.carrier
  if (carrier === service) return []
  if (carrier === undefined) {
    const help = formatDidYouMeanHelp(
      name,
      vpnNetworkNames(lab, service),
      `network with "carrier: ${service}" in networks.yaml`,
    )
    return [keyErrorFinding('unknown-network', at, `there is no network "${name}"`, help)]
  }
  const help = `set its carrier to ${service} in networks.yaml, or remove "${name}" here`
  return [keyErrorFinding('not-a-vpn', at, `the carrier of network "${name}" is ${carrier}, not ${service}`, help)]
}

function unreachablePeerProblems(lab: Lab, name: string, over: string): readonly Finding[] {
  // An unknown network is skipped here, because another check reports it at the line that names it.
  if (lab.networks[over] === undefined) return []
  const unreachable = listNodes(lab, name).filter((node) => (node.addresses[over]?.addresses.length ?? 0) === 0)
  return unreachable.map((node) => {
    const message = `${node.name} is in the VPN "${name}" but has no address in "${over}", which the other nodes use to connect to it`
    return errorFinding(
      'no-way-to-peer',
      hostLabPath(node, 'addresses', name),
      message,
      `give ${node.name} an address in "${over}"`,
    )
  })
}

/**
 * Two nodes behind different NAT routers cannot connect directly, so they lose contact whenever no other node is up.
 */
function natPairProblems(lab: Lab, name: string, over: string): readonly Finding[] {
  const natNodes = vpnNodesBehindNat(lab, name, over)
  const subnets = natNodes.map(
    (node) => node.addresses[over]?.addresses.map(({ ip, prefix }) => `${ip}/${prefix}`) ?? [],
  )
  return natNodes.flatMap((node, index) => {
    const other = natNodes.find(
      (_, otherIndex) =>
        otherIndex < index && !subnets[otherIndex]!.some((a) => subnets[index]!.some((b) => subnetsOverlap(a, b))),
    )
    if (other === undefined) return []
    const message = `${node.name} and ${other.name} have only private addresses in "${over}", so they cannot connect directly in the VPN "${name}"`
    const help = `give one of them a public address in "${over}", for example an IPv6 address`
    return [warningFinding('nodes-apart', hostLabPath(node, 'addresses', over), message, help)]
  })
}

export function findUnconfiguredVpnNetworks(
  lab: Lab,
  service: string,
  configured: readonly string[],
): readonly Finding[] {
  // If a configured name looks like a typo for a network's name, only the typo is reported and not also the missing
  // network.
  const likelyIntended = configured
    .filter((name) => lab.networks[name] === undefined)
    .map((name) => closestNameByEditDistance(name, vpnNetworkNames(lab, service)))
  return vpnNetworkNames(lab, service)
    .filter((name) => !configured.includes(name) && !likelyIntended.includes(name))
    .map((name) => {
      const message = `the carrier of network "${name}" is ${service}, but services/${service}.yaml does not list this network`
      const help = `add "${name}" with its own port to services/${service}.yaml`
      return errorFinding('network-not-carried', networkLabPath(name, 'carrier'), message, help)
    })
}

function vpnNetworkNames(lab: Lab, service: string): readonly string[] {
  const carried = Object.values(lab.networks).filter(({ carrier }) => carrier === service)
  return carried.map(({ name }) => name)
}

export function findVpnPortConflicts(
  lab: Lab,
  service: string,
  protocols: readonly ('tcp' | 'udp')[],
): readonly Finding[] {
  const { networks = {} } = serviceDefinition<{ networks?: Record<string, { port: number }> }>(lab, service) ?? {}
  return Object.entries(networks).flatMap(([name, { port }]) => {
    const hosts = listNodes(lab, name).map((node) => node.name)
    const [message] = protocols.flatMap(
      (protocol) => describePortConflict(lab, { service, hosts, protocol, port }) ?? [],
    )
    const at = serviceLabPath(service, 'networks', name, 'port')
    return message === undefined ? [] : [warningFinding('port-in-use', at, message, 'use another port')]
  })
}

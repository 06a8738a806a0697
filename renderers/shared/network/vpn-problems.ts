/** Mistakes that can be made with any carrier of networks. `service`: its name. */
import { nearest, remedyForName } from '../nearest.ts'
import {
  doubt,
  hostPlace,
  mistake,
  mistakenKey,
  networkPlace,
  nodesIn,
  servicePlace,
  type Finding,
  type Lab,
  type Place,
} from '../../renderer.ts'
import { overlap } from './subnet.ts'
import { unknownNetwork } from '../unknown-name.ts'
import { hiddenNodes } from './vpn.ts'

/** A network that is not this service's, and nodes that cannot reach each other. */
export function carrierProblems(
  lab: Lab,
  service: string,
  name: string,
  over: string,
  overhead = 0,
): readonly Finding[] {
  return [
    ...mtuProblems(lab, name, over, overhead),
    ...carriers(lab, service, name),
    ...(lab.networks[name]?.carrier === service ? members(lab, name, over) : []),
    ...apart(lab, name, over),
  ]
}

/** `overhead`: the bytes that the VPN adds to each packet, if it cannot split packets itself. */
function mtuProblems({ networks }: Lab, name: string, over: string, overhead: number): readonly Finding[] {
  const [mtu, maximum] = [networks[name]?.mtu ?? 0, (networks[over]?.mtu ?? 1500) - overhead]
  if (mtu <= maximum) return []
  const message = `packets of ${mtu} bytes do not fit through "${over}", and are fragmented or lost`
  return [doubt('mtu-too-large', networkPlace(name, 'mtu'), message, `write  mtu: ${maximum}  or less`)]
}

/** The network that a VPN runs over. */
export function wayProblems(lab: Lab, service: string, over: string, at: Place): readonly Finding[] {
  const network = lab.networks[over]
  if (network === undefined) return [unknownNetwork(lab, over, at)]
  if (network.carrier !== service) return []
  return [
    mistake('vpn-over-vpn', at, `"${over}" is itself a ${service} VPN`, 'let the VPN run over a physical network'),
  ]
}

function carriers(lab: Lab, service: string, name: string): readonly Finding[] {
  const at = servicePlace(service, 'networks', name)
  const carrier = lab.networks[name]?.carrier
  if (carrier === service) return []
  if (carrier === undefined) {
    const help = remedyForName(name, vpns(lab, service), `network with "carrier: ${service}" in networks.yaml`)
    return [mistakenKey('unknown-network', at, `there is no network "${name}"`, help)]
  }
  const help = `set its carrier to ${service} in networks.yaml, or remove "${name}" here`
  return [mistakenKey('not-a-vpn', at, `the carrier of network "${name}" is ${carrier}, not ${service}`, help)]
}

function members(lab: Lab, name: string, over: string): readonly Finding[] {
  // That there is no such network is said where it is named.
  if (lab.networks[over] === undefined) return []
  const unreachable = nodesIn(lab, name).filter((node) => (node.addresses[over]?.addresses.length ?? 0) === 0)
  return unreachable.map((node) => {
    const message = `${node.name} is in the VPN "${name}" and has no address in "${over}", through which the others connect to it`
    return mistake(
      'no-way-to-peer',
      hostPlace(node, 'addresses', name),
      message,
      `give ${node.name} an address in "${over}"`,
    )
  })
}

/** Two nodes behind routers of their own cannot connect to each other: they are apart whenever nobody else is there. */
function apart(lab: Lab, name: string, over: string): readonly Finding[] {
  const hidden = hiddenNodes(lab, name, over)
  const subnets = hidden.map((node) => node.addresses[over]?.addresses.map(({ ip, prefix }) => `${ip}/${prefix}`) ?? [])
  return hidden.flatMap((node, index) => {
    const other = hidden.find(
      (_, nth) => nth < index && !subnets[nth]!.some((a) => subnets[index]!.some((b) => overlap(a, b))),
    )
    if (other === undefined) return []
    const message = `${node.name} and ${other.name} both have only private addresses in "${over}": neither can connect to the other in the VPN "${name}"`
    const help = 'give one of them a public address there, for example an IPv6 address'
    return [doubt('nodes-apart', hostPlace(node, 'addresses', over), message, help)]
  })
}

export function uncarried(lab: Lab, service: string, named: readonly string[]): readonly Finding[] {
  // A misspelt name is one mistake, where it is written.
  const meant = named
    .filter((name) => lab.networks[name] === undefined)
    .map((name) => nearest(name, vpns(lab, service)))
  return vpns(lab, service)
    .filter((name) => !named.includes(name) && !meant.includes(name))
    .map((name) => {
      const message = `the carrier of network "${name}" is ${service}, and services/${service}.yaml does not have this network`
      const help = `add "${name}" with its own port to services/${service}.yaml`
      return mistake('network-not-carried', networkPlace(name, 'carrier'), message, help)
    })
}

function vpns(lab: Lab, service: string): readonly string[] {
  const carried = Object.values(lab.networks).filter(({ carrier }) => carrier === service)
  return carried.map(({ name }) => name)
}

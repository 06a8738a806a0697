/** Validation that all VPN services share. The parameter `service` is the name of the VPN service. */
import { findClosestName, formatDidYouMean } from '../did-you-mean.ts'
import {
  hostLabPath,
  errorFinding,
  networkLabPath,
  listNodes,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { unknownNetworkError } from '../unknown-name.ts'
import { collectFindings, type Reporter } from '../model/findings.ts'
import { setDifference } from '../model/lab-effect.ts'
import { describePortConflict } from './ports.ts'
import { subnetsOverlap } from './subnet.ts'
import { vpnNodesBehindNat } from './vpn.ts'
import { listIpsInNetwork, listCidrsInNetwork } from './attachments.ts'

interface VpnToCheck {
  readonly service: string
  readonly name: string
  readonly over: string
  /** The bytes that the VPN adds to each packet, if it cannot split packets itself. */
  readonly overhead?: number
  readonly defaultMtu?: number
}

/** Checks the network that a VPN runs over. */
export function checkVpnUnderlay(report: Reporter, lab: Lab, service: string, over: string): void {
  const network = lab.networks[over]
  if (network === undefined) report.add([unknownNetworkError(lab, over, report.location)])
  else if (network.carrier === service)
    report.error('vpn-over-vpn', `"${over}" is itself a ${service} VPN`, 'run the VPN over a physical network')
}

/** `report` is for the VPN's entry under "networks". */
export function checkVpnNetwork(report: Reporter, lab: Lab, vpn: VpnToCheck): void {
  checkMtu(report, lab, vpn)
  if (lab.networks[vpn.name]?.carrier === vpn.service) checkNodeAddresses(report, lab, vpn)
  else reportWrongCarrier(report, lab, vpn)
  checkNatPairs(report, lab, vpn)
}

function checkMtu(report: Reporter, lab: Lab, { name, over, overhead = 0, defaultMtu = 1500 }: VpnToCheck): void {
  const network = lab.networks[name]
  if (network === undefined) return
  const mtu = network.mtu ?? defaultMtu
  const maximum = (lab.networks[over]?.mtu ?? 1500) - overhead
  if (mtu <= maximum) return
  const origin = network.mtu === null ? `, the default MTU of "${name}",` : ''
  const message = `packets of ${mtu} bytes${origin} are too large for "${over}", and would be fragmented or dropped`
  report.about(networkLabPath(name, 'mtu')).warning('mtu-too-large', message, `write  mtu: ${maximum}  or less`)
}

function checkNodeAddresses(report: Reporter, lab: Lab, { name, over }: VpnToCheck): void {
  // An unknown network is skipped here, because another check reports it at the line that names it.
  if (lab.networks[over] === undefined) return
  for (const node of listNodes(lab, name)) {
    if (listIpsInNetwork(node, over).length > 0) continue
    const message = `${node.name} is in the VPN "${name}" but has no address in "${over}", which the other nodes use to connect to it`
    const help = `give ${node.name} an address in "${over}"`
    report.about(hostLabPath(node, 'addresses', name)).error('no-way-to-peer', message, help)
  }
}

function reportWrongCarrier(report: Reporter, lab: Lab, { service, name }: VpnToCheck): void {
  const carrier = lab.networks[name]?.carrier
  if (carrier === undefined) {
    const kind = `network with "carrier: ${service}" in networks.yaml`
    const help = formatDidYouMean(name, vpnNetworkNames(lab, service), kind)
    return report.keyError('unknown-network', `there is no network "${name}"`, help)
  }
  const help = `set its carrier to ${service} in networks.yaml, or remove "${name}" here`
  report.keyError('not-a-vpn', `the carrier of network "${name}" is ${carrier}, not ${service}`, help)
}

/** Two nodes behind different NAT routers cannot connect directly, so they lose contact whenever no other node is up. */
function checkNatPairs(report: Reporter, lab: Lab, { name, over }: VpnToCheck): void {
  const nodes = vpnNodesBehindNat(lab, name, over).map((node) => ({ ...node, subnets: listCidrsInNetwork(node, over) }))
  for (const [index, node] of nodes.entries()) {
    const isShared = (subnet: string) => node.subnets.some((own) => subnetsOverlap(subnet, own))
    const other = nodes.slice(0, index).find(({ subnets }) => !subnets.some(isShared))
    if (other === undefined) continue
    const message = `${node.name} and ${other.name} have only private addresses in "${over}", so they cannot connect directly in the VPN "${name}"`
    const help = `give one of them a public address in "${over}", for example an IPv6 address`
    report.about(hostLabPath(node, 'addresses', over)).warning('nodes-apart', message, help)
  }
}

export function findUnconfiguredVpnNetworks(lab: Lab, service: string, configured: readonly string[]): Finding[] {
  const carried = vpnNetworkNames(lab, service)
  // If a configured name looks like a typo for a network's name, only the typo is reported and not also the missing
  // network.
  const unknown = configured.filter((name) => lab.networks[name] === undefined)
  const likelyIntended = unknown.flatMap((name) => findClosestName(name, carried) ?? [])
  return setDifference(carried, [...configured, ...likelyIntended]).map((name) => {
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
  return collectFindings(serviceLabPath(service, 'networks'), (report) => {
    for (const [name, { port }] of Object.entries(networks)) {
      const claim = { service, hosts: listNodes(lab, name).map((node) => node.name), port }
      const [message] = protocols.flatMap((protocol) => describePortConflict(lab, { ...claim, protocol }) ?? [])
      if (message !== undefined) report.at(name, 'port').acceptableError('port-in-use', message, 'use another port')
    }
  })
}

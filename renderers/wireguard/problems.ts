/** Finds VPNs between the nodes that WireGuard cannot carry, and conflicts of their ports and interface names. */
import {
  hostLabPath,
  errorFinding,
  networkLabPath,
  listNodes,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Lab,
  type Host,
  type LabPath,
} from '../renderer.ts'
import { findUnconfiguredVpnNetworks, checkVpnUnderlay, checkVpnNetwork } from '../shared/network/vpn-problems.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import type { Network } from '../shared/model/lab.ts'
import { listIpsInNetwork } from '../shared/network/attachments.ts'
import { validatePeers } from './peers/problems.ts'
import type { WireguardService } from './schema.ts'
import {
  defaultWireguardMtu,
  peerEndpointIp,
  maxDetourNodeId,
  wireguardSettingsByHost,
  detourInterfaceName,
  type WireguardVpn,
  type WireguardPeer,
} from './settings.ts'

export function validateWireguardService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<WireguardService>(lab, 'wireguard')
  if (service === null) return findUnconfiguredVpnNetworks(lab, 'wireguard', [])
  return [...validateVpns(lab, service), ...validatePeers(lab, service)]
}

function validateVpns(lab: Lab, { over, networks = {} }: WireguardService): readonly Finding[] {
  if (over === undefined) return findUnconfiguredVpnNetworks(lab, 'wireguard', [])
  const vpns = Object.entries(networks).map(([name, definition]) => ({ ...definition, name }))
  const findings = collectFindings(serviceLabPath('wireguard'), (report) => {
    checkVpnUnderlay(report.at('over'), lab, 'wireguard', over)
    for (const { name } of vpns) {
      const sizes = { overhead: countHeaderBytes(lab, name, over), defaultMtu: defaultWireguardMtu }
      checkVpnNetwork(report.at('networks', name), lab, { service: 'wireguard', name, over, ...sizes })
    }
    report.add(findUnconfiguredVpnNetworks(lab, 'wireguard', Object.keys(networks)))
  })
  if (findings.some(({ severity }) => severity === 'error')) return findings
  return collectFindings(serviceLabPath('wireguard', 'networks'), (report) => {
    report.add(findings)
    for (const vpn of vpns) {
      checkRoutedOnly(report.about(networkLabPath(vpn.name)), lab.networks[vpn.name]!)
      checkPortConflict(report.at(vpn.name, 'port'), vpn, vpns)
      if (vpn.detours) checkDetourRequirements(report.at(vpn.name, 'detours'), lab, vpn, vpns)
      report.add(findNameClashes(lab, vpn))
    }
    for (const settings of Object.values(wireguardSettingsByHost(lab)))
      for (const vpn of Object.values(settings.vpns)) checkCommonAddressFamily(report, vpn)
  })
}

type NamedVpn = NonNullable<WireguardService['networks']>[string] & { readonly name: string }

/** The combined size of the IP, UDP and WireGuard headers. Peers connect to a node's first address. */
function countHeaderBytes(lab: Lab, name: string, over: string): number {
  return listNodes(lab, name).some((node) => listIpsInNetwork(node, over)[0]?.includes(':')) ? 80 : 60
}

function checkRoutedOnly(report: Reporter, { name, bridge, router, virtual }: Network): void {
  const message = `WireGuard routes only the nodes' own addresses, so "${name}" cannot have a bridge or a virtual IP`
  const reject = (key: string) =>
    report.at(key).error('routed-only', message, `remove "${key}", or use tinc for this network`)
  if (bridge !== null) reject('bridge')
  else if (router.length > 0) reject('router')
  else if (virtual !== undefined) reject('virtual')
}

function checkPortConflict(report: Reporter, { name, port }: NamedVpn, vpns: readonly NamedVpn[]): void {
  const needsForDetour = (vpn: NamedVpn) => vpn.detours && port > vpn.port && port <= vpn.port + maxDetourNodeId
  const other = vpns.find((vpn) => (vpn.port === port && vpn.name < name) || needsForDetour(vpn))
  const help = `use a port that differs from all other WireGuard ports by more than ${maxDetourNodeId}`
  if (other !== undefined) report.error('port-taken', `"${other.name}" already uses port ${port}`, help)
}

function checkDetourRequirements(report: Reporter, lab: Lab, { name }: NamedVpn, vpns: readonly NamedVpn[]): void {
  const help = 'meet this requirement, or remove "detours"'
  const lacks = (what: string) => report.error('no-detours', `"detours" in "${name}" requires ${what}`, help)
  const { interface: interfaceName, mtu, subnets } = lab.networks[name]!
  const first = vpns.find(({ detours }) => detours)?.name
  if (first !== name) lacks(`exclusive use of babeld, which "${first}" already uses`)
  if (listNodes(lab, name).some(({ id }) => (id ?? 0) > maxDetourNodeId))
    lacks(`node IDs of ${maxDetourNodeId} or less`)
  if ((interfaceName ?? name).length > 12) lacks('an interface name of at most 12 characters')
  if (mtu !== null && mtu < 1280) lacks('an MTU of 1280 or more')
  if (subnets.length === 0) lacks('a subnet')
}

function checkCommonAddressFamily(report: Reporter, { self, peers, over }: WireguardVpn): void {
  const isUnreachable = (peer: WireguardPeer) => (peerEndpointIp(self, peer) ?? peerEndpointIp(peer, self)) === null
  const other = peers.find((peer) => peer.host < self.host && isUnreachable(peer))
  if (other === undefined) return
  const at = hostLabPath({ name: self.host, kind: 'node' }, 'addresses', over)
  const message = `${self.host} and ${other.host} cannot reach each other in "${over}", because one has only IPv4 and the other only IPv6`
  report.about(at).error('no-way-to-peer', message, 'give one of them both an IPv4 and an IPv6 address')
}

/** Returns one finding per name that is reserved for the tunnel's detour interfaces, such as wg-2 next to wg. */
function findNameClashes(lab: Lab, vpn: NamedVpn): readonly Finding[] {
  const interfaces = listNodes(lab, vpn.name).flatMap((node) => nodeInterfaces(lab, node))
  const findings = interfaces.flatMap((other) => findNameClash(lab, vpn, other) ?? [])
  // An error on one node takes precedence over a warning on another.
  const errorsLast = findings.toSorted((a, b) => Number(a.severity === 'error') - Number(b.severity === 'error'))
  return [...new Map(errorsLast.map((finding) => [JSON.stringify(finding.at), finding])).values()]
}

interface NamedInterface {
  readonly name: string
  readonly network: string
  readonly node: Host
  readonly isTunnel: boolean
  readonly at: LabPath
}

function nodeInterfaces(lab: Lab, node: Host): readonly NamedInterface[] {
  return Object.values(node.addresses).flatMap(({ network, port }) => {
    const { interface: main = null, bridge = null, carrier } = lab.networks[network] ?? {}
    const at = main === network ? networkLabPath(network) : networkLabPath(network, 'interface')
    const names = [
      { name: main, isTunnel: carrier === 'wireguard', at },
      { name: bridge, isTunnel: false, at: networkLabPath(network, 'bridge') },
      { name: port, isTunnel: false, at: hostLabPath(node, 'addresses', network, 'port') },
    ]
    return names.flatMap(({ name, ...rest }) => (name === null ? [] : [{ name, network, node, ...rest }]))
  })
}

function findNameClash(lab: Lab, { name: network, detours, keys }: NamedVpn, other: NamedInterface): Finding | null {
  const main = lab.networks[network]?.interface ?? network
  const suffix = other.name.startsWith(`${main}-`) ? other.name.slice(main.length + 1) : ''
  if (!/^\d+$/.test(suffix)) return null
  const subject = `the interface ${other.name} of "${other.network}"`
  const help = `choose a name other than ${main}-NUMBER, for example ${main}${suffix}; if "${other.network}" is a VPN that is already deployed, remove it and deploy first`
  const peers = listNodes(lab, network).filter((node) => node !== other.node)
  const peer = peers.find(({ id }) => detourInterfaceName(main, id ?? 0) === other.name)
  if (detours && peer !== undefined) {
    const message = `${subject} has the name that "${network}" needs for rerouting through ${peer.name}`
    return errorFinding('name-of-a-detour', other.at, message, help)
  }
  const reserved = `${subject} has a name that is reserved for the rerouting interfaces of "${network}"`
  // An imported tunnel runs from its original files, which delete no interface.
  if (other.isTunnel && keys !== 'secrets') {
    const message = `${reserved}, and hosts deployed by an older version of quorate delete it whenever ${main} is reloaded`
    return errorFinding('name-of-a-detour', other.at, message, help)
  }
  if (!detours || suffix.startsWith('0') || Number(suffix) > maxDetourNodeId) return null
  return warningFinding('name-of-a-detour', other.at, `${reserved}, so babeld also runs on it`, help)
}

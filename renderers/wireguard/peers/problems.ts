/** Finds mistakes in "peers", settings of their tunnel that collide with the lab, and endpoints that cannot work. */
import {
  selectHosts,
  serviceLabPath,
  listNodes,
  serviceDefinition,
  setDifference,
  type Finding,
  type Lab,
  type Host,
} from '../../renderer.ts'
import { isHostOrGroup } from '../../shared/model/lab.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import { hasUnknownAddress, nodeInterfaceName } from '../../shared/network/attachments.ts'
import { isIpAddressOrCidr, isIpAddress, isPrivateAddress, subnetsOverlap } from '../../shared/network/subnet.ts'
import type { WireguardService } from '../schema.ts'
import { peerInterfaceName } from '../../shared/network/vpn.ts'
import { unknownHostError, listHostAndGroupNames } from '../../shared/unknown-name.ts'
import { maxDetourNodeId } from '../settings.ts'
import { collectFindings, keyWarningFinding, type Reporter } from '../../shared/model/findings.ts'
import { checkPortRanges } from '../../shared/network/ports.ts'
import { findExcludedAddresses, listCorosyncVpns, listTargetAddresses } from './access.ts'
import {
  createAddressSet,
  formatAddress,
  parseAddressSpan,
  subtractAddresses,
  listSubnets,
  type AddressSet,
} from './address-set.ts'
import {
  listPeerDefinitions,
  peerTunnelAddress,
  readPeerTunnel,
  tunnelIpv6Subnet,
  findNodeEndpoint,
  formatEndpoint,
  type PeerDefinition,
  type PeerTunnel,
} from './tunnel.ts'

export function validatePeers(lab: Lab, service: WireguardService): readonly Finding[] {
  const peers = listPeerDefinitions(lab)
  if (peers.length === 0) return warnIfUnused(service)
  const tunnel = readPeerTunnel(lab)
  const excluded = findExcludedAddresses(lab, tunnel)
  return collectFindings(serviceLabPath('wireguard', 'peers'), (report) => {
    checkTunnel(report, lab, service, tunnel)
    checkDuplicateKeys(report, lab)
    checkAddresses(report, lab, tunnel)
    for (const [name, { reach }] of peers)
      for (const [index, entry] of reach.entries()) checkEntry(report.at(name, 'reach', index), lab, excluded, entry)
  })
}

function warnIfUnused({ networks, peers, remoteAccess }: WireguardService): readonly Finding[] {
  if (peers !== undefined || (networks !== undefined && remoteAccess === undefined)) return []
  const key = remoteAccess === undefined ? 'over' : 'remoteAccess'
  const help = key === 'over' ? 'add "networks" or "peers", or delete this file' : 'add "peers", or remove this key'
  return [keyWarningFinding('no-peers', serviceLabPath('wireguard', key), `"${key}" has no effect`, help)]
}

function checkTunnel(report: Reporter, lab: Lab, service: WireguardService, tunnel: PeerTunnel): void {
  const settings = report.about(serviceLabPath('wireguard', 'remoteAccess'))
  // A default has no line of its own, so it is reported at "peers".
  checkSubnet(service.remoteAccess?.subnet === undefined ? report : settings.at('subnet'), lab, tunnel)
  checkPort(service.remoteAccess?.port === undefined ? report : settings.at('port'), lab, service, tunnel)
  checkReservedNames(report, lab, service)
  for (const [index, ip] of (tunnel.dns ?? []).entries())
    if (!isIpAddress(ip) || !isIpAddressOrCidr(ip))
      settings.at('dns', index).error('not-an-address', `"${ip}" is not an IP address`, 'write one such as 10.0.1.53')
  const nodeNames = listNodes(lab).map(({ name }) => name)
  const overridden = Object.keys(tunnel.endpoints)
  for (const name of setDifference(overridden, nodeNames))
    report.add([unknownHostError(nodeNames, name, settings.at('endpoints', name).location)])
  for (const node of listNodes(lab))
    checkEndpoint(overridden.includes(node.name) ? settings.at('endpoints', node.name) : report, lab, tunnel, node)
}

const defaultK3sRanges = { pods: '10.42.0.0/16', services: '10.43.0.0/16' }

function checkSubnet(report: Reporter, lab: Lab, { subnet }: PeerTunnel): void {
  const [canonical] = listSubnets(createAddressSet([subnet]))
  if (canonical !== subnet)
    return report.error('not-a-subnet', `${subnet} is not the start of its subnet`, `write ${canonical}`)
  for (const [used, owner] of listUsedSubnets(lab)) {
    const [own, help] = used.includes(':')
      ? [tunnelIpv6Subnet, `choose another subnet for ${owner}`]
      : [subnet, 'set  remoteAccess: { subnet: SUBNET }  to a private subnet that the lab does not use']
    if (!subnetsOverlap(own, used)) continue
    // k3s may not have assigned the overlapping addresses yet, so such a lab can work.
    const severity = owner === 'k3s' && !Object.values(defaultK3sRanges).includes(used) ? 'warning' : 'error'
    return report[severity]('subnets-overlap', `the peers' subnet ${own} overlaps ${used} of ${owner}`, help)
  }
}

function listUsedSubnets(lab: Lab): readonly [subnet: string, owner: string][] {
  const used: [string, string][] = []
  for (const { name, subnets } of Object.values(lab.networks))
    for (const subnet of subnets) used.push([subnet, `"${name}"`])
  for (const host of Object.values(lab.hosts))
    for (const { addresses } of Object.values(host.addresses))
      for (const { ip, prefix } of addresses) used.push([`${ip}/${prefix}`, host.name])
  const { subnets = [] } = serviceDefinition<{ readonly subnets?: readonly string[] }>(lab, 'zerotier') ?? {}
  for (const subnet of subnets.filter(isIpAddressOrCidr)) used.push([subnet, 'ZeroTier'])
  const k3s = serviceDefinition<Partial<typeof defaultK3sRanges>>(lab, 'k3s')
  const { pods, services } = { ...defaultK3sRanges, ...k3s }
  if (k3s !== null) for (const subnet of [pods, services].filter(isIpAddressOrCidr)) used.push([subnet, 'k3s'])
  return used
}

type VpnPorts = { readonly networks?: Readonly<Record<string, { readonly port: number }>> }

function checkPort(report: Reporter, lab: Lab, { networks = {} }: WireguardService, tunnel: PeerTunnel): void {
  const checkRange = (owner: string, first: number, last = first) => {
    if (tunnel.port < first || last < tunnel.port) return
    const message = `the peers' port ${tunnel.port} is taken, because ${owner} uses UDP ${first === last ? first : `${first}–${last}`}`
    report.error('port-taken', message, 'set  remoteAccess: { port: PORT }  to a free port')
  }
  for (const [name, { port, detours }] of Object.entries(networks))
    checkRange(`the VPN "${name}"`, port, detours ? port + maxDetourNodeId : port)
  const tinc = serviceDefinition<VpnPorts>(lab, 'tinc')?.networks ?? {}
  for (const [name, { port }] of Object.entries(tinc)) checkRange(`the VPN "${name}"`, port)
  if ('corosync' in lab.services) checkRange('corosync', 5405, 5412)
  if ('dnsmasq' in lab.services) for (const port of [53, 67]) checkRange('dnsmasq', port)
  if ('k3s' in lab.services) checkRange('k3s', 8472)
  if ('zerotier' in lab.services) checkRange('zerotier', 9993)
}

function checkReservedNames(report: Reporter, lab: Lab, { networks = {} }: WireguardService): void {
  const taken = Object.keys(lab.networks).find(
    (network) =>
      (network === 'peers' && Object.hasOwn(networks, network)) ||
      listNodes(lab).some((node) => nodeInterfaceName(lab, node, network) === peerInterfaceName),
  )
  if (taken === undefined) return
  const message = `the network "${taken}" has a name that the peers need: "peers" for their keys, or ${peerInterfaceName} for their interface`
  report.keyError('name-taken', message, 'rename the network or its interface')
}

function checkEndpoint(report: Reporter, lab: Lab, tunnel: PeerTunnel, node: Host): void {
  const endpoint = findNodeEndpoint(lab, tunnel, node)
  const { address, port } = endpoint
  const text = formatEndpoint(endpoint)
  const help = `forward a UDP port of your router to port ${tunnel.port} of ${node.name}, and set  remoteAccess: { endpoints: { ${node.name}: 'ADDRESS:PORT' } }`
  if (port < 1 || port > 65535 || (/^[\d.]*$|:/.test(address) && !isIpAddress(address))) {
    const format = 'write a DNS name or an IP address in remoteAccess.endpoints, such as vpn.example.com:51801'
    return report.error('not-an-endpoint', `"${text}" is not a valid endpoint for ${node.name}`, format)
  }
  const first = listNodes(lab).find((other) => formatEndpoint(findNodeEndpoint(lab, tunnel, other)) === text)
  if (first !== node)
    return report.error('endpoint-taken', `${node.name} has the same endpoint as ${first?.name}, ${text}`, help)
  if (Object.hasOwn(tunnel.endpoints, node.name) || !isIpAddress(address) || !isPrivateAddress(address)) return
  const message = `peers connect to ${node.name} at the private address ${address}, which does not work from the internet`
  report.keyWarning('private-endpoint', message, help)
}

/** WireGuard identifies a peer by its key, so it would merge the two. */
function checkDuplicateKeys(report: Reporter, lab: Lab): void {
  const help = 'generate a key on each device:  wg genkey | tee private.key | wg pubkey'
  const owners = new Map<string, string>()
  for (const [name, { publicKey }] of listPeerDefinitions(lab)) {
    const owner = owners.get(publicKey)
    if (owner === undefined) owners.set(publicKey, name)
    else report.at(name, 'publicKey').error('key-taken', `${name} has the same key as ${owner}`, help)
  }
}

function checkAddresses(report: Reporter, lab: Lab, tunnel: PeerTunnel): void {
  const { first, last } = parseAddressSpan(tunnel.subnet)
  const free = `a free address from ${formatAddress(4, first + 2n)} to ${formatAddress(4, last - 1n)}`
  const owners = new Map<string, string>()
  for (const [name, peer] of listPeerDefinitions(lab)) {
    const address = peerTunnelAddress(tunnel, name, peer)
    const value = parseAddressSpan(address).first
    if (value < first + 2n || value >= last) {
      const message = `${address} is not available to peers in ${tunnel.subnet}`
      report.at(name, 'address').error('outside-subnet', message, `write ${free}`)
    } else if (owners.has(address)) {
      const message = `${name} and ${owners.get(address)} have the same address in the tunnel, ${address}`
      report.at(name).keyError('address-taken', message, `set "address" of the new peer to ${free}`)
    } else owners.set(address, name)
  }
}

function checkEntry(report: Reporter, lab: Lab, excluded: AddressSet, entry: PeerDefinition['reach'][number]): void {
  if (typeof entry === 'string') return checkTarget(report, lab, excluded, entry)
  for (const [index, target] of entry.to.entries()) checkTarget(report.at('to', index), lab, excluded, target)
  checkPortRanges(report, entry)
}

function checkTarget(report: Reporter, lab: Lab, excluded: AddressSet, target: string): void {
  const isNetwork = Object.hasOwn(lab.networks, target)
  const hosts = selectHosts(lab, [target])
  if (isNetwork && hosts.length > 0) {
    const message = `"${target}" is ambiguous, because it names both a network and a host or group`
    return report.error('target-is-two', message, 'list the hosts individually, or use the subnet of the network')
  }
  if (!isNetwork && hosts.length === 0 && !isIpAddressOrCidr(target)) {
    if (isHostOrGroup(lab, target)) return
    const help = formatDidYouMean(target, [...Object.keys(lab.networks), ...listHostAndGroupNames(lab)], 'target')
    return report.error('unknown-target', `"${target}" is not a host, group, network, address or subnet`, help)
  }
  if (listCorosyncVpns(lab).includes(target)) {
    const message = `"${target}" is corosync's VPN, which never carries the traffic of peers`
    return report.error('corosync-vpn', message, 'write "nodes" to reach the nodes at their other addresses')
  }
  const isEmpty =
    hosts.every(({ kind }) => kind !== 'node') &&
    subtractAddresses(createAddressSet(listTargetAddresses(lab, target)), excluded).length === 0
  const unknown = hosts.find(({ addresses }) => Object.values(addresses).some(hasUnknownAddress))
  if (unknown !== undefined) {
    const message = `peers cannot be allowed to reach ${unknown.name}, because its DHCP address is unknown`
    const help = `list its whole network, or reserve an address and write  { dhcp: true, address: ADDRESS }  in guests/${unknown.name}.yaml`
    report[isEmpty ? 'error' : 'warning']('target-without-address', message, help)
  } else if (isEmpty) {
    const message = `"${target}" has no address that peers can reach, because the nodes' endpoints, corosync's VPN and other peers are excluded`
    report.warning('target-without-address', message, 'list a host or a network of the lab instead')
  }
}

/** Finds settings of the peers' tunnel that collide with the rest of the lab, and endpoints that cannot work. */
import {
  errorFinding,
  keyErrorFinding,
  listNodes,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
  type LabPath,
} from '../../renderer.ts'
import { nodeInterfaceNameForNetwork } from '../../shared/network/node-interface.ts'
import { peerInterfaceName } from '../../shared/network/peer-interface.ts'
import { isIpAddress, isIpAddressOrCidr, isPrivateAddress, subnetsOverlap } from '../../shared/network/subnet.ts'
import { unknownHostError } from '../../shared/unknown-name.ts'
import type { WireguardService } from '../schema.ts'
import { maxNodeIdForWireguardRerouting } from '../settings.ts'
import { createAddressSet, listSubnets } from './address-set.ts'
import { findNodeEndpoint, formatEndpoint } from './endpoints.ts'
import { tunnelIpv6Subnet, type PeerTunnel } from './tunnel.ts'

type VpnPorts = { readonly networks?: Readonly<Record<string, { readonly port: number }>> }

const defaultK3sRanges = { pods: '10.42.0.0/16', services: '10.43.0.0/16' }

export function validatePeerTunnel(lab: Lab, service: WireguardService, tunnel: PeerTunnel): readonly Finding[] {
  // A default has no line of its own.
  const at = (key: keyof PeerTunnel): LabPath =>
    service.remoteAccess?.[key] === undefined
      ? serviceLabPath('wireguard', 'peers')
      : serviceLabPath('wireguard', 'remoteAccess', key)
  const nodes = listNodes(lab)
  const nodeNames = nodes.map(({ name }) => name)
  return [
    ...checkSubnet(lab, tunnel, at('subnet')),
    ...checkPort(lab, service, tunnel, at('port')),
    ...checkReservedNames(lab, service),
    ...(tunnel.dns ?? []).flatMap((ip, index) => {
      const location = serviceLabPath('wireguard', 'remoteAccess', 'dns', index)
      return isIpAddress(ip) && isIpAddressOrCidr(ip)
        ? []
        : [errorFinding('not-an-address', location, `"${ip}" is not an IP address`, 'write one such as 10.0.1.53')]
    }),
    ...Object.keys(tunnel.endpoints)
      .filter((name) => !nodeNames.includes(name))
      .map((name) => unknownHostError(nodeNames, name, serviceLabPath('wireguard', 'remoteAccess', 'endpoints', name))),
    ...nodes.flatMap((node) => checkEndpoint(lab, tunnel, node)),
  ]
}

function checkSubnet(lab: Lab, { subnet }: PeerTunnel, at: LabPath): readonly Finding[] {
  const [canonical] = listSubnets(createAddressSet([subnet]))
  if (canonical !== subnet)
    return [errorFinding('not-a-subnet', at, `${subnet} is not the start of its subnet`, `write ${canonical}`)]
  const taken = listUsedSubnets(lab).find(([used]) =>
    [subnet, tunnelIpv6Subnet].some((own) => subnetsOverlap(own, used)),
  )
  if (taken === undefined) return []
  const [used, owner] = taken
  const [own, help] = used.includes(':')
    ? [tunnelIpv6Subnet, `choose another subnet for ${owner}`]
    : [subnet, 'set  remoteAccess: { subnet: SUBNET }  to a private subnet that the lab does not use']
  // k3s may not have assigned the overlapping addresses yet, so such a lab can work.
  const report = owner === 'k3s' && !Object.values(defaultK3sRanges).includes(used) ? warningFinding : errorFinding
  return [report('subnets-overlap', at, `the peers' subnet ${own} overlaps ${used} of ${owner}`, help)]
}

function listUsedSubnets(lab: Lab): readonly (readonly [subnet: string, owner: string])[] {
  const { subnets: zerotier = [] } = serviceDefinition<{ readonly subnets?: readonly string[] }>(lab, 'zerotier') ?? {}
  const ranges = serviceDefinition<{ readonly pods?: string; readonly services?: string }>(lab, 'k3s')
  const k3s =
    ranges === null ? [] : [ranges.pods ?? defaultK3sRanges.pods, ranges.services ?? defaultK3sRanges.services]
  return [
    ...Object.values(lab.networks).flatMap(({ name, subnets }) => subnets.map((each) => [each, `"${name}"`] as const)),
    ...Object.values(lab.hosts).flatMap(({ name, addresses }) =>
      Object.values(addresses).flatMap((each) =>
        each.addresses.map(({ ip, prefix }) => [`${ip}/${prefix}`, name] as const),
      ),
    ),
    ...zerotier.filter(isIpAddressOrCidr).map((each) => [each, 'ZeroTier'] as const),
    ...k3s.filter(isIpAddressOrCidr).map((each) => [each, 'k3s'] as const),
  ]
}

function checkPort(lab: Lab, { networks = {} }: WireguardService, tunnel: PeerTunnel, at: LabPath): readonly Finding[] {
  const tinc = Object.entries(serviceDefinition<VpnPorts>(lab, 'tinc')?.networks ?? {})
  const fixed = [
    ['corosync', 5405, 5412],
    ['dnsmasq', 53, 53],
    ['dnsmasq', 67, 67],
    ['k3s', 8472, 8472],
    ['zerotier', 9993, 9993],
  ] as const
  const used = [
    ...Object.entries(networks).map(
      ([name, { port, detours }]) =>
        [`the VPN "${name}"`, port, port + (detours === true ? maxNodeIdForWireguardRerouting : 0)] as const,
    ),
    ...tinc.map(([name, { port }]) => [`the VPN "${name}"`, port, port] as const),
    ...fixed.filter(([service]) => Object.hasOwn(lab.services, service)),
  ]
  return used
    .filter(([, first, last]) => first <= tunnel.port && tunnel.port <= last)
    .map(([owner, first, last]) => {
      const message = `the peers' port ${tunnel.port} is taken, because ${owner} uses UDP ${first === last ? first : `${first}–${last}`}`
      return errorFinding('port-taken', at, message, 'set  remoteAccess: { port: PORT }  to a free port')
    })
}

function checkReservedNames(lab: Lab, { networks = {} }: WireguardService): readonly Finding[] {
  const taken = Object.keys(lab.networks).find(
    (network) =>
      (network === 'peers' && Object.hasOwn(networks, network)) ||
      listNodes(lab).some((node) => nodeInterfaceNameForNetwork(lab, node, network) === peerInterfaceName),
  )
  if (taken === undefined) return []
  const message = `the network "${taken}" has a name that the peers need: "peers" for their keys, or ${peerInterfaceName} for their interface`
  return [
    keyErrorFinding('name-taken', serviceLabPath('wireguard', 'peers'), message, 'rename the network or its interface'),
  ]
}

function checkEndpoint(lab: Lab, tunnel: PeerTunnel, node: Host): readonly Finding[] {
  const endpoint = findNodeEndpoint(lab, tunnel, node)
  const { address, port } = endpoint
  const text = formatEndpoint(endpoint)
  const isSet = Object.hasOwn(tunnel.endpoints, node.name)
  const at = serviceLabPath('wireguard', ...(isSet ? ['remoteAccess', 'endpoints', node.name] : ['peers']))
  const help = `forward a UDP port of your router to port ${tunnel.port} of ${node.name}, and set  remoteAccess: { endpoints: { ${node.name}: 'ADDRESS:PORT' } }`
  if (port < 1 || port > 65535 || (/^[\d.]*$|:/.test(address) && !isIpAddress(address))) {
    const format = 'write a DNS name or an IP address in remoteAccess.endpoints, such as vpn.example.com:51801'
    return [errorFinding('not-an-endpoint', at, `"${text}" is not a valid endpoint for ${node.name}`, format)]
  }
  const first = listNodes(lab).find((other) => formatEndpoint(findNodeEndpoint(lab, tunnel, other)) === text)
  if (first !== node)
    return [errorFinding('endpoint-taken', at, `${node.name} has the same endpoint as ${first?.name}, ${text}`, help)]
  if (isSet || !isIpAddress(address) || !isPrivateAddress(address)) return []
  const message = `peers connect to ${node.name} at the private address ${address}, which does not work from the internet`
  return [{ ...warningFinding('private-endpoint', at, message, help), onKey: true }]
}

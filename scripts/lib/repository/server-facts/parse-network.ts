/** Finds a server's NIC, bridge, addresses and gateways in the output of `ip -json`. */
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import { formatUntrustedValueForMessage as quote } from '../../definition/display-value.ts'
import { isIpInSubnet, parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import type { ServerGateway, ServerNetworkFacts } from './facts.ts'
import {
  asJsonObject,
  asJsonObjects,
  asJsonString,
  parseUntrustedJson,
  type UntrustedJsonObject,
} from './json-values.ts'
import { malformedReportError, needsImportError } from './server-failures.ts'

interface KernelLink {
  readonly name: string
  /** Such as "bridge" or "bond". Empty for a physical NIC. */
  readonly kind: string
  readonly master: string
  readonly mtu: number
  readonly isVlanAware: boolean
  /** Only those with global scope. */
  readonly addresses: readonly KernelAddress[]
}

interface KernelAddress {
  readonly ip: string
  readonly cidr: string
  readonly family: 4 | 6
  /** From DHCP or a router advertisement. */
  readonly isDynamic: boolean
}

/** The bridge ports that Proxmox VE creates for guests. */
const guestPortPattern = /^(?:veth|tap|fwpr|fwln)\d+[ip]\d+$/

/** Throws a FailureError if the report is malformed, or if the network is more than one NIC with static addresses. */
export function parseServerNetwork(report: ReadonlyMap<string, string>, login: SshEndpoint): ServerNetworkFacts {
  const links = asJsonObjects(parseUntrustedJson(report.get('links'))).map(parseLink)
  const routes4 = parseUntrustedJson(report.get('routes4'))
  if (links.length === 0 || !Array.isArray(routes4)) throw malformedReportError(login, 'its addresses and routes')
  const routes6 = parseUntrustedJson(report.get('routes6'))
  const routes = [preferredRoute(routes4), preferredRoute(routes6)].filter((route) => route !== undefined)
  // The server does not have the login address if that is a DNS name or is behind NAT.
  const loginIps = [login.address, parseIpAddress(report.get('connection')?.split(' ')[2] ?? '')?.ip]
  const link =
    links.find(({ addresses }) => addresses.some(({ ip }) => loginIps.includes(ip))) ??
    links.find(({ name }) => name === routes[0]?.['dev'])
  if (link === undefined) throw needsImportError(login, 'no interface has that address or a default route')
  const nic = findNic(link, links, login)
  if (![link, nic].every(({ name }) => /^[A-Za-z][\w.-]{0,14}$/.test(name)))
    throw malformedReportError(login, 'the name of its NIC')
  const addresses = link.addresses
    .filter(({ isDynamic }) => !isDynamic)
    .toSorted((a, b) => a.family - b.family || Number(loginIps.includes(b.ip)) - Number(loginIps.includes(a.ip)))
  const hasLease = link.addresses.some(({ family, isDynamic }) => family === 4 && isDynamic)
  if (hasLease || addresses.length === 0 || isConfiguredForDhcp(link, report.get('interfaces') ?? ''))
    throw needsImportError(login, `${link.name} gets its address from DHCP or a router advertisement`)
  return {
    nic: nic.name,
    bridge: nic === link ? null : link.name,
    mtu: link.mtu,
    addresses: addresses.map(({ cidr }) => cidr),
    gateways: routes.flatMap((route) => parseGateway(route, link, addresses, login)),
    warnings: links.flatMap((each) =>
      each.addresses
        .filter((address) => !addresses.includes(address))
        .map(({ cidr }) => `The lab leaves out the address ${cidr} on ${quote(each.name)} of ${login.address}.`),
    ),
  }
}

function parseLink(link: UntrustedJsonObject): KernelLink {
  const info = asJsonObject(link['linkinfo'])
  return {
    name: asJsonString(link['ifname']),
    kind: asJsonString(info['info_kind']),
    master: asJsonString(link['master']),
    mtu: Number.isInteger(link['mtu']) ? Number(link['mtu']) : 1500,
    isVlanAware: asJsonObject(info['info_data'])['vlan_filtering'] === 1,
    addresses: asJsonObjects(link['addr_info']).flatMap(parseAddress),
  }
}

function parseAddress({ local, prefixlen, scope, dynamic, address: peer }: UntrustedJsonObject): KernelAddress[] {
  if (scope !== 'global' || typeof prefixlen !== 'number') return []
  const parsed = parseIpAddress(`${asJsonString(local)}/${prefixlen}`)
  if (parsed === null) return []
  const { ip, family } = parsed
  // On a point-to-point address, the prefix length belongs to the peer.
  const prefix = peer === undefined ? prefixlen : family === 4 ? 32 : 128
  return [{ ip, family, cidr: `${ip}/${prefix}`, isDynamic: dynamic === true }]
}

/** Leaves out routes from router advertisements, and those that drop traffic. */
function preferredRoute(routes: unknown): UntrustedJsonObject | undefined {
  const metric = (route: UntrustedJsonObject) => (typeof route['metric'] === 'number' ? route['metric'] : 0)
  return asJsonObjects(routes)
    .filter(({ protocol, type }) => protocol !== 'ra' && type === undefined)
    .toSorted((a, b) => metric(a) - metric(b))[0]
}

function findNic(link: KernelLink, links: readonly KernelLink[], login: SshEndpoint): KernelLink {
  if (link.isVlanAware) throw needsImportError(login, `the bridge ${quote(link.name)} is VLAN-aware`)
  const ports =
    link.kind === 'bridge'
      ? links.filter(({ name, master }) => master === link.name && !guestPortPattern.test(name))
      : [link]
  const [nic] = ports
  if (nic === undefined || ports.length > 1)
    throw needsImportError(login, `the bridge ${quote(link.name)} has ${ports.length} NICs instead of one`)
  // A server that is itself a container has a veth as its NIC.
  if (nic.kind === '' || nic.kind === 'veth') return nic
  throw needsImportError(login, `its address is on ${quote(nic.name)}, an interface of type ${quote(nic.kind)}`)
}

/** Some DHCP clients add their address without a lifetime, so the kernel does not mark it as dynamic. */
function isConfiguredForDhcp({ name }: KernelLink, interfaces: string): boolean {
  return [...interfaces.matchAll(/^[ \t]*iface[ \t]+(\S+)[ \t]+inet[ \t]+dhcp\b/gm)].some(([, iface]) => iface === name)
}

function parseGateway(
  route: UntrustedJsonObject,
  link: KernelLink,
  addresses: readonly KernelAddress[],
  login: SshEndpoint,
): readonly ServerGateway[] {
  const gateway = parseIpAddress(asJsonString(route['gateway']))
  if (gateway === null) throw needsImportError(login, 'its default route does not have exactly one gateway')
  if (route['dev'] !== link.name)
    throw needsImportError(login, `its address is on ${link.name}, but its gateway is on ${quote(route['dev'])}`)
  const sameFamily = addresses.filter(({ family }) => family === gateway.family)
  if (sameFamily.length === 0) return []
  return [{ address: gateway.ip, onLink: !sameFamily.some(({ cidr }) => isIpInSubnet(gateway.ip, cidr)) }]
}

/** Turns the output of report-facts.sh into facts. The output is untrusted, so only validated values are returned. */
import { debianReleases, parseDebianRelease, type DebianRelease } from '../../../../renderers/shared/model/lab.ts'
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import { showValue as quote } from '../../../../renderers/shared/display-value.ts'
import { parseIpAddress, isIpInSubnet } from '../../../../renderers/shared/network/subnet.ts'
import base from '../../definition/schema/base.schema.json' with { type: 'json' }
import { unique } from '../../../../renderers/shared/collections.ts'
import { chooseStorage, listNodeStorages, type NodeStorage } from '../../inventory/guest-storages.ts'
import { parsePmxcfsMembersFile } from '../../proxmox/cluster/quorum.ts'
import { malformedReportError, needsImportError, serverError } from './server-failures.ts'

export interface ServerFacts extends ServerNetworkFacts, ServerProxmoxFacts {
  /** The host name without a domain. It is a valid node name. */
  readonly name: string
  readonly platform: 'proxmox' | 'debian'
  /** It also determines the version of Proxmox VE. */
  readonly debian: DebianRelease
  /** Without loopback addresses, which guests and other nodes cannot use. */
  readonly dnsServers: readonly string[]
  /** The memory that the kernel can use, which is a little less than what is installed. */
  readonly memoryMiB: number
}

export interface ServerNetworkFacts {
  /** The physical interface, such as "eno1". */
  readonly nic: string
  /** The bridge that has the addresses, such as "vmbr0". Null if the NIC itself has them. */
  readonly bridge: string | null
  readonly mtu: number
  /** The static addresses in CIDR notation. IPv4 comes first, and within a family the address of the login. */
  readonly addresses: readonly string[]
  /** The default gateways: at most one per address family, IPv4 first. Empty if there is no default route. */
  readonly gateways: readonly ServerGateway[]
  /** Sentences for the user about settings that the server has and these facts leave out. */
  readonly warnings: readonly string[]
}

export interface ServerGateway {
  readonly address: string
  /** Whether the gateway is outside the prefixes of all addresses, as at Hetzner and OVH. */
  readonly onLink: boolean
}

/** On Debian, the lists are empty and the storages are null. */
export interface ServerProxmoxFacts {
  /** The storages that are enabled on this node. */
  readonly storages: readonly NodeStorage[]
  /** The best storage for container disks, such as "local-lvm". Null if none takes them. */
  readonly containerStorage: string | null
  /** The best storage for container templates, such as "local" or "local-btrfs". Null if none takes them. */
  readonly templateStorage: string | null
  /** In ascending order. */
  readonly usedVmids: readonly number[]
}

/** What `init --import` needs besides the files that the import reads. */
export interface ServerIdentity extends Pick<ServerFacts, 'name' | 'dnsServers' | 'usedVmids'> {
  /** The kernel's default gateways, which are in no file if they come from DHCP. */
  readonly gateways: readonly string[]
  /** By name, the addresses of the nodes in the server's Proxmox VE cluster, as far as it knows them. */
  readonly memberAddresses: ReadonlyMap<string, string>
}

/** The decoded text of each fact, by name. */
type Report = ReadonlyMap<string, string>

const noProxmox: ServerProxmoxFacts = { storages: [], containerStorage: null, templateStorage: null, usedVmids: [] }

/** Throws a FailureError (exit 4) if the output is malformed or init cannot describe the server. */
export function parseServerReport(output: string, login: SshEndpoint): ServerFacts {
  const report = decodeReport(output, login)
  const debian = parseRelease(report.get('os-release') ?? '', login)
  if (report.has('cluster')) throw needsImportError(login, 'it is already in a cluster')
  const name = parseHostName(report)
  if (!isValidHostName(name)) throw needsImportError(login, `its host name ${quote(name)} is not a valid node name`)
  const memoryKiB = /^MemTotal: +(\d{1,15}) kB$/m.exec(report.get('meminfo') ?? '')?.[1]
  if (memoryKiB === undefined) throw malformedReportError(login, 'its memory')
  return {
    name,
    platform: report.has('proxmox') ? 'proxmox' : 'debian',
    debian,
    memoryMiB: Math.floor(Number(memoryKiB) / 1024),
    ...parseServerNetwork(report, login),
    dnsServers: parseDnsServers(report),
    ...(report.has('proxmox') ? parseServerProxmox(report, name, login) : noProxmox),
  }
}

/** Accepts any network configuration. Throws a FailureError (exit 4) if the server cannot be imported. */
export function parseServerIdentity(output: string, login: SshEndpoint): ServerIdentity {
  const report = decodeReport(output, login)
  const hostName = parseHostName(report)
  const isProxmox = report.has('proxmox')
  // Any other server may be a guest, whose name in a lab has no capitals.
  const name = isProxmox ? hostName : hostName.toLowerCase()
  if (!isValidHostName(name)) {
    const what = `the host name ${quote(hostName)} of ${login.address} is not valid in a lab`
    const next = 'give the server a host name that has only letters, digits and hyphens'
    throw serverError('node-identity-mismatch', login, what, next)
  }
  const routes = ['routes4', 'routes6'].map((key) => preferredRoute(parseUntrustedJson(report.get(key))))
  const members = [...parsePmxcfsMembersFile(report.get('members')).addresses]
  return {
    name,
    gateways: routes.flatMap((route) => parseIpAddress(asJsonString(route?.['gateway']))?.ip ?? []),
    dnsServers: parseDnsServers(report),
    usedVmids: isProxmox ? parseServerProxmox(report, name, login).usedVmids : [],
    memberAddresses: new Map(members.filter(([, ip]) => parseIpAddress(ip)?.prefix === null)),
  }
}

function decodeReport(output: string, login: SshEndpoint): Report {
  if (!/^fact end$/m.test(output)) throw malformedReportError(login, 'its settings')
  const report = new Map<string, string>()
  for (const [, key = '', base64 = ''] of output.matchAll(/^fact (\S+) (\S*)$/gm))
    report.set(key, Buffer.from(base64, 'base64').toString())
  return report
}

function parseHostName(report: Report): string {
  return report.get('hostname')?.split('.')[0] ?? ''
}

function isValidHostName(name: string): boolean {
  return new RegExp(base.$defs['base.hostName'].pattern, 'u').test(name)
}

function parseRelease(osRelease: string, login: SshEndpoint): DebianRelease {
  const read = (key: string) => new RegExp(`^${key}="?([^"\n]*)`, 'm').exec(osRelease)?.[1] ?? 'unknown'
  const [system, version] = [read('ID'), read('VERSION_ID')]
  const release = ['debian', 'raspbian'].includes(system) ? parseDebianRelease(version) : undefined
  if (release !== undefined) return release
  const what = `the operating system of ${login.address} is ${quote(system)}, version ${quote(version)}`
  const next = `install Debian ${debianReleases.join(' or ')} on it, or a Proxmox VE that is based on one of them`
  throw serverError('host-unsupported', login, what, next)
}

/** With systemd-resolved, /etc/resolv.conf names only the local stub, and another file has the real servers. */
function parseDnsServers(report: Report): readonly string[] {
  const servers = parseNameservers(report.get('resolv.conf') ?? '')
  return servers.length > 0 ? servers : parseNameservers(report.get('resolved.conf') ?? '')
}

function parseNameservers(text: string): readonly string[] {
  const ips = [...text.matchAll(/^nameserver[ \t]+(\S+)/gm)].flatMap(([, ip = '']) => parseIpAddress(ip)?.ip ?? [])
  return unique(ips).filter((ip) => !ip.startsWith('127.') && ip !== '::1')
}

/** An interface in the output of `ip -json`. */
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
function parseServerNetwork(report: Report, login: SshEndpoint): ServerNetworkFacts {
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
  const warnings: string[] = []
  for (const each of links)
    for (const { cidr } of each.addresses.filter((address) => !addresses.includes(address)))
      warnings.push(`The lab leaves out the address ${cidr} on ${quote(each.name)} of ${login.address}.`)
  const gateways = routes.flatMap((route) => parseGateway(route, { ...link, addresses }, login))
  const bridge = nic === link ? null : link.name
  return { nic: nic.name, bridge, mtu: link.mtu, addresses: addresses.map(({ cidr }) => cidr), gateways, warnings }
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
  const isPort = ({ name, master }: KernelLink) => master === link.name && !guestPortPattern.test(name)
  const ports = link.kind === 'bridge' ? links.filter(isPort) : [link]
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

function parseGateway(route: UntrustedJsonObject, link: KernelLink, login: SshEndpoint): readonly ServerGateway[] {
  const gateway = parseIpAddress(asJsonString(route['gateway']))
  if (gateway === null) throw needsImportError(login, 'its default route does not have exactly one gateway')
  if (route['dev'] !== link.name)
    throw needsImportError(login, `its address is on ${link.name}, but its gateway is on ${quote(route['dev'])}`)
  const sameFamily = link.addresses.filter(({ family }) => family === gateway.family)
  if (sameFamily.length === 0) return []
  return [{ address: gateway.ip, onLink: !sameFamily.some(({ cidr }) => isIpInSubnet(gateway.ip, cidr)) }]
}

/** Reads storage.cfg and .vmlist. Throws a FailureError if /etc/pve could not be read. */
function parseServerProxmox(report: Report, node: string, login: SshEndpoint): ServerProxmoxFacts {
  if (!report.has('vmlist')) {
    const next =
      report.get('uid') === '0'
        ? 'run "systemctl status pve-cluster" on the server, and fix what it reports'
        : `log in as root, or add this sudo rule on the server: ${login.user} ALL=(root) NOPASSWD: /bin/sh -s`
    throw serverError('pmxcfs-unavailable', login, `${login.user} cannot read /etc/pve on ${login.address}`, next)
  }
  const vmlist = parseUntrustedJson(report.get('vmlist'))
  const vmids = Object.keys(asJsonObject(asJsonObject(vmlist)['ids']))
  if (vmlist === undefined || !vmids.every((vmid) => /^\d{1,9}$/.test(vmid)))
    throw malformedReportError(login, 'its VMIDs')
  const storages = listNodeStorages(report.get('storage.cfg') ?? '', node)
  return {
    storages,
    containerStorage: chooseStorage(storages, 'rootdir'),
    templateStorage: chooseStorage(storages, 'vztmpl'),
    usedVmids: vmids.map(Number).toSorted((a, b) => a - b),
  }
}

export type UntrustedJsonObject = Readonly<Record<string, unknown>>

/** Returns undefined if the text is missing or is not JSON. */
function parseUntrustedJson(text: string | undefined): unknown {
  try {
    return JSON.parse(text ?? '')
  } catch {
    return undefined
  }
}

/** Returns an empty object for any other value. */
function asJsonObject(value: unknown): UntrustedJsonObject {
  return typeof value === 'object' && value !== null ? (value as UntrustedJsonObject) : {}
}

/** Returns an empty list for any other value. */
function asJsonObjects(value: unknown): readonly UntrustedJsonObject[] {
  return Array.isArray(value) ? value.map(asJsonObject) : []
}

/** Returns an empty string for any other value. */
function asJsonString(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

/** Derives the gateways' settings and the visitors' flows from the access rules. */
import {
  selectHosts,
  virtualIps,
  selectServiceHosts,
  serviceDefinition,
  type Host,
  type Lab,
  type Traffic,
  type PerHost,
  type Flow,
} from '../renderer.ts'
import { buildNftAddressMatches, buildNftProtocolAndPortMatch } from '../shared/network/nftables.ts'
import { isProxmoxContainer } from '../shared/lxc-on-proxmox.ts'
import { unique, sortedEntries, omitUndefined } from '../shared/collections.ts'
import { parsePortLists } from '../shared/network/ports.ts'
import { ipFamily } from '../shared/network/subnet.ts'
import { listIpsInNetwork } from '../shared/network/attachments.ts'
import type { ZerotierService } from './schema.ts'
import { zerotierMacAddress } from './naming.ts'
import { canInstallZerotier, type ZerotierInstallation } from './installation.ts'
import { resolveZerotierRouter, suggestZerotierFailover, type ZerotierRouter } from './router.ts'
import { listVisitors, type Visitor } from './visitors.ts'

export type ZerotierAccessRule = NonNullable<ZerotierService['access']>[string]

export type ZerotierSettings = ZerotierInstallation & {
  readonly kind: 'node' | 'guest'
  /** The ZeroTier network ID, 16 hexadecimal digits. */
  readonly id: string
  readonly subnets: readonly string[]
  /** The networks through which the host reaches other members, sorted. */
  readonly over: readonly string[]
  /** The lab's own VPNs, which ZeroTier must not use as a transport. */
  readonly avoided: { readonly subnets: readonly string[]; readonly interfaces: readonly string[] }
  /** The nftables statements that accept visitors' traffic. */
  readonly accepts: readonly string[]
  /** The same access, by name. Absent in settings that predate this field. */
  readonly visitors?: readonly Visitor[]
  /** The IPv4 subnets that need a route at the controller. Absent in settings that predate this field. */
  readonly routed?: readonly string[]
  readonly router?: ZerotierRouter
  /** What to change, if there are several gateways that cannot replace each other. */
  readonly failoverHelp?: string
}

/** Returns the settings of each ZeroTier gateway. */
export function zerotierSettingsByHost(lab: Lab): PerHost<ZerotierSettings> {
  const service = serviceDefinition<ZerotierService>(lab, 'zerotier')
  if (service === null) return {}
  const { id, subnets } = service
  const accepts = visitorAcceptStatements(lab, service)
  const shared = omitUndefined({
    visitors: listVisitors(lab),
    routed: listRoutedSubnets(lab, service),
    router: resolveZerotierRouter(lab, service),
    failoverHelp: suggestZerotierFailover(lab, service),
  })

  const byHost: Record<string, ZerotierSettings> = {}
  for (const host of selectServiceHosts(lab, service.hosts)) {
    const over = uplinkNetworks(host)
    const container = isProxmoxContainer(lab, host) ? (host.guest?.vmid ?? null) : null
    const avoided = vpnBlacklist(lab, host, over)
    const settings: ZerotierSettings = { kind: host.kind, container, id, subnets, over, avoided, accepts, ...shared }
    byHost[host.name] = canInstallZerotier(lab, host) ? { ...settings, isPackaged: true } : settings
  }
  return byHost
}

function listRoutedSubnets(lab: Lab, { access = {} }: ZerotierService): readonly string[] {
  const subnets = Object.values(access).flatMap(({ network }) => lab.networks[network]?.subnets ?? [])
  return unique(subnets.filter((subnet) => ipFamily(subnet) === 4)).toSorted()
}

/** Returns the networks that have the host's default route, or all its networks if the lab defines no gateway. */
function uplinkNetworks({ addresses }: Host): readonly string[] {
  const attachments = Object.values(addresses)
  const withGateway = attachments.filter(({ gateways }) => gateways.length > 0)
  return (withGateway.length > 0 ? withGateway : attachments).map(({ network }) => network).toSorted()
}

/**
 * Lists the lab's VPNs that ZeroTier must not use as a transport, because such a VPN might itself run over ZeroTier.
 * The host's own uplink is never listed, because ZeroTier cannot use a blacklisted network at all (DOMAIN §11). For a
 * guest behind a VPN, that uplink is the VPN and its router.
 */
function vpnBlacklist(lab: Lab, host: Host, over: readonly string[]): ZerotierSettings['avoided'] {
  const vpns = Object.values(lab.networks).filter(({ name, carrier }) => carrier !== 'physical' && !over.includes(name))
  const used = over.flatMap((name) => [lab.networks[name]?.bridge, host.addresses[name]?.port])
  const names = vpns.flatMap((network) => [network.interface, network.bridge]).filter((name) => name !== null)
  // ZeroTier treats these names as prefixes, so vmbr1 also matches vmbr10.
  const unused = names.filter((name) => !used.some((usedName) => usedName?.startsWith(name)))
  return { subnets: vpns.flatMap(({ subnets }) => subnets), interfaces: unique(unused).toSorted() }
}

function visitorAcceptStatements(lab: Lab, { id, users = {}, access = {} }: ZerotierService): readonly string[] {
  const statements: string[] = []
  for (const [name, rule] of sortedEntries(access)) {
    const members = rule.users.flatMap((user) => users[user] ?? []).map((member) => zerotierMacAddress(id, member))
    if (members.length === 0) continue
    const macMatch = `ether saddr { ${unique(members).toSorted().join(', ')} }`
    for (const { text } of buildNftAddressMatches('daddr', targetAddresses(lab, rule)))
      for (const traffic of parsePortLists(rule))
        statements.push(`${macMatch} ${text} ${buildNftProtocolAndPortMatch(traffic)} accept comment "${name}"`)
  }
  return statements
}

function targetAddresses(lab: Lab, { network, hosts = [], address }: ZerotierAccessRule): readonly string[] {
  const ips = selectHosts(lab, hosts).flatMap((host) => listIpsInNetwork(host, network))
  return address === undefined ? ips : [...ips, ...virtualIps(lab.networks[network], address)]
}

/**
 * ZeroTier's own port is open to any source. External users reach the lab's services from their ZeroTier addresses,
 * after the gateway has checked that they are allowed to.
 */
export function zerotierNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<ZerotierService>(lab, 'zerotier')
  if (service === null) return []
  const gateways = selectServiceHosts(lab, service.hosts).map(({ name }) => name)
  const defaultPort: Traffic = { protocol: 'udp', ports: [9993] }
  const flows: Flow[] = [{ title: 'zerotier', from: null, network: null, to: gateways, traffic: [defaultPort] }]
  for (const [name, rule] of sortedEntries(service.access ?? {})) {
    const to = targetHosts(lab, rule).map((host) => host.name)
    flows.push({
      title: `visitors of ${name}`,
      from: service.subnets,
      network: null,
      to,
      traffic: parsePortLists(rule),
    })
  }
  return flows
}

/** Returns the hosts that run the service or could take over its virtual IP. */
function targetHosts(lab: Lab, { network, hosts = [], address }: ZerotierAccessRule): readonly Host[] {
  if (address === undefined) return selectHosts(lab, hosts)
  return Object.values(lab.hosts).filter((host) => host.addresses[network] !== undefined)
}

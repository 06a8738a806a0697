/** Builds and checks the NICs of a guest, one for each of its networks, in the alphabetical order of their names. */
import type { GuestNic } from '../../shared/guests/kind.ts'
import {
  findUplinkNetwork,
  listInheritedGateways,
  locateGuestNic,
  findUntaggedNetwork,
  nodeBridgeName,
} from '../../shared/network/attachments.ts'
import { findContainingSubnet } from '../../shared/network/subnet.ts'
import {
  networkAttachmentId,
  listNodes,
  serviceDefinition,
  virtualIps,
  setDifference,
  type Id,
  type Lab,
  type Attachment,
  type Host,
} from '../../renderer.ts'
import { unique, omitUndefined } from '../../shared/collections.ts'
import { formatNicId } from '../../shared/guests/nics.ts'
import type { VmOrContainerHost } from '../definition.ts'
import { listSetProperties, type PveProperties } from '../config-format.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import type { DhcpNic } from '../../shared/model/dhcp.ts'

export function buildGuestNics(lab: Lab, host: VmOrContainerHost): readonly GuestNic[] {
  const defaultRoutes = { 4: listGatewayCandidates(lab, host, 4)[0], 6: listGatewayCandidates(lab, host, 6)[0] }
  return Object.values(host.addresses).map((attachment) => {
    const { network, addresses, byDhcp, mac, inherit, options = {} } = attachment
    const { bridge, vlan, mtu: networkMtu } = locateGuestNic(lab, attachment)
    const { ip6, mtu = inherit === false ? null : networkMtu } = options
    const at = mtu === null ? [] : [`mtu=${mtu}`]
    for (const family of [4, 6] as const) {
      // Proxmox VE supports one address per family on a NIC.
      const address = addresses.find((candidate) => candidate.family === family)
      const route = defaultRoutes[family]
      const suffix = family === 4 ? '' : '6'
      if (family === 4 && byDhcp === true) {
        at.push('ip=dhcp')
      } else if (address !== undefined) {
        at.push(`ip${suffix}=${address.ip}/${address.prefix}`)
        if (route?.network === network) at.push(`gw${suffix}=${route.address}`)
      } else if (family === 6 && ip6 !== undefined) {
        at.push(`ip6=${ip6}`)
      }
    }
    return omitUndefined({ network, bridge: bridge ?? '', vlan, mac, at: at.toSorted() })
  })
}

/**
 * Returns the gateway that the guest sets, or else the gateway or virtual router of each of its networks that has one.
 * The guest gets the first. A guest that uses DHCP gets its IPv4 gateway from there.
 */
export function listGatewayCandidates(lab: Lab, host: Host, family: 4 | 6): { network: string; address: string }[] {
  const isInFamily = (address: string) => address.includes(':') === (family === 6)
  const attachments = Object.values(host.addresses)
  for (const { network, gateways } of attachments) {
    const address = gateways.find(isInFamily)
    if (address !== undefined) return [{ network, address }]
  }
  if (family === 4 && attachments.some(({ byDhcp }) => byDhcp === true)) return []

  return attachments.flatMap((nic) => {
    const { name: network, router, subnets } = lab.networks[nic.network]!
    const isUsable = (ip: string) =>
      isInFamily(ip) && (!router.includes(ip) || findContainingSubnet(ip, subnets) !== null)
    const address = listInheritedGateways(lab, nic).find(isUsable)
    return address === undefined ? [] : [{ network, address }]
  })
}

/** By network. Undefined if no NIC uses DHCP. */
export function findDhcpNics({ addresses }: Host): Readonly<Record<string, DhcpNic>> | undefined {
  const nics = Object.values(addresses).filter(({ byDhcp }) => byDhcp === true)
  if (nics.length === 0) return undefined

  const describe = (nic: Attachment) =>
    omitUndefined({ address: nic.addresses.find(({ family }) => family === 4)?.ip, mac: nic.mac?.toLowerCase() })
  return Object.fromEntries(nics.map((nic) => [nic.network, describe(nic)]))
}

/** For example "net0 is in lan, net1 is in wan". Some systems assign their interfaces by these numbers. */
export function describeNicOrder(nics: readonly GuestNic[]): string {
  return nics.map(({ network }, index) => `net${index} is in ${network}`).join(', ')
}

/** The options of `pct create` for the NICs, by name. */
export function containerNicOptions(nics: readonly GuestNic[]): Readonly<Record<string, string>> {
  const options: Record<string, string> = {}
  for (const [index, { bridge, vlan, mac, at }] of nics.entries()) {
    const device = formatProperties({ name: `eth${index}`, bridge, hwaddr: mac })
    options[`net${index}`] = [...device, ...at, ...formatProperties({ tag: vlan })].join(',')
  }
  return options
}

/** The options of `qm create` for the NICs, by name. cloud-init reads the addresses from ipconfigN. */
export function vmNicOptions(nics: readonly GuestNic[]): Readonly<Record<string, string>> {
  const options: Record<string, string> = {}
  for (const [index, { bridge, vlan, mac, at }] of nics.entries()) {
    const model = mac === undefined ? 'virtio' : `virtio=${mac}`
    const mtu = at.filter((option) => option.startsWith('mtu='))
    options[`net${index}`] = [model, `bridge=${bridge}`, ...mtu, ...formatProperties({ tag: vlan })].join(',')
    options[`ipconfig${index}`] = setDifference(at, mtu).join(',')
  }
  return options
}

function formatProperties(properties: PveProperties): readonly string[] {
  return listSetProperties(properties).map((property) => property.join('='))
}

/** The node's network attachments that must be up before the guest starts. */
export function listNicNeeds(lab: Lab, node: string, nics: readonly GuestNic[]): readonly Id[] {
  const host = lab.hosts[node]
  const uplinks = nics.map(({ network }) => (host && findUplinkNetwork(lab, host, network)) ?? network)
  const otherBridges = nics.filter((nic) => lab.networks[nic.network]?.bridge !== nic.bridge).map((nic) => nic.bridge)
  const nodeNetworks = Object.keys(host?.addresses ?? {})
  const others = nodeNetworks.filter((name) => otherBridges.includes(lab.networks[name]?.bridge ?? ''))
  return unique([...uplinks, ...others]).map((network) => networkAttachmentId(network, node))
}

/** Checks the NICs that have a bridge or VLAN of their own. */
export function checkNicPorts(report: Reporter, host: VmOrContainerHost, lab: Lab): void {
  const nics = Object.values(host.addresses)
  const id = (nic: Attachment) => formatNicId(locateGuestNic(lab, nic))
  for (const nic of nics) {
    if ((nic.bridge ?? nic.vlan) === undefined) continue
    const other = nics.find((each) => each !== nic && id(each) === id(nic))
    const problem = other === undefined ? findTakenPort(lab, nic) : `its NIC in "${other.network}" has the same ones`
    if (problem === undefined) continue
    const key = nic.vlan === undefined ? 'bridge' : 'vlan'
    const message = `${host.name} cannot use this bridge and VLAN, because ${problem}`
    report.at(nic.network, key).keyError('nic-conflict', message, 'use another bridge or VLAN')
  }
}

/** Proxmox VE moves PORT.TAG into a bridge of its own when a tagged guest starts (pve-common 9.2.1, Network.pm). */
function findTakenPort(lab: Lab, nic: Attachment): string | undefined {
  const network = locateGuestNic(lab, nic)
  for (const { name, addresses } of listNodes(lab)) {
    const port = `${addresses[findUntaggedNetwork(lab, network)?.name ?? '']?.port}.${network.vlan}`
    const users = Object.values(addresses).filter((each) => each.port === port)
    if (users.some((each) => nodeBridgeName(lab.networks[each.network]!, port) !== nodeBridgeName(network, port)))
      return `Proxmox VE would take the port ${port} away from ${name}`
  }
  return undefined
}

/** The route is left as it is, because changing it would restart a VM. A VM with another system sets its own routes. */
export function checkOwnGateway(report: Reporter, host: VmOrContainerHost, lab: Lab): void {
  if (host.guest.type === 'vm' && host.guest.os === 'other') return
  for (const { network, at } of buildGuestNics(lab, host)) {
    const own = listOwnIps(lab, host, network).find((ip) => at.includes(`gw=${ip}`) || at.includes(`gw6=${ip}`))
    if (own === undefined || host.addresses[network]!.gateways.includes(own)) continue
    const message = `${host.name} inherits its own address ${own} as its gateway, so it cannot reach the internet`
    report.at(network).acceptableError('guest-without-gateway', message, suggestGateway(lab, host, network, [own]))
  }
}

/** Warns only if the guest's node has a gateway in that network. Otherwise the network is isolated on purpose. */
export function checkMissingGateway(report: Reporter, host: VmOrContainerHost, lab: Lab): void {
  const options = buildGuestNics(lab, host).flatMap(({ at }) => at)
  if (options.some((option) => option.startsWith('gw') || option === 'ip=dhcp')) return
  for (const { network, gateways } of Object.values(lab.hosts[host.guest.node]?.addresses ?? {})) {
    if (gateways.length === 0 || !Object.hasOwn(host.addresses, network)) continue
    const message = `${host.name} gets no default route, so it cannot reach the internet or install packages`
    return report.at(network).warning('guest-without-gateway', message, suggestGateway(lab, host, network, gateways))
  }
}

/** `gateways` are those of the guest's node. If the guest has or can take over one of them, it is the router. */
function suggestGateway(lab: Lab, host: VmOrContainerHost, network: string, gateways: readonly string[]): string {
  const { addresses, inherit, mac, vlan, bridge, options } = host.addresses[network]!
  if (listOwnIps(lab, host, network).some((ip) => gateways.includes(ip))) {
    const uplinks = Object.keys(host.addresses).filter((name) => name !== network)
    const uplink =
      uplinks.length === 0 ? 'it a NIC in its upstream network, with' : `its NIC in "${uplinks.join('" or "')}"`
    return `${host.name} is the router of "${network}", so give ${uplink} the upstream router as "gateway:", or "dhcp: true"`
  }
  const [usable] = addresses.flatMap(({ ip, prefix, family }) => {
    const gateway = gateways.find((each) => each.includes(':') === (family === 6))
    const hasSubnet = lab.networks[network]?.subnets.some((subnet) => subnet.endsWith(`/${prefix}`)) === true
    return gateway === undefined ? [] : [`{ address: ${hasSubnet ? ip : `${ip}/${prefix}`}, gateway: ${gateway} }`]
  })
  // The suggested line replaces the NIC's other settings.
  const hasOtherSettings = addresses.length > 1 || (inherit ?? mac ?? vlan ?? bridge ?? options) !== undefined
  return usable === undefined || hasOtherSettings
    ? `add "gateway:" with the address of the router in "${network}"`
    : `write  ${network}: ${usable}`
}

/** Includes the virtual IPs that the guest can take over. */
export function listOwnIps(lab: Lab, host: VmOrContainerHost, network: string): readonly string[] {
  const { routers = {} } = serviceDefinition<{ routers: Record<string, VrrpRouter> }>(lab, 'keepalived') ?? {}
  const own = Object.values(routers).filter(({ priorities }) => Object.hasOwn(priorities, host.name))
  const virtual = own.flatMap((router) => virtualIps(lab.networks[router.network], router.address ?? 'router'))
  return [...host.addresses[network]!.addresses.map(({ ip }) => ip), ...virtual]
}

interface VrrpRouter {
  readonly network: string
  readonly address?: string
  readonly priorities: object
}

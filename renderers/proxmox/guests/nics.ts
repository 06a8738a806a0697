/** Builds the NICs of a new guest, one for each of its networks, in the alphabetical order of their names. */
import type { GuestNic } from '../../shared/guests/kind.ts'
import { findUplinkNetwork, listInheritedGateways, locateGuestNic } from '../../shared/network/guest-networks.ts'
import { findContainingSubnet } from '../../shared/network/subnet.ts'
import { networkAttachmentId, type Id, type InterfaceAddress, type Lab } from '../../renderer.ts'
import { unique } from '../../shared/collections.ts'
import type { VmOrContainerHost } from './select-guests.ts'

export function buildGuestNics(lab: Lab, host: VmOrContainerHost): readonly GuestNic[] {
  const defaultRoutes = { 4: findGateway(lab, host, 4), 6: findGateway(lab, host, 6) }
  return Object.values(host.addresses).map((attachment) => {
    const { network, addresses, byDhcp, mac, inherit, options = {} } = attachment
    const { bridge, vlan, mtu: networkMtu } = locateGuestNic(lab, attachment)
    const { ip6, mtu = inherit === false ? null : networkMtu } = options
    const ip = ([4, 6] as const).flatMap((family) => {
      if (family === 4 && byDhcp === true) return ['ip=dhcp']
      // Proxmox VE supports one address per family on a NIC.
      const address = addresses.find((candidate) => candidate.family === family)
      if (address === undefined) return family === 6 && ip6 !== undefined ? [`ip6=${ip6}`] : []
      const route = defaultRoutes[family]
      const suffix = family === 4 ? '' : '6'
      return [
        `ip${suffix}=${formatCidr(address)}`,
        ...(route?.network === network ? [`gw${suffix}=${route.address}`] : []),
      ]
    })
    const at = [...ip, ...(mtu === null ? [] : [`mtu=${mtu}`])].toSorted()
    return {
      network,
      bridge: bridge ?? '',
      ...(vlan === undefined ? {} : { vlan }),
      ...(mac === undefined ? {} : { mac }),
      at,
    }
  })
}

/** For example "net0 is in lan, net1 is in wan". Some systems assign their interfaces by these numbers. */
export function describeNicOrder(nics: readonly GuestNic[]): string {
  return nics.map(({ network }, index) => `net${index} is in ${network}`).join(', ')
}

/** The options of `pct create` for the NICs, by name. */
export function containerNicOptions(nics: readonly GuestNic[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    nics.map(({ bridge, vlan, mac, at }, index) => {
      const hardwareAddress = mac === undefined ? [] : [`hwaddr=${mac}`]
      return [
        `net${index}`,
        [`name=eth${index}`, `bridge=${bridge}`, ...hardwareAddress, ...at, ...tagOption(vlan)].join(','),
      ]
    }),
  )
}

/** The options of `qm create` for the NICs, by name. cloud-init reads the addresses from ipconfigN. */
export function vmNicOptions(nics: readonly GuestNic[]): Readonly<Record<string, string>> {
  const isMtu = (option: string) => option.startsWith('mtu=')
  return Object.fromEntries(
    nics.flatMap(({ bridge, vlan, mac, at }, index) => {
      const model = mac === undefined ? 'virtio' : `virtio=${mac}`
      return [
        [`net${index}`, [model, `bridge=${bridge}`, ...at.filter(isMtu), ...tagOption(vlan)].join(',')],
        [`ipconfig${index}`, at.filter((option) => !isMtu(option)).join(',')],
      ]
    }),
  )
}

/** The node's network attachments that must be up before the guest starts. */
export function listNicNeeds(lab: Lab, node: string, nics: readonly GuestNic[]): readonly Id[] {
  const host = lab.hosts[node]
  const uplinks = nics.map(
    ({ network }) => (host === undefined ? null : findUplinkNetwork(lab, host, network)) ?? network,
  )
  const otherBridges = nics.flatMap(({ network, bridge }) => (lab.networks[network]?.bridge === bridge ? [] : [bridge]))
  const others = Object.keys(host?.addresses ?? {}).filter((name) =>
    otherBridges.includes(lab.networks[name]?.bridge ?? ''),
  )
  return unique([...uplinks, ...others]).map((network) => networkAttachmentId(network, node))
}

function tagOption(vlan: number | undefined): readonly string[] {
  return vlan === undefined ? [] : [`tag=${vlan}`]
}

function formatCidr({ ip, prefix }: InterfaceAddress): string {
  return `${ip}/${prefix}`
}

/**
 * Returns the gateway that the guest sets, or else the gateway or virtual router of its first network that has one. A
 * guest that uses DHCP gets its IPv4 gateway from there.
 */
function findGateway(lab: Lab, { addresses }: VmOrContainerHost, family: 4 | 6) {
  const isInFamily = (address: string) => address.includes(':') === (family === 6)
  const attachments = Object.values(addresses)
  const explicit = attachments.flatMap(({ network, gateways }) =>
    gateways.filter(isInFamily).map((address) => ({ network, address })),
  )
  if (family === 4 && attachments.some(({ byDhcp }) => byDhcp === true)) return explicit[0] ?? null
  const routers = attachments.flatMap((nic) => {
    const { name: network, router, subnets } = lab.networks[nic.network]!
    return listInheritedGateways(lab, nic)
      .filter(
        (address) =>
          isInFamily(address) && (!router.includes(address) || findContainingSubnet(address, subnets) !== null),
      )
      .map((address) => ({ network, address }))
  })
  return explicit[0] ?? routers[0] ?? null
}

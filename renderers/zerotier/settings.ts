import { buildNftAddressMatches, buildNftProtocolAndPortMatch } from '../shared/formats/nft-match.ts'
import { selectServiceHosts, serviceDefinition, type Host, type Lab, type PerHost } from '../renderer.ts'
import { isProxmoxContainer } from '../shared/lxc-on-proxmox.ts'
import { unique } from '../shared/collections.ts'
import { zerotierRuleTargetAddresses, zerotierRuleAllowedPorts } from './definition.ts'
import { zerotierMacAddress } from './naming.ts'
import type { ZerotierService } from './schema.ts'

export type ZerotierSettings = {
  readonly kind: 'node' | 'guest'
  /** The VMID if the host is a Proxmox VE container, otherwise null. */
  readonly container: number | null
  /** The ZeroTier network ID, 16 hexadecimal digits. */
  readonly id: string
  readonly subnets: readonly string[]
  /** The networks through which the host reaches other members, sorted. */
  readonly over: readonly string[]
  /** The lab's own VPNs, which ZeroTier must not use as a transport. */
  readonly avoided: { readonly subnets: readonly string[]; readonly interfaces: readonly string[] }
  /** The nftables statements that accept visitors' traffic. */
  readonly accepts: readonly string[]
}

/** Returns the settings of each ZeroTier gateway. */
export function zerotierSettingsByHost(lab: Lab): PerHost<ZerotierSettings> {
  const service = serviceDefinition<ZerotierService>(lab, 'zerotier')
  if (service === null) return {}
  const accepts = visitorAcceptStatements(lab, service)
  return Object.fromEntries(
    selectServiceHosts(lab, service.hosts).map((host) => {
      const over = uplinkNetworks(host)
      return [
        host.name,
        {
          kind: host.kind,
          container: isProxmoxContainer(lab, host) ? (host.guest?.vmid ?? null) : null,
          id: service.id,
          subnets: service.subnets,
          over,
          avoided: vpnBlacklist(lab, host, over),
          accepts,
        },
      ]
    }),
  )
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
  const vpnNetworks = Object.values(lab.networks).filter(
    ({ name, carrier }) => carrier !== 'physical' && !over.includes(name),
  )
  const used = over.flatMap((name) => [lab.networks[name]?.bridge ?? [], host.addresses[name]?.port ?? []].flat())
  const interfaces = vpnNetworks.flatMap((network) => [network.interface ?? [], network.bridge ?? []].flat())
  return {
    subnets: vpnNetworks.flatMap(({ subnets }) => subnets),
    // ZeroTier treats these names as prefixes, so vmbr1 also matches vmbr10.
    interfaces: unique(interfaces)
      .filter((name) => !used.some((usedName) => usedName.startsWith(name)))
      .toSorted(),
  }
}

function visitorAcceptStatements(lab: Lab, { id, users = {}, access = {} }: ZerotierService): readonly string[] {
  return Object.keys(access)
    .toSorted()
    .flatMap((name) => {
      const rule = access[name]
      if (rule === undefined) return []
      const members = rule.users.flatMap((user) => users[user] ?? []).map((member) => zerotierMacAddress(id, member))
      if (members.length === 0) return []
      const macMatch = `ether saddr { ${unique(members).toSorted().join(', ')} }`
      return buildNftAddressMatches('daddr', zerotierRuleTargetAddresses(lab, rule)).flatMap(({ text }) =>
        zerotierRuleAllowedPorts(rule).map(
          (traffic) => `${macMatch} ${text} ${buildNftProtocolAndPortMatch(traffic)} accept comment "${name}"`,
        ),
      )
    })
}

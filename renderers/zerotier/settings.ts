import { addressMatches, trafficMatch } from '../shared/formats/nft-match.ts'
import { hostsOf, serviceOf, type Host, type Lab, type PerHost } from '../renderer.ts'
import { isContainerOfProxmox } from '../shared/lxc-on-proxmox.ts'
import { addressesOf, trafficOf } from './definition.ts'
import { hardwareAddress } from './naming.ts'
import type { ZerotierService } from './schema.ts'

export type ZerotierSettings = {
  readonly kind: 'node' | 'guest'
  /** Its number, where it is a container of Proxmox VE; else null. */
  readonly container: number | null
  /** 16 hexadecimal digits. */
  readonly id: string
  readonly subnets: readonly string[]
  /** Networks by which it reaches the other members, sorted. */
  readonly over: readonly string[]
  /** What ZeroTier must not speak over: the lab's own VPNs. */
  readonly avoided: { readonly subnets: readonly string[]; readonly interfaces: readonly string[] }
  /** Statements of nftables that let visitors through. */
  readonly accepts: readonly string[]
}

/** Per host that lets visitors in. */
export function settings(lab: Lab): PerHost<ZerotierSettings> {
  const service = serviceOf<ZerotierService>(lab, 'zerotier')
  if (service === null) return {}
  const accepts = acceptsOf(lab, service)
  return Object.fromEntries(
    hostsOf(lab, service.hosts).map((host) => {
      const over = waysOut(host)
      return [
        host.name,
        {
          kind: host.kind,
          container: isContainerOfProxmox(lab, host) ? (host.guest?.vmid ?? null) : null,
          id: service.id,
          subnets: service.subnets,
          over,
          avoided: avoidedBy(lab, host, over),
          accepts,
        },
      ]
    }),
  )
}

/** Where its default route leads; all of its networks where the lab names none. */
function waysOut({ addresses }: Host): readonly string[] {
  const all = Object.values(addresses)
  const leading = all.filter(({ gateways }) => gateways.length > 0)
  return (leading.length > 0 ? leading : all).map(({ network }) => network).toSorted()
}

/**
 * ZeroTier would speak over a VPN as over any other line, and that VPN perhaps over ZeroTier. What it avoids it cannot use for anything, so never its
 * own way out (DOMAIN §11): a guest behind a VPN speaks by that VPN's router.
 */
function avoidedBy(lab: Lab, host: Host, over: readonly string[]): ZerotierSettings['avoided'] {
  const carried = Object.values(lab.networks).filter(
    ({ name, carrier }) => carrier !== 'physical' && !over.includes(name),
  )
  const used = over.flatMap((name) => [lab.networks[name]?.bridge ?? [], host.addresses[name]?.port ?? []].flat())
  const interfaces = carried.flatMap((network) => [network.interface ?? [], network.bridge ?? []].flat())
  return {
    subnets: carried.flatMap(({ subnets }) => subnets),
    // They are taken for the beginnings of names: vmbr1 is vmbr10, too.
    interfaces: [...new Set(interfaces)].filter((name) => !used.some((own) => own.startsWith(name))).toSorted(),
  }
}

function acceptsOf(lab: Lab, { id, users = {}, access = {} }: ZerotierService): readonly string[] {
  return Object.keys(access)
    .toSorted()
    .flatMap((name) => {
      const one = access[name]
      if (one === undefined) return []
      const members = one.users.flatMap((user) => users[user] ?? []).map((member) => hardwareAddress(id, member))
      if (members.length === 0) return []
      const who = `ether saddr { ${[...new Set(members)].toSorted().join(', ')} }`
      return addressMatches('daddr', addressesOf(lab, one)).flatMap(({ text }) =>
        trafficOf(one).map((traffic) => `${who} ${text} ${trafficMatch(traffic)} accept comment "${name}"`),
      )
    })
}

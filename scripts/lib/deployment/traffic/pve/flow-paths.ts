/** A flow taken apart: each client, and the addresses that it uses on one destination. Pure. */
import type { LabAddress, LabTraffic, ServiceFlow } from '../../../bundle/lab-traffic.ts'
import { grouped } from '../../../rollout/grouped.ts'
import { addressKey, isWithin } from '../ranges.ts'

/** A host of the lab with its addresses in the flow, a subnet, or anywhere. */
export interface Client {
  readonly kind: 'host' | 'subnet' | 'anywhere'
  /** The host's name, the subnet, or "anywhere". */
  readonly name: string
  readonly sources: readonly Source[]
}

export interface Source {
  /** An address or a subnet. */
  readonly text: string
  /** The lab's entry for a host's address. */
  readonly address: LabAddress | null
}

export interface FlowPaths {
  clientsOf(flow: ServiceFlow): readonly Client[]
  /** The addresses at which a source may reach a host. One of them has to work. */
  destinationsOf(flow: ServiceFlow, source: Source, host: string): readonly LabAddress[]
}

export function flowPaths({ addresses, networks }: LabTraffic): FlowPaths {
  const byKey = new Map(addresses.map((address) => [addressKey(address.ip), address]))
  const byHost = grouped(addresses, ({ host }) => host)
  return {
    clientsOf({ from }) {
      if (from === null)
        return [
          {
            kind: 'anywhere',
            name: 'anywhere',
            sources: ['0.0.0.0/0', '::/0'].map((text) => ({ text, address: null })),
          },
        ]
      const all = [...new Set(from)].map((text) => ({
        text,
        address: text.includes('/') ? null : (byKey.get(addressKey(text)) ?? null),
      }))
      // Flows list virtual addresses only because the kernel may choose one as the source.
      const fixed = all.filter(({ address }) => address?.host !== null)
      return Array.from(
        grouped(fixed.length > 0 ? fixed : all, ({ text, address }) => address?.host ?? text),
        ([name, sources]) => ({
          kind: typeof sources[0]?.address?.host === 'string' ? 'host' : 'subnet',
          name,
          sources,
        }),
      )
    },
    destinationsOf({ network }, { text, address }, host) {
      const own = (byHost.get(host) ?? []).filter(({ ip }) => ip.includes(':') === text.includes(':'))
      const isNear = (each: LabAddress): boolean =>
        each.network === address?.network || (networks[each.network] ?? []).some((subnet) => isWithin(text, subnet))
      const near = own.filter(network === null ? isNear : (each) => each.network === network)
      return (near.length > 0 || network !== null ? near : own).flatMap((each) => [
        each,
        ...(byHost.get(null) ?? [])
          .filter((virtual) => virtual.network === each.network && virtual.ip.includes(':') === text.includes(':'))
          .map(({ ip }) => ({ ...each, ip })),
      ])
    },
  }
}

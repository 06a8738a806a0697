/** Splits a flow into its clients and the destination addresses that each client uses. Pure. */
import type {
  LabIpAddressAssignment,
  LabAddressesAndNetworkFlows,
  ServiceNetworkFlow,
} from '../../../bundle/lab-traffic.ts'
import { groupByKey, unique } from '../../../../../renderers/shared/collections.ts'
import { canonicalIpAddressKey, isWithinSubnet } from '../address-and-port-ranges.ts'

/** A client of a flow: a host of the lab with its addresses, a subnet, or anywhere. */
export interface TrafficFlowClient {
  readonly kind: 'host' | 'subnet' | 'anywhere'
  /** The host's name, the subnet, or "anywhere". */
  readonly name: string
  readonly sources: readonly TrafficFlowSourceAddress[]
}

export interface TrafficFlowSourceAddress {
  /** An address or a subnet. */
  readonly text: string
  /** The lab's entry for the address, if it has one. */
  readonly address: LabIpAddressAssignment | null
}

export interface TrafficFlowEndpointResolver {
  listClients(flow: ServiceNetworkFlow): readonly TrafficFlowClient[]
  /** Returns the addresses at which a source may reach a host. At least one of them must be reachable. */
  listDestinations(
    flow: ServiceNetworkFlow,
    source: TrafficFlowSourceAddress,
    host: string,
  ): readonly LabIpAddressAssignment[]
}

export function createTrafficFlowEndpointResolver({
  addresses,
  networks,
}: LabAddressesAndNetworkFlows): TrafficFlowEndpointResolver {
  const byKey = new Map(addresses.map((address) => [canonicalIpAddressKey(address.ip), address]))
  const byHost = groupByKey(addresses, ({ host }) => host)
  return {
    listClients({ from }) {
      if (from === null)
        return [
          {
            kind: 'anywhere',
            name: 'anywhere',
            sources: ['0.0.0.0/0', '::/0'].map((text) => ({ text, address: null })),
          },
        ]
      const all = unique(from).map((text) => ({
        text,
        address: text.includes('/') ? null : (byKey.get(canonicalIpAddressKey(text)) ?? null),
      }))
      // Skip virtual IPs, which flows list only because the kernel may choose one as the source address.
      const fixed = all.filter(({ address }) => address?.host !== null)
      return Array.from(
        groupByKey(fixed.length > 0 ? fixed : all, ({ text, address }) => address?.host ?? text),
        ([name, sources]) => ({
          kind: typeof sources[0]?.address?.host === 'string' ? 'host' : 'subnet',
          name,
          sources,
        }),
      )
    },
    listDestinations({ network }, { text, address }, host) {
      const hostAddresses = (byHost.get(host) ?? []).filter(({ ip }) => ip.includes(':') === text.includes(':'))
      const isInSameNetwork = (each: LabIpAddressAssignment): boolean =>
        each.network === address?.network ||
        (networks[each.network] ?? []).some((subnet) => isWithinSubnet(text, subnet))
      const sameNetwork = hostAddresses.filter(network === null ? isInSameNetwork : (each) => each.network === network)
      return (sameNetwork.length > 0 || network !== null ? sameNetwork : hostAddresses).flatMap((each) => [
        each,
        ...(byHost.get(null) ?? [])
          .filter((virtual) => virtual.network === each.network && virtual.ip.includes(':') === text.includes(':'))
          .map(({ ip }) => ({ ...each, ip })),
      ])
    },
  }
}

import { allNetworkSources, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import type { DnsmasqService } from './schema.ts'

/** The source address of a DHCP client that has no lease yet (RFC 2131, 4.1). */
const unspecifiedAddress = '0.0.0.0'

/** Allows DNS and DHCP requests from the whole network to the dnsmasq servers. */
export function dnsmasqNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<DnsmasqService>(lab, 'dnsmasq')
  if (service === null) return []
  const { network } = service
  const to = Object.keys(service.servers).toSorted()
  const subnets = allNetworkSources(lab, network)
  const ipv4Subnets = subnets.filter((subnet) => !subnet.includes(':'))
  return [
    {
      title: 'dnsmasq names',
      from: subnets,
      network,
      to,
      traffic: [
        { protocol: 'tcp', ports: [53] },
        { protocol: 'udp', ports: [53] },
      ],
    },
    {
      title: 'dnsmasq leases',
      from: [unspecifiedAddress, ...ipv4Subnets],
      network,
      to,
      traffic: [{ protocol: 'udp', ports: [67] }],
    },
  ]
}

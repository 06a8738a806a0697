/** Builds nftables match expressions for incoming traffic (nft(8)). */
import { portlessProtocolNumbers, type PortOrRange, type Traffic } from '../../renderer.ts'
import { unique } from '../collections.ts'

/**
 * Returns one set match for each address family in `addresses`, such as "ip saddr { 10.0.1.5 }". Empty if there are no
 * addresses.
 */
export function buildNftAddressMatches(
  field: 'saddr' | 'daddr',
  addresses: readonly string[],
): readonly NftAddressMatch[] {
  const all = unique(addresses).toSorted()
  return ([4, 6] as const).flatMap((family) => {
    const inFamily = all.filter((ip) => ip.includes(':') === (family === 6))
    const text = `${family === 4 ? 'ip' : 'ip6'} ${field} { ${inFamily.join(', ')} }`
    return inFamily.length > 0 ? [{ family, text }] : []
  })
}

export interface NftAddressMatch {
  readonly family: 4 | 6
  readonly text: string
}

/** Protocols without ports are written as numbers, because names need /etc/protocols, which a minimal system lacks. */
export function buildNftProtocolAndPortMatch(traffic: Traffic): string {
  if (!('ports' in traffic)) return `meta l4proto ${portlessProtocolNumbers[traffic.protocol]}`
  return `${traffic.protocol} dport { ${traffic.ports.map(formatPorts).join(', ')} }`
}

function formatPorts(ports: PortOrRange): string {
  return typeof ports === 'number' ? String(ports) : ports.join('-')
}

/**
 * Matches the destination port before DNAT. There is one match per port, because nft 1.0.6 cannot read back what it
 * lists for a set of these, as a rollback must.
 */
export function buildNftOriginalPortMatches(
  protocol: string,
  ports: readonly (PortOrRange | string)[],
): readonly string[] {
  return ports.map((port) => `meta l4proto ${protocol} ct original proto-dst ${[port].flat().join('-')}`)
}

/** What comes, in the words of nftables (nft(8)). */
import { portless, type Ports, type Traffic } from '../../renderer.ts'

/** Addresses and subnets as sets, one for each family that is among them: "ip saddr { 10.0.1.5 }"; none for none. */
export function addressMatches(field: 'saddr' | 'daddr', addresses: readonly string[]): readonly AddressMatch[] {
  const all = [...new Set(addresses)].toSorted()
  return ([4, 6] as const).flatMap((family) => {
    const own = all.filter((ip) => ip.includes(':') === (family === 6))
    const text = `${family === 4 ? 'ip' : 'ip6'} ${field} { ${own.join(', ')} }`
    return own.length > 0 ? [{ family, text }] : []
  })
}

export interface AddressMatch {
  readonly family: 4 | 6
  readonly text: string
}

/** Numbers for what has no ports: names would be looked up in /etc/protocols, which a small system lacks. */
export function trafficMatch(traffic: Traffic): string {
  if (!('ports' in traffic)) return `meta l4proto ${portless[traffic.protocol]}`
  return `${traffic.protocol} dport { ${traffic.ports.map(portText).join(', ')} }`
}

function portText(ports: Ports): string {
  return typeof ports === 'number' ? String(ports) : ports.join('-')
}

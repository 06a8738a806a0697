/** Builds nftables match expressions (nft(8)), and checks, loads and recognizes a table that has its own systemd unit. */
import { createHash } from 'node:crypto'
import {
  portlessProtocolNumbers,
  noEffect,
  type PortOrRange,
  type Traffic,
  type Probe,
  type HostEffect,
} from '../../renderer.ts'
import { unique } from '../collections.ts'
import { defineProbe } from '../model/defaults.ts'
import { daemonReloadAction, startAndReloadActions } from '../units/systemd.ts'
import { ipFamily } from './subnet.ts'

/** Returns one set match for each address family in `ips`, such as "ip saddr { 10.0.1.5 }". */
export function buildNftAddressMatches(field: 'saddr' | 'daddr', ips: readonly string[]): readonly NftAddressMatch[] {
  const all = unique(ips).toSorted()
  return ([4, 6] as const).flatMap((family) => {
    const inFamily = all.filter((ip) => ipFamily(ip) === family)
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

function formatPorts(ports: PortOrRange | string): string {
  return typeof ports === 'object' ? ports.join('-') : String(ports)
}

/**
 * Matches the destination port before DNAT. There is one match per port, because nft 1.0.6 cannot read back what it
 * lists for a set of these, as a rollback must.
 */
export function buildNftOriginalPortMatches(protocol: string, ports: readonly (PortOrRange | string)[]): string[] {
  return ports.map((port) => `meta l4proto ${protocol} ct original proto-dst ${formatPorts(port)}`)
}

export function nftSyntaxCheck(path: string): Probe {
  return defineProbe({ title: `nftables accepts ${path}`, run: ['nft', '-c', '-f', path] })
}

export function reloadNftUnit(unit: string): HostEffect {
  return { ...noEffect, acts: [daemonReloadAction, ...startAndReloadActions(unit)] }
}

/** Goes into a comment in the table, so that a probe can tell which rules are loaded. */
export function nftFingerprint(statements: readonly string[]): string {
  return createHash('sha256').update(statements.join('\n')).digest('hex').slice(0, 16)
}

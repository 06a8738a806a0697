import type { AcceptRule } from '../renderer.ts'
import { parsePortOrRange } from './definition.ts'

/** Matches the TCP and UDP statements that nft-statements.ts generates. */
const statementPattern =
  /^(?:iifname "(?<name>[^"]+)" )?(?:ip6? saddr \{ (?<from>[^}]+) \} )?(?<protocol>tcp|udp) dport \{ (?<ports>[^}]+) \} accept comment "(?<title>.*)"$/

/** firewall.njk accepts DHCP client traffic on every host. */
const dhcpClient: AcceptRule = { title: 'DHCP client', interface: null, from: null, protocol: 'udp', ports: [68, 546] }

/**
 * Extracts the TCP and UDP rules from nftables statements. Parsing is necessary because a deployed host's manifest
 * contains only the statements.
 */
export function parseNftAcceptRules(statements: readonly string[]): readonly AcceptRule[] {
  const rules = statements.flatMap((text): readonly AcceptRule[] => {
    const { name, from, protocol, ports = '', title = '' } = statementPattern.exec(text)?.groups ?? {}
    if (protocol !== 'tcp' && protocol !== 'udp') return []
    const ranges = ports.split(', ').map((port) => parsePortOrRange(port.includes('-') ? port : Number(port)))
    return [{ title, interface: name ?? null, from: from?.split(', ') ?? null, protocol, ports: ranges }]
  })
  return [...rules, dhcpClient]
}

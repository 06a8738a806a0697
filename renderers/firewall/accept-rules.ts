import type { AcceptRule } from '../renderer.ts'
import { portsOf } from './definition.ts'

/** The form that statement.ts writes for TCP and UDP. */
const statement =
  /^(?:iifname "(?<name>[^"]+)" )?(?:ip6? saddr \{ (?<from>[^}]+) \} )?(?<protocol>tcp|udp) dport \{ (?<ports>[^}]+) \} accept comment "(?<title>.*)"$/

/** firewall.njk accepts these on every host. */
const dhcpClient: AcceptRule = { title: 'DHCP client', interface: null, from: null, protocol: 'udp', ports: [68, 546] }

/** The TCP and UDP rules among nftables statements. They are parsed because a deployed host's manifest has only the statements. */
export function acceptRules(statements: readonly string[]): readonly AcceptRule[] {
  const rules = statements.flatMap((text): readonly AcceptRule[] => {
    const { name, from, protocol, ports = '', title = '' } = statement.exec(text)?.groups ?? {}
    if (protocol !== 'tcp' && protocol !== 'udp') return []
    const ranges = ports.split(', ').map((port) => portsOf(port.includes('-') ? port : Number(port)))
    return [{ title, interface: name ?? null, from: from?.split(', ') ?? null, protocol, ports: ranges }]
  })
  return [...rules, dhcpClient]
}

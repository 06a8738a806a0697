import { serviceLabPath, warningFinding, type Finding, type Lab } from '../renderer.ts'
import type { DnsmasqService } from './schema.ts'

/** All servers have the same upstream list, so one of them cannot answer for the others. */
export function findUpstreamLoops(lab: Lab, { network, servers, upstream = [] }: DnsmasqService): readonly Finding[] {
  return upstream.flatMap((entry, index) => {
    const server = Object.keys(servers).find((name) =>
      lab.hosts[name]?.addresses[network]?.addresses.some(({ ip }) => entry === ip || entry === `${ip}#53`),
    )
    if (server === undefined) return []
    const message = `${entry} is dnsmasq itself on ${server}, so it cannot be an upstream server`
    return [
      warningFinding(
        'upstream-is-self',
        serviceLabPath('dnsmasq', 'upstream', index),
        message,
        "use your router's or a public DNS server instead",
      ),
    ]
  })
}

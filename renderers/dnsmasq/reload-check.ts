import type { PartActivation, ReloadCheck } from '../renderer.ts'
import type { DnsmasqSettings } from './settings.ts'

/**
 * Asks for an address that only the new names file has. dnsmasq rereads the names and the reservations before it answers
 * the next query. A change that adds no address cannot be proven this way.
 */
export function dnsmasqReloadCheck({ before, after }: PartActivation<DnsmasqSettings>): ReloadCheck | null {
  const server = after?.addresses[0]
  if (before === null || after === null || server === undefined) return null
  const known = new Set(before.hosts.flatMap(({ name, ips }) => ips.map((ip) => `${name} ${ip}`)))
  const records = after.hosts.flatMap(({ name, ips }) => ips.map((ip) => ({ name, ip })))
  const added = records.find(({ name, ip }) => !known.has(`${name} ${ip}`))
  if (added === undefined) return null
  const name = after.domain === null ? added.name : `${added.name}.${after.domain}`
  return {
    run: ['dig', '+short', '+time=2', '+tries=1', `@${server}`, name, added.ip.includes(':') ? 'AAAA' : 'A'],
    stdout: `^${added.ip.replaceAll('.', String.raw`\.`)}$`,
  }
}

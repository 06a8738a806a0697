/** Finds dnsmasq servers that forward their queries back to dnsmasq. The probes ask only for lab names, and miss this. */
import { isAsFound, type Lab } from '../renderer.ts'
import type { Reporter } from '../shared/model/findings.ts'
import { findNameServers } from '../shared/network/name-servers.ts'
import { hasOwnUpstream, isLocalResolver, listServersAtAddress, upstreamOption } from './default-upstream.ts'
import type { DnsmasqService } from './schema.ts'
import { dnsmasqConfPath } from './settings.ts'

const rule = 'upstream-is-self'
const serverOption = /^\s*server\s*=\s*([^/\s]+)/

export function checkUpstreamLoops(report: Reporter, lab: Lab, service: DnsmasqService): void {
  for (const [index, entry] of (service.upstream ?? []).entries())
    checkListedServer(report.at('upstream', index), lab, service, entry)
  for (const [index, line] of (service.options ?? []).entries()) {
    const entry = serverOption.exec(line)?.[1]
    if (entry !== undefined) checkListedServer(report.at('options', index), lab, service, entry)
  }

  if (!hasOwnUpstream(service) && !hasUpstreamInOwnFile(lab)) checkHostResolvers(report.at('servers'), lab, service)
}

/** All servers have the same list, so one of them cannot answer for the others. */
function checkListedServer(report: Reporter, lab: Lab, service: DnsmasqService, entry: string): void {
  const server = findServerAt(lab, service, entry)
  if (server === undefined) return

  const message = `${entry} is dnsmasq itself on ${server}, so it cannot be an upstream server`
  // dnsmasq skips this server, so names still resolve if there is another.
  const hasOther = listUpstreamEntries(service).some((other) => findServerAt(lab, service, other) === undefined)
  const severity = hasOther || hasUpstreamInOwnFile(lab) ? 'warning' : 'acceptableError'
  report[severity](rule, message, "use your router's or a public DNS server instead")
}

function listUpstreamEntries({ upstream = [], options = [] }: DnsmasqService): readonly string[] {
  return [...upstream, ...options.flatMap((line) => serverOption.exec(line)?.[1] ?? [])]
}

function findServerAt(lab: Lab, service: DnsmasqService, entry: string): string | undefined {
  const ip = entry.replace(/#53$/, '')
  const isOwnLoopback = ['127.0.0.1', '::1'].includes(ip) && listensOnLoopback(service)
  return (isOwnLoopback ? Object.keys(service.servers) : listServersAtAddress(lab, service, ip))[0]
}

/** Otherwise another resolver, such as Unbound, may have that address. */
function listensOnLoopback({ additions = true, options = [] }: DnsmasqService): boolean {
  return additions && !options.some((line) => /^\s*except-interface\s*=.*\blo\b/.test(line))
}

function hasUpstreamInOwnFile({ files }: Lab): boolean {
  return Object.entries(files).some(
    ([path, text]) => path.includes('/etc/dnsmasq.d/') && text.split('\n').some((line) => upstreamOption.test(line)),
  )
}

function checkHostResolvers(report: Reporter, lab: Lab, service: DnsmasqService): void {
  const server = Object.keys(service.servers).find((name) => !canReachOutside(lab, service, name))
  if (server === undefined) return

  const { file } = findNameServers(lab, lab.hosts[server]!)!
  const message = `dnsmasq on ${server} forwards to the servers in ${file}, but those are all dnsmasq itself, so outside names do not resolve`
  const help = `set "upstream" to your router's or a public DNS server, for example  upstream: [9.9.9.9]`
  report.at(server).warning(rule, message, help)
}

/** Follows a query from server to server. A server whose upstream the lab does not set is assumed to have one. */
function canReachOutside(lab: Lab, service: DnsmasqService, first: string): boolean {
  const asked = new Set([first])
  for (const name of asked) {
    const host = lab.hosts[name]
    const resolvers = host === undefined ? null : findNameServers(lab, host)
    if (resolvers === null || isAsFound(lab, name, dnsmasqConfPath)) return true

    for (const ip of resolvers.ips) {
      const next = isLocalResolver(ip) ? [name] : listServersAtAddress(lab, service, ip)
      if (next.length === 0) return true
      for (const server of next) asked.add(server)
    }
  }
  return false
}

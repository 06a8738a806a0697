/**
 * Tells dnsmasq where the host's DNS servers are, if the lab sets no `upstream` and the host may have systemd-resolved.
 * That package provides /sbin/resolvconf, so Debian starts dnsmasq with /run/dnsmasq/resolv.conf, which only the real
 * resolvconf writes. Only the host knows which of them it has, so a script decides when dnsmasq starts.
 */
import {
  runsProxmox,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  virtualIps,
  type Host,
  type HostEffect,
  type Id,
  type Lab,
  type ManagedFile,
} from '../renderer.ts'
import { defineFile } from '../shared/model/defaults.ts'
import { listIpsInNetwork } from '../shared/network/attachments.ts'
import { template } from '../shared/templates/template.ts'
import type { DnsmasqService } from './schema.ts'
import upstreamScript from './upstream-script.njk'

const scriptPath = '/etc/dnsmasq.upstream'
const serversPath = '/etc/dnsmasq.resolv'
const header = '# Written by quorate: edit the lab, not this file.\n'

/** With no-poll, dnsmasq refuses a second resolv-file. */
export const upstreamOption = /^\s*(?:no-resolv|no-poll|resolv-file|server\s*=\s*[^/\s])/

/** Returns the servers that the script prefers, which may be none. Returns null if the host needs no script. */
export function findDefaultUpstream(lab: Lab, service: DnsmasqService, host: Host): readonly string[] | null {
  // A rented Debian server may have been installed from a cloud image too.
  const mayHaveResolved =
    host.guest === null ? !runsProxmox(host) : host.guest.type === 'vm' || host.guest.os === 'ubuntu'
  if (!mayHaveResolved || hasOwnUpstream(service)) return null

  return listOutsideResolvers(lab, service, host.name) ?? []
}

export function hasOwnUpstream({ upstream, options = [] }: DnsmasqService): boolean {
  return upstream !== undefined || options.some((line) => upstreamOption.test(line))
}

/**
 * Returns the host's servers from services/resolver.yaml, or null if that does not include the host. The lab's dnsmasq
 * servers are left out, because they would send a query back.
 */
function listOutsideResolvers(lab: Lab, service: DnsmasqService, host: string): readonly string[] | null {
  const resolver = serviceDefinition<Record<'hosts' | 'servers', readonly string[]>>(lab, 'resolver')
  if (resolver === null || !selectServiceHosts(lab, resolver.hosts).some(({ name }) => name === host)) return null

  return resolver.servers.filter((ip) => !isLocalResolver(ip) && listServersAtAddress(lab, service, ip).length === 0)
}

export function isLocalResolver(ip: string): boolean {
  return ['127.0.0.1', '127.0.0.53', '::1'].includes(ip)
}

type Routers = Readonly<Record<string, { network: string; address?: string; priorities: Record<string, number> }>>

/** Returns the servers that answer at an address, which is their own or a virtual IP that they can hold. */
export function listServersAtAddress(lab: Lab, { network, servers }: DnsmasqService, ip: string): readonly string[] {
  const routers = Object.values(serviceDefinition<{ routers: Routers }>(lab, 'keepalived')?.routers ?? {})
  const router = routers.find(
    (each) => each.network === network && virtualIps(lab.networks[network], each.address ?? 'router').includes(ip),
  )
  return Object.keys(servers).filter(
    (name) => Object.hasOwn(router?.priorities ?? {}, name) || listIpsInNetwork(lab.hosts[name], network).includes(ip),
  )
}

export function renderDefaultUpstreamFiles(servers: readonly string[], member: Id): readonly ManagedFile[] {
  // Without /sbin/resolvconf, these files change nothing. A rollback must not start a unit that it has just disabled.
  const restart =
    'if [ -x "${QUORATE_ROOT-}/sbin/resolvconf" ] && systemctl -q is-enabled dnsmasq.service; then systemctl restart dnsmasq.service; fi'
  const onChange: HostEffect = { acts: [{ run: ['sh', '-c', restart] }], interrupts: [member], maxSeconds: 2 }
  const common = { from: [serviceLabPath('dnsmasq')], onChange }

  const serverLines = servers.map((ip) => `nameserver ${ip}\n`).join('')
  const from = servers.length === 0 ? common.from : [serviceLabPath('resolver')]
  return [
    defineFile({
      ...common,
      path: '/etc/dnsmasq.d/quorate-upstream.conf',
      text: [`${header}conf-script=${scriptPath}\n`],
    }),
    defineFile({ ...common, path: scriptPath, mode: '0755', text: template(upstreamScript, { serversPath }) }),
    defineFile({ ...common, path: serversPath, from, text: [header + serverLines] }),
  ]
}

/** Renders /etc/resolv.conf, and configures systemd-resolved, which owns that file on Ubuntu and in cloud images. */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import { renderPveIgnoreMarkerFile, isProxmoxContainer } from '../shared/lxc-on-proxmox.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  noEffect,
  serviceLabPath,
  selectServiceHosts,
  serviceDefinition,
  type ManagedFile,
  type Part,
  type LabPath,
  type Renderer,
  type Finding,
  type Lab,
  type PerHost,
  type HostAction,
  type HostEffect,
  type Host,
  type FileSyntax,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownHostErrors } from '../shared/unknown-name.ts'
import { unitActiveProbe } from '../shared/units/systemd.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import file from './resolv.conf.njk'
import schema from './schema.json' with { type: 'json' }
import type { ResolverService } from './schema.ts'
import resolvedConf from './resolved.conf.njk'

export type ResolvConfSettings = {
  readonly kind: 'node' | 'guest'
  readonly isContainerOfProxmox: boolean
  readonly domain: string | null
  readonly servers: readonly string[]
  /** Set if the host runs a DHCP client. */
  readonly byDhcp?: true
  /** Set if /etc/resolv.conf is a link to a file of systemd-resolved. Proxmox VE writes that file in its containers. */
  readonly usesResolved?: true
  /** Set for a Debian VM. The lab does not say whether it comes from a cloud image, so it gets both files. */
  readonly mayUseResolved?: true
}

export const resolver: Renderer<ResolvConfSettings> = {
  service: 'resolver',
  version: 1,
  schema,
  problems: validateResolverService,
  settings: resolvConfSettingsByHost,
  parts: resolverParts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyReader('/etc/resolv.conf'),
}

/** Reports invalid server addresses, and nodes that cannot resolve names while the lab's own resolvers are down. */
function validateResolverService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ResolverService>(lab, 'resolver')
  if (service === null) return []
  return collectFindings(serviceLabPath('resolver', 'servers'), (report) => {
    report.add(unknownHostErrors(lab, service.hosts, serviceLabPath('resolver', 'hosts')))
    for (const [index, ip] of service.servers.entries()) {
      if (isIpAddress(ip)) continue
      report.at(index).error('not-an-address', `"${ip}" is not an IP address`, 'use the IP address of the DNS server')
    }
    if (service.servers.every(isIpAddress)) checkIndependence(report, lab, service)
  })
}

/**
 * Reports nodes whose DNS depends on the lab itself. The lab is repaired from the nodes, so they need DNS for packages,
 * certificates and VPNs before any guest runs (DOMAIN §5).
 */
function checkIndependence(report: Reporter, lab: Lab, { hosts, servers }: ResolverService): void {
  const node = selectServiceHosts(lab, hosts).find(({ kind }) => kind === 'node')
  if (node === undefined || servers.some((ip) => !dependsOnLab(lab, ip))) return
  const message = `all DNS servers of ${node.name} (${servers.join(', ')}) depend on the lab, so it cannot resolve names while the lab is down`
  const help =
    "add an external DNS server, such as your provider's or a public one; it is queried only if the servers listed before it do not respond"
  report.error('resolvers-all-of-lab', message, help)
}

/** Whether the address belongs to a lab host, is a virtual IP or a loopback address, or lies behind a VPN. */
function dependsOnLab(lab: Lab, ip: string): boolean {
  for (const { carrier, subnets, router, virtual = {} } of Object.values(lab.networks)) {
    if (router.includes(ip) || Object.values(virtual).flat().includes(ip)) return true
    if (carrier !== 'physical' && findContainingSubnet(ip, subnets) !== null) return true
  }
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  return attachments.some(({ addresses }) => addresses.some((own) => own.ip === ip)) || /^(?:127\.|::1$)/.test(ip)
}

function resolvConfSettingsByHost(lab: Lab): PerHost<ResolvConfSettings> {
  const { hosts = [], servers = [] } = serviceDefinition<ResolverService>(lab, 'resolver') ?? {}
  const hostSettings = (host: Host): ResolvConfSettings => ({
    kind: host.kind,
    isContainerOfProxmox: isProxmoxContainer(lab, host),
    domain: lab.domain,
    servers,
    ...(Object.values(host.addresses).some(({ byDhcp }) => byDhcp) && { byDhcp: true }),
    ...(host.guest?.os === 'ubuntu' && !isProxmoxContainer(lab, host) && { usesResolved: true }),
    ...(host.guest?.type === 'vm' && host.guest.os !== 'ubuntu' && { mayUseResolved: true }),
  })
  return Object.fromEntries(selectServiceHosts(lab, hosts).map((host) => [host.name, hostSettings(host)]))
}

function resolverParts(host: string, settings: ResolvConfSettings): readonly Part[] {
  if (settings.usesResolved) return [systemdResolvedPart(host, settings)]
  return [resolverPart(host, settings), ...(settings.mayUseResolved ? [systemdResolvedPart(host, settings)] : [])]
}

/** The files that /etc/resolv.conf can be linked to (systemd-resolved(8)), also by their older and relative paths. */
const resolvedLinks = [
  '/run/systemd/resolve/stub-resolv.conf',
  '/run/systemd/resolve/resolv.conf',
  '/var/run/systemd/resolve/stub-resolv.conf',
  '/var/run/systemd/resolve/resolv.conf',
  '/usr/lib/systemd/resolv.conf',
  '/lib/systemd/resolv.conf',
].flatMap((path) => [path, `..${path}`])

function resolverPart(host: string, settings: ResolvConfSettings): Part {
  const { kind, isContainerOfProxmox, domain, servers, byDhcp, mayUseResolved } = settings
  const from = [serviceLabPath('resolver'), hostLabPath({ name: host, kind })]
  const text = template(file, { domain, servers })
  // A keyword must start the line (resolv.conf(5)).
  const syntax: FileSyntax = { comments: '#;', between: ' ', order: 'lines' }
  const links = mayUseResolved && { acceptedLinks: resolvedLinks }
  // glibc checks the file for changes before a lookup.
  const files = [
    defineFile({ path: '/etc/resolv.conf', text, from, syntax, onChange: noEffect, stays: true, ...links }),
  ]
  if (isContainerOfProxmox) files.push(renderPveIgnoreMarkerFile('resolv.conf', from))
  if (byDhcp) files.push(dhclientHookFile(from))
  // There is no DNS probe, because a new lab's own resolvers do not exist yet, and external resolvers may be
  // unreachable.
  return definePart({ id: 'resolver', layer: layers.nameServices, files, onRemove: noEffect })
}

/** dhclient rewrites /etc/resolv.conf at every lease unless make_resolv_conf is overridden (dhclient-script(8)). */
function dhclientHookFile(from: readonly LabPath[]): ManagedFile {
  const hook = `# Written by quorate: /etc/resolv.conf is quorate's, and DHCP leaves it alone.\nmake_resolv_conf() { :; }\n`
  return defineFile({ path: '/etc/dhcp/dhclient-enter-hooks.d/quorate', text: [hook], from, onChange: noEffect })
}

const unit = 'systemd-resolved.service'

const restartIfUsed: HostAction = {
  run: [
    'sh',
    '-c',
    `if systemctl -q is-active ${unit} || systemctl -q is-enabled ${unit} 2>/dev/null; then systemctl restart ${unit}; fi`,
  ],
}

const activeIfLinked = defineProbe({
  title: `${unit} is active if /etc/resolv.conf is a link (enable the unit, or remove the link)`,
  run: ['sh', '-c', `[ ! -L "\${QUORATE_ROOT-}/etc/resolv.conf" ] || systemctl is-active ${unit}`],
  withinSeconds: 10,
})

/** The part has its own ID, so that an /etc/resolv.conf that was deployed earlier stays on the host. */
function systemdResolvedPart(host: string, { kind, domain, servers, usesResolved }: ResolvConfSettings): Part {
  const action: HostAction = usesResolved ? { unit, do: 'restart' } : restartIfUsed
  const restart: HostEffect = { acts: [action], interrupts: [], maxSeconds: 1 }
  const from = [serviceLabPath('resolver'), hostLabPath({ name: host, kind })]
  // "~." makes these servers take precedence over those that netplan sets for an interface (resolved.conf(5)).
  const text = template(resolvedConf, { servers, domains: domain === null ? ['~.'] : [domain, '~.'] })
  const files = [defineFile({ path: '/etc/systemd/resolved.conf.d/quorate.conf', text, from, onChange: restart })]
  const probe = [usesResolved ? unitActiveProbe(unit, 10) : activeIfLinked]
  // No package is needed. Every Ubuntu has systemd-resolved, and in 22.04 it is not a package of its own.
  return definePart({ id: 'resolver.resolved', layer: layers.nameServices, files, onRemove: restart, probe })
}

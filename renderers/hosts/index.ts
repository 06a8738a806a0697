/** Renders /etc/hosts, so that lab hosts resolve without DNS. */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import { renderPveIgnoreMarkerFile, isProxmoxContainer } from '../shared/lxc-on-proxmox.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  networkLabPath,
  noEffect,
  serviceLabPath,
  selectServiceHosts,
  serviceDefinition,
  runsProxmox,
  type Part,
  type Renderer,
  type Finding,
  type Lab,
  type Host,
  type PerHost,
  type FileContent,
} from '../renderer.ts'
import { defineFile, definePart, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { unknownHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { template } from '../shared/templates/template.ts'
import { collectFindings } from '../shared/model/findings.ts'
import schema from './schema.json' with { type: 'json' }
import type { HostsService } from './schema.ts'
import file from './hosts.njk'

export type EtcHostsSettings = {
  readonly kind: 'node' | 'guest'
  readonly network: string
  readonly isContainerOfProxmox: boolean
  /** true for a VM with `create`, and "maybe" for another VM. Absent if the lab has its own template. */
  readonly hasCloudInit?: true | 'maybe'
  readonly lines: readonly { readonly ip: string; readonly names: readonly string[] }[]
}

type HostsLines = EtcHostsSettings['lines']

export const hosts: Renderer<EtcHostsSettings> = {
  service: 'hosts',
  version: 1,
  schema,
  problems: validateHostsFileService,
  settings: etcHostsSettingsByHost,
  parts: (host, hostSettings) => [hostsPart(host, hostSettings)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyReader('/etc/hosts'),
}

/** Reports hosts whose /etc/hosts would not contain their own name. */
function validateHostsFileService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<HostsService>(lab, 'hosts')
  if (service === null) return []
  const { network } = service
  if (!lab.networks[network]) return [unknownNetworkError(lab, network, serviceLabPath('hosts', 'network'))]
  return collectFindings(serviceLabPath('hosts', 'hosts'), (report) => {
    report.add(unknownHostErrors(lab, service.hosts ?? [], report.location))
    for (const host of selectServiceHosts(lab, service.hosts ?? ['nodes'])) {
      if (host.addresses[network] !== undefined) continue
      const message = `${host.name} has no address in "${network}", so its /etc/hosts would not contain its own name`
      const help = `give ${host.name} an address in "${network}", or choose another network for /etc/hosts`
      report
        .about(hostLabPath(host, 'addresses'))
        .missingAddress(host.name, network)
        .keyError('name-without-address', message, help)
    }
  })
}

/** Returns the settings of each host that gets the file. */
function etcHostsSettingsByHost(lab: Lab): PerHost<EtcHostsSettings> {
  const service = serviceDefinition<HostsService>(lab, 'hosts')
  if (service === null) return {}
  const { network } = service
  // Builds the common lines once and shares them between hosts, because the list is long in a large lab.
  const common = hostLines(lab, network, null)
  const byHost: Record<string, EtcHostsSettings> = {}
  for (const host of selectServiceHosts(lab, service.hosts ?? ['all'])) {
    const { name, kind, guest } = host
    const addressCount = host.addresses[network]?.addresses.length ?? 0
    if (addressCount === 0) continue
    const lines = addressCount > 1 && runsProxmox(host) ? hostLines(lab, network, host) : common
    const hasCloudInit = guest?.create === undefined ? ('maybe' as const) : (true as const)
    const cloudInit = guest?.type === 'vm' && !hasOwnTemplate(lab, host) && { hasCloudInit }
    byHost[name] = { kind, network, isContainerOfProxmox: isProxmoxContainer(lab, host), ...cloudInit, lines }
  }
  return byHost
}

/**
 * A Proxmox VE node lists only one address for its own name, because the address of a cluster node must not change
 * (DOMAIN §12). pmxcfs announces the first address that it finds, so adding an IPv6 address would change the announced
 * one.
 */
function hostLines(lab: Lab, network: string, ownNode: Host | null): HostsLines {
  return Object.values(lab.hosts).flatMap((host) => {
    const addresses = host.addresses[network]?.addresses ?? []
    const names = lab.domain === null ? [host.name] : [`${host.name}.${lab.domain}`, host.name]
    return (host === ownNode ? addresses.slice(0, 1) : addresses).map(({ ip }) => ({ ip, names }))
  })
}

/** cloud-init writes /etc/hosts from this file at every boot, because Proxmox VE always sets manage_etc_hosts (qemu-server 9.2.6, Cloudinit.pm). */
const cloudInitTemplate = '/etc/cloud/templates/hosts.debian.tmpl'

type CustomItem = {
  readonly hosts: readonly string[]
  readonly files?: readonly (string | { readonly path: string })[]
}

function hasOwnTemplate(lab: Lab, { name }: Host): boolean {
  const items = Object.values(serviceDefinition<Record<string, CustomItem>>(lab, 'custom') ?? {})
  return items
    .filter(({ files = [] }) =>
      files.some((each) => (typeof each === 'string' ? each : each.path) === cloudInitTemplate),
    )
    .some((item) => selectServiceHosts(lab, item.hosts).some((host) => host.name === name))
}

function hostsPart(host: string, { kind, network, isContainerOfProxmox, hasCloudInit, lines }: EtcHostsSettings): Part {
  const addresses = hostLabPath({ name: host, kind }, 'addresses', network)
  const from = [serviceLabPath('hosts'), addresses, networkLabPath(network)]
  const { text, ips } = renderEtcHostsFile(lines)
  const ownAddresses = ips.get(host) ?? []
  // Queries one address family only. Otherwise getent also looks for an IPv6 address and, if the file has none, queries
  // name servers that may be unreachable.
  const family = ownAddresses.some((ip) => !ip.includes(':')) ? 'ahostsv4' : 'ahostsv6'
  const config = defineFile({
    path: '/etc/hosts',
    text,
    from,
    // nss_files allows a comment to start anywhere in a line.
    syntax: { comments: '#', inline: true, indents: true, between: ' ', order: 'lines' },
    // The file is read again at every lookup.
    onChange: noEffect,
    // The file is never deleted, because pmxcfs does not start without it.
    stays: true,
  })
  const files = [config]
  if (hasCloudInit)
    files.push({ ...config, path: cloudInitTemplate, ...(hasCloudInit === 'maybe' && { unlessHandWritten: true }) })
  if (isContainerOfProxmox) files.push(renderPveIgnoreMarkerFile('hosts', from))
  // Catches the 127.0.1.1 that the Debian installer writes for the host name, which prevents pmxcfs from starting.
  const stdout = String.raw`^(?:${ownAddresses.map((ip) => ip.replaceAll('.', String.raw`\.`)).join('|')})\s`
  const probe = [defineProbe({ title: `${host} is known by its real address`, run: ['getent', family, host], stdout })]
  return definePart({ id: 'hosts', layer: layers.nameServices, files, onRemove: noEffect, probe })
}

interface RenderedHostsFile {
  readonly text: FileContent
  /** The addresses of each host name. */
  readonly ips: ReadonlyMap<string, readonly string[]>
}

const cache = new WeakMap<HostsLines, RenderedHostsFile>()

/** Cached, because the file lists every host and is the same on nearly all of them. */
function renderEtcHostsFile(lines: HostsLines): RenderedHostsFile {
  const cached = cache.get(lines)
  if (cached !== undefined) return cached
  const ips = new Map<string, string[]>()
  for (const { ip, names } of lines) for (const name of names) ips.set(name, [...(ips.get(name) ?? []), ip])
  const rendered = { text: template(file, { lines }), ips }
  cache.set(lines, rendered)
  return rendered
}

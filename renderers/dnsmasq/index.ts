/** Renderer for dnsmasq, which provides DNS and DHCP in one network. */
import {
  filesAndUnitsRollback,
  hostLabPath,
  networkLabPath,
  serviceLabPath,
  allNetworkSources,
  serviceDefinition,
  type ManagedFile,
  type Group,
  type ClientFacingService,
  type Part,
  type PerHost,
  type LabPath,
  type Probe,
  type Renderer,
  type FileSyntax,
  type Flow,
  type Lab,
} from '../renderer.ts'
import { interfaceAddressProbe } from '../shared/network/probes.ts'
import { template } from '../shared/templates/template.ts'
import {
  unitActiveProbe,
  stopAndDisableActions,
  renderSystemdDropIn,
  enableAndRestartActions,
  startAndReloadActions,
  daemonReloadEffect,
} from '../shared/units/systemd.ts'
import { unique } from '../shared/collections.ts'
import { definePart, defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { noEffect } from '../shared/model/host-effect.ts'
import type { FileContent } from '../shared/model/managed-file.ts'
import { defineMember, definePool } from '../shared/service-members.ts'
import { renderDefaultUpstreamFiles } from './default-upstream.ts'
import conf from './dnsmasq.conf.njk'
import names from './names.njk'
import ownConf from './own.conf.njk'
import { validateDnsmasqService } from './problems.ts'
import reservations from './reservations.njk'
import { listResolverListeners } from './listeners.ts'
import schema from './schema.json' with { type: 'json' }
import { dnsmasqReloadCheck } from './reload-check.ts'
import {
  dnsmasqConfPath,
  dnsmasqNamesPath,
  dnsmasqReservationsPath,
  qualifyName,
  dnsmasqSettingsByHost,
  type DnsmasqSettings,
} from './settings.ts'
import type { DnsmasqService } from './schema.ts'
import { describeOutdatedLeases } from './outdated-leases.ts'

export const dnsmasq: Renderer<DnsmasqSettings> = {
  service: 'dnsmasq',
  version: 1,
  schema,
  problems: validateDnsmasqService,
  flows: dnsmasqNetworkFlows,
  unauthenticatedListeners: listResolverListeners,
  settings: dnsmasqSettingsByHost,
  parts: (host, settings) => [renderPart(host, settings)],
  groups,
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reloadCheck: dnsmasqReloadCheck,
  effects: describeOutdatedLeases,
  dhcpServer: (settings) => (settings.ranges.length === 0 ? null : settings),
  reader: async () => (await import('./read.ts')).dnsmasqImportReader,
}

const unit = 'dnsmasq.service'

function renderPart(host: string, settings: DnsmasqSettings): Part {
  const from = [
    serviceLabPath('dnsmasq'),
    hostLabPath({ name: host, kind: settings.kind }, 'addresses', settings.network),
    networkLabPath(settings.network),
  ]
  return definePart({
    id: 'dnsmasq',
    layer: layers.nameServices,
    files: [...renderFiles(host, settings, from), ...startRetryDropIn(settings, from)],
    onRemove: { acts: stopAndDisableActions(unit), interrupts: [memberId(host)], maxSeconds: 5 },
    needs: { packages: { dnsmasq: '/usr/sbin/dnsmasq', 'bind9-dnsutils': '/usr/bin/dig' }, directories: [] },
    check: [
      defineProbe({
        title: `dnsmasq accepts ${dnsmasqConfPath}`,
        // Uses the same options as Debian's unit. Without -7, dnsmasq skips /etc/dnsmasq.d, and an error there would
        // only show up at the restart.
        run: ['dnsmasq', '--test', '-C', dnsmasqConfPath, '-7', '/etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new'],
        stderrNot: 'error|bad |unknown|illegal|cannot',
      }),
      ...bindModeChecks(settings),
    ],
    probe: [
      unitActiveProbe(unit, 10),
      ...settings.addresses.map((ip) => interfaceAddressProbe(ip, settings.interface, 10)),
      ...dnsProbes(host, settings),
    ],
  })
}

/** The syntax follows read_file in dnsmasq's option.c. Lines with the same key are tried in order. */
const lineSyntax: FileSyntax = { comments: '#', inline: true, indents: true, between: ' ', order: 'lines' }

function renderFiles(host: string, settings: DnsmasqSettings, from: readonly LabPath[]): readonly ManagedFile[] {
  // A restart is needed because dnsmasq reads its configuration only at startup (dnsmasq(8), NOTES).
  const restart = { acts: enableAndRestartActions(unit), interrupts: [memberId(host)], maxSeconds: 2 }
  const syntax: FileSyntax = { ...lineSyntax, between: '=', order: 'keys' }
  if (settings.own === true) {
    const text = template(ownConf, { options: [], ...settings })
    const ownSyntax = { ...syntax, sets: ['dhcp-host'] }
    return [defineFile({ path: dnsmasqConfPath, text, from, onChange: restart, syntax: ownSyntax })]
  }
  // SIGHUP rereads the names and reservations files and clears the cache.
  const onChange = { ...noEffect, acts: startAndReloadActions(unit) }
  const listFile = (path: string, text: FileContent) => defineFile({ path, text, from, onChange, syntax: lineSyntax })
  return [
    defineFile({ path: dnsmasqConfPath, text: renderConf(settings), from, onChange: restart, syntax }),
    listFile(dnsmasqNamesPath, template(names, { hosts: settings.hosts, domain: settings.domain })),
    listFile(dnsmasqReservationsPath, template(reservations, { reservations: settings.reservations })),
    ...(settings.defaultUpstream ? renderDefaultUpstreamFiles(settings.defaultUpstream, memberId(host)) : []),
  ]
}

function renderConf(settings: DnsmasqSettings): FileContent {
  const { lateInterface, peerInterface = null, ranges, options = [] } = settings
  const binding = bindMode(settings)
  return template(conf, {
    ...settings,
    // Only the sole DHCP server of a network may be authoritative (dnsmasq(8)). An authoritative server rejects requests
    // meant for another server ("wrong server-ID"), and the client loses its address.
    isAuthoritative: settings.amongOthers !== true,
    // Announced because clients otherwise send 1500-byte packets, which a bridge with a lower MTU drops silently.
    mtu: settings.mtu ?? null,
    binding,
    followsInterface: binding === 'bind-dynamic' && lateInterface === 'vpn' && ranges.length > 0,
    // With bind-dynamic, dnsmasq ignores a query that arrives at an unlisted interface, whatever its destination.
    peerInterface: binding === 'bind-dynamic' ? peerInterface : null,
    options: options.filter((line) => line !== binding),
    namesPath: dnsmasqNamesPath,
    reservationsPath: dnsmasqReservationsPath,
  })
}

/**
 * With bind-interfaces, dnsmasq exits if its interface is missing, and never listens on an address that appears later. bind-dynamic follows the
 * interface (dnsmasq(8)), but dnsmasq refuses to start with both.
 */
function bindMode({ options = [] }: DnsmasqSettings): 'bind-dynamic' | 'bind-interfaces' {
  return options.includes('bind-interfaces') ? 'bind-interfaces' : 'bind-dynamic'
}

/**
 * Returns a drop-in that restarts dnsmasq until its interface exists. The retries are needed with bind-interfaces,
 * which an imported file in as-found/ may also set. Waiting for the device would deadlock, because wg-quick@.service
 * waits for dnsmasq (nss-lookup.target).
 */
function startRetryDropIn(settings: DnsmasqSettings, from: readonly LabPath[]): readonly ManagedFile[] {
  if (settings.lateInterface === undefined) return []
  if (settings.own === true && bindMode(settings) !== 'bind-interfaces') return []
  const dropIn = { unit, after: ['networking.service'], interfaces: [], startPost: null, stopPost: null }
  return [renderSystemdDropIn(dropIn, from, daemonReloadEffect)]
}

/**
 * Checks that no file in /etc/dnsmasq.d sets bind-interfaces, because "dnsmasq --test" (2.90) does not detect the
 * conflict with bind-dynamic.
 */
function bindModeChecks(settings: DnsmasqSettings): readonly Probe[] {
  if (settings.byHand === true || bindMode(settings) === 'bind-interfaces') return []
  const ignored = ['*.dpkg-dist', '*.dpkg-old', '*.dpkg-new', '*~', '.*', '#*#'].map((name) => `--exclude=${name}`)
  const title =
    'no file in /etc/dnsmasq.d sets bind-interfaces (remove the line there, or add it to "options" in services/dnsmasq.yaml)'
  const run = ['grep', '-RsE', ...ignored, '^[[:space:]]*bind-interfaces([[:space:]]|$)', '/etc/dnsmasq.d']
  return [defineProbe({ title, run, exit: [1, 2] })]
}

function groups(byHost: PerHost<DnsmasqSettings>): readonly Group[] {
  const members = Object.entries(byHost).map(([host, settings]) => {
    const up = [unitActiveProbe(unit, 10), ...dnsProbes(host, settings)]
    return defineMember(memberId(host), host, settings.network, up)
  })
  if (members.length === 0) return []
  const servers = Object.values(byHost)
  const offers = unique(servers.map(({ network }) => network)).flatMap((network) => dnsOffers(network, byHost))
  const dhcp = servers.find(({ ranges }) => ranges.length > 0)
  if (dhcp !== undefined) offers.push({ kind: 'leases', title: `leases in "${dhcp.network}"`, network: dhcp.network })
  return [{ ...definePool('dnsmasq', 2, members), offers }]
}

function memberId(host: string): string {
  return `dnsmasq@${host}`
}

/** Describes DNS as a guest uses it. Like resolv.conf(5), the guest tries each server until one responds. */
function dnsOffers(network: string, byHost: PerHost<DnsmasqSettings>): readonly ClientFacingService[] {
  const servers = Object.entries(byHost).filter(([, each]) => each.network === network && each.addresses.length > 0)
  if (servers[0] === undefined) return []
  const addresses = servers.map(([, settings]) => settings.addresses[0]!)
  const from = servers.map(([server], index) => `${server} (${addresses[index]})`).join(' or ')
  return [{ kind: 'names', title: `names from ${from}`, network, addresses, name: qualifyName(...servers[0]) }]
}

/**
 * Queries the server at its own address for its own name. Any response is accepted if the configuration is
 * hand-written, because the host may have a different name there.
 */
function dnsProbes(host: string, settings: DnsmasqSettings): readonly Probe[] {
  const [ip] = settings.addresses
  if (ip === undefined) return []
  const name = qualifyName(host, settings)
  const title = `dnsmasq@${host} answers for ${name}`
  const run = ['dig', '+short', '+time=2', '+tries=1', `@${ip}`, name, ip.includes(':') ? 'AAAA' : 'A']
  const stdout = `^${ip.replaceAll('.', String.raw`\.`)}$`
  return [defineProbe({ title, run, ...(settings.byHand !== true && { stdout }), withinSeconds: 10 })]
}

/** The source address of a DHCP client that has no lease yet (RFC 2131, 4.1). */
const unspecifiedAddress = '0.0.0.0'

/** Allows DNS and DHCP requests from the whole network to the dnsmasq servers. */
function dnsmasqNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<DnsmasqService>(lab, 'dnsmasq')
  if (service === null) return []
  const { network } = service
  const to = Object.keys(service.servers).toSorted()
  const subnets = allNetworkSources(lab, network)
  const dhcpClients = [unspecifiedAddress, ...subnets.filter((subnet) => !subnet.includes(':'))]
  const dns = (['tcp', 'udp'] as const).map((protocol) => ({ protocol, ports: [53] }))
  return [
    { title: 'dnsmasq names', from: subnets, network, to, traffic: dns },
    { title: 'dnsmasq leases', from: dhcpClients, network, to, traffic: [{ protocol: 'udp', ports: [67] }] },
  ]
}

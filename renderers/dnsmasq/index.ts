/** Renderer for dnsmasq, which provides DNS and DHCP in one network. */
import {
  filesAndUnitsRollback,
  hostLabPath,
  networkAttachmentId,
  networkLabPath,
  serviceLabPath,
  type HostAction,
  type HostEffect,
  type ManagedFile,
  type Group,
  type ClientFacingService,
  type Part,
  type PerHost,
  type LabPath,
  type Probe,
  type Renderer,
  type FileSyntax,
  type Template,
} from '../renderer.ts'
import { interfaceAddressProbe } from '../shared/network/address-probe.ts'
import { template } from '../shared/templates/template.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { unique } from '../shared/collections.ts'
import { definePart, defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import {
  dnsmasqBindModeConflictChecks,
  dnsmasqInterfaceBindMode,
  dnsmasqStartRetryDropIn,
} from './interface-binding.ts'
import conf from './dnsmasq.conf.njk'
import { dnsmasqNetworkFlows } from './flows.ts'
import names from './names.njk'
import ownConf from './own.conf.njk'
import { validateDnsmasqService } from './problems.ts'
import { dnsmasqReloadCheck } from './reload-check.ts'
import reservations from './reservations.njk'
import schema from './schema.json' with { type: 'json' }
import { dnsmasqConfPath, dnsmasqSettingsByHost, type DnsmasqSettings } from './settings.ts'

export const dnsmasq: Renderer<DnsmasqSettings> = {
  service: 'dnsmasq',
  version: 1,
  schema,
  problems: validateDnsmasqService,
  flows: dnsmasqNetworkFlows,
  settings: dnsmasqSettingsByHost,
  parts,
  groups,
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reloadCheck: dnsmasqReloadCheck,
  reader: async () => (await import('./read.ts')).dnsmasqImportReader,
}

const unit = 'dnsmasq.service'
/**
 * The names and reservations files are outside /etc/dnsmasq.d, because Debian's unit would read them there as
 * configuration.
 */
const namesPath = '/etc/dnsmasq.names'
const reservationsPath = '/etc/dnsmasq.reservations'

function parts(host: string, settings: DnsmasqSettings): readonly Part[] {
  const from = [
    serviceLabPath('dnsmasq'),
    hostLabPath({ name: host, kind: settings.kind }, 'addresses', settings.network),
    networkLabPath(settings.network),
  ]
  return [
    definePart({
      id: 'dnsmasq',
      layer: layers.nameServices,
      files: [...renderFiles(host, settings, from), ...dnsmasqStartRetryDropIn(unit, settings, from)],
      onRemove: {
        acts: stopAndDisableUnitActions(unit),
        interrupts: [memberId(host)],
        maxSeconds: 5,
      },
      needs: { packages: { dnsmasq: '/usr/sbin/dnsmasq', 'bind9-dnsutils': '/usr/bin/dig' }, directories: [] },
      check: [
        defineProbe({
          title: `dnsmasq accepts ${dnsmasqConfPath}`,
          // Uses the same options as Debian's unit. Without -7, dnsmasq skips /etc/dnsmasq.d, and an error there would
          // only show up at the restart.
          run: ['dnsmasq', '--test', '-C', dnsmasqConfPath, '-7', '/etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new'],
          stderrNot: 'error|bad |unknown|illegal|cannot',
        }),
        ...dnsmasqBindModeConflictChecks(settings),
      ],
      probe: [
        systemdUnitActiveProbe(unit, 10),
        ...settings.addresses.map((ip) => interfaceAddressProbe(ip, settings.interface, 10)),
        ...dnsProbes(host, settings),
      ],
    }),
  ]
}

function renderFiles(host: string, settings: DnsmasqSettings, from: readonly LabPath[]): readonly ManagedFile[] {
  const { options = [] } = settings
  if (settings.own === true) {
    const syntax: FileSyntax = { ...lineSyntax, between: '=', order: 'keys', sets: ['dhcp-host'] }
    return [{ ...configFile(dnsmasqConfPath, ownConf, { ...settings, options }, from, restartEffect(host)), syntax }]
  }
  return [
    {
      ...configFile(
        dnsmasqConfPath,
        conf,
        {
          ...settings,
          ...dhcpTemplateValues(settings),
          ...bindingTemplateValues(settings),
          namesPath,
          reservationsPath,
        },
        from,
        restartEffect(host),
      ),
      syntax: { ...lineSyntax, between: '=', order: 'keys' },
    },
    {
      ...configFile(namesPath, names, { hosts: settings.hosts, domain: settings.domain }, from, reloadEffect),
      syntax: lineSyntax,
    },
    {
      ...configFile(reservationsPath, reservations, { reservations: settings.reservations }, from, reloadEffect),
      syntax: lineSyntax,
    },
  ]
}

/**
 * Only the sole DHCP server of a network may be authoritative (dnsmasq(8)). An authoritative server rejects requests
 * meant for another server ("wrong server-ID"), and the client loses its address. The MTU is announced because clients
 * otherwise send 1500-byte packets, which a bridge with a lower MTU drops silently.
 */
function dhcpTemplateValues({ amongOthers, mtu }: DnsmasqSettings) {
  return { isAuthoritative: amongOthers !== true, mtu: mtu ?? null }
}

function bindingTemplateValues(settings: DnsmasqSettings) {
  const { lateInterface, ranges, options = [] } = settings
  const binding = dnsmasqInterfaceBindMode(settings)
  const followsInterface = binding === 'bind-dynamic' && lateInterface === 'vpn' && ranges.length > 0
  // With bind-dynamic, dnsmasq ignores a query that arrives at an unlisted interface, whatever its destination.
  const peerInterface = (binding === 'bind-dynamic' ? settings.peerInterface : undefined) ?? null
  return { binding, followsInterface, peerInterface, options: options.filter((line) => line !== binding) }
}

function groups(byHost: PerHost<DnsmasqSettings>): readonly Group[] {
  const members = Object.entries(byHost).map(([host, settings]) => ({
    id: memberId(host),
    host,
    votes: 1,
    needs: [[networkAttachmentId(settings.network, host)]],
    provides: [],
    up: [systemdUnitActiveProbe(unit, 10), ...dnsProbes(host, settings)],
  }))
  if (members.length === 0) return []
  const networks = unique(Object.values(byHost).map(({ network }) => network))
  const offers = networks.flatMap((network) => dnsOffers(network, byHost))
  const first = Object.values(byHost).find(({ ranges }) => ranges.length > 0)
  const leases: readonly ClientFacingService[] =
    first === undefined ? [] : [{ kind: 'leases', title: `leases in "${first.network}"`, network: first.network }]
  return [
    {
      id: 'dnsmasq',
      kind: 'pool',
      minimum: Math.min(1, members.length - 1),
      soakSeconds: 2,
      members,
      agree: [],
      offers: [...offers, ...leases],
    },
  ]
}

/**
 * Describes DNS as a guest uses it. Like resolv.conf(5), the guest tries each server of its network until one responds.
 */
function dnsOffers(network: string, byHost: PerHost<DnsmasqSettings>): readonly ClientFacingService[] {
  const servers = Object.entries(byHost).filter(
    ([, settings]) => settings.network === network && settings.addresses.length > 0,
  )
  const [first] = servers
  if (first === undefined) return []
  const [host, { domain }] = first
  const name = domain === null ? host : `${host}.${domain}`
  const addresses = servers.flatMap(([, settings]) => settings.addresses.slice(0, 1))
  const from = servers.map(([server], index) => `${server} (${addresses[index]})`).join(' or ')
  return [{ kind: 'names', title: `names from ${from}`, network, addresses, name }]
}

/**
 * Queries the server at its own address for its own name. Any response is accepted if the configuration is
 * hand-written, because the host may have a different name there.
 */
function dnsProbes(host: string, settings: DnsmasqSettings): readonly Probe[] {
  const name = settings.domain === null ? host : `${host}.${settings.domain}`
  return settings.addresses.slice(0, 1).map((ip) =>
    defineProbe({
      title: `dnsmasq@${host} answers for ${name}`,
      run: ['dig', '+short', '+time=2', '+tries=1', `@${ip}`, name, ip.includes(':') ? 'AAAA' : 'A'],
      ...(settings.byHand === true ? {} : { stdout: `^${ip.replaceAll('.', String.raw`\.`)}$` }),
      withinSeconds: 10,
    }),
  )
}

/** The syntax follows read_file in dnsmasq's option.c. Lines with the same key are tried in order. */
const lineSyntax: FileSyntax = { comments: '#', inline: true, indents: true, between: ' ', order: 'lines' }

function configFile(
  filePath: string,
  source: Template,
  values: object,
  from: readonly LabPath[],
  onChange: HostEffect,
): ManagedFile {
  return defineFile({
    path: filePath,
    text: template(source, values),
    from,
    onChange,
  })
}

/** A restart is needed because dnsmasq reads its configuration only at startup (dnsmasq(8), NOTES). */
function restartEffect(host: string): HostEffect {
  return { acts: [enableUnit, { unit, do: 'restart' }], interrupts: [memberId(host)], maxSeconds: 2 }
}

const enableUnit: HostAction = { unit, do: 'enable' }
/** SIGHUP rereads the names and reservations files and clears the cache. */
const reloadEffect: HostEffect = {
  acts: [enableUnit, { unit, do: 'start' }, { unit, do: 'reload' }],
  interrupts: [],
  maxSeconds: 0,
}

function memberId(host: string): string {
  return `dnsmasq@${host}`
}

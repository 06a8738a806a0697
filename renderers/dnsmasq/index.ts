/** dnsmasq: names and leases of one network. */
import {
  filesAndUnits,
  hostPlace,
  netId,
  networkPlace,
  servicePlace,
  type Act,
  type Effect,
  type File,
  type Group,
  type Offer,
  type Part,
  type PerHost,
  type Place,
  type Probe,
  type Renderer,
  type Syntax,
  type Template,
} from '../renderer.ts'
import { addressThere } from '../shared/network/address-there.ts'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { bindingChecks, bindingOf, restartDropIn } from './binding.ts'
import conf from './dnsmasq.conf.njk'
import { flows } from './flows.ts'
import names from './names.njk'
import ownConf from './own.conf.njk'
import { problems } from './problems.ts'
import reservations from './reservations.njk'
import schema from './schema.json' with { type: 'json' }
import { path, settings, type DnsmasqSettings } from './settings.ts'

export const dnsmasq: Renderer<DnsmasqSettings> = {
  service: 'dnsmasq',
  version: 1,
  schema,
  problems,
  flows,
  settings,
  parts,
  groups,
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnits,
  reader: async () => (await import('./read.ts')).reader,
}

const unit = 'dnsmasq.service'
/** Not in /etc/dnsmasq.d, where Debian's unit would read them as configuration. */
const namesPath = '/etc/dnsmasq.names'
const reservationsPath = '/etc/dnsmasq.reservations'

function parts(host: string, mine: DnsmasqSettings): readonly Part[] {
  const from = [
    servicePlace('dnsmasq'),
    hostPlace({ name: host, kind: mine.kind }, 'addresses', mine.network),
    networkPlace(mine.network),
  ]
  return [
    {
      id: 'dnsmasq',
      layer: 2,
      reach: 'host',
      files: [...filesOf(host, mine, from), ...restartDropIn(unit, mine, from)],
      onRemove: {
        acts: unitGone(unit),
        interrupts: [memberId(host)],
        maxSeconds: 5,
      },
      needs: { packages: { dnsmasq: '/usr/sbin/dnsmasq', 'bind9-dnsutils': '/usr/bin/dig' }, directories: [] },
      check: [
        {
          title: `dnsmasq accepts ${path}`,
          // As Debian's unit calls it: without -7 it does not read /etc/dnsmasq.d, and a mistake there shows at the restart only.
          run: ['dnsmasq', '--test', '-C', path, '-7', '/etc/dnsmasq.d,.dpkg-dist,.dpkg-old,.dpkg-new'],
          exit: [0],
          stderrNot: 'error|bad |unknown|illegal|cannot',
          withinSeconds: 0,
        },
        ...bindingChecks(mine),
      ],
      probe: [
        unitActive(unit, 10),
        ...mine.addresses.map((ip) => addressThere(ip, mine.interface, 10)),
        ...answers(host, mine),
      ],
    },
  ]
}

function filesOf(host: string, mine: DnsmasqSettings, from: readonly Place[]): readonly File[] {
  const { options = [] } = mine
  if (mine.own === true) {
    const syntax: Syntax = { ...lines, between: '=', order: 'keys', sets: ['dhcp-host'] }
    return [{ ...file(path, ownConf, { ...mine, options }, from, restart(host)), syntax }]
  }
  return [
    {
      ...file(
        path,
        conf,
        { ...mine, ...offered(mine), ...bound(mine), namesPath, reservationsPath },
        from,
        restart(host),
      ),
      syntax: { ...lines, between: '=', order: 'keys' },
    },
    { ...file(namesPath, names, { hosts: mine.hosts, domain: mine.domain }, from, reload), syntax: lines },
    { ...file(reservationsPath, reservations, { reservations: mine.reservations }, from, reload), syntax: lines },
  ]
}

/**
 * An authoritative server answers what a client asks of another one with a refusal ("wrong server-ID"), and the client loses its address: dnsmasq(8)
 * has it for the only server of a network. A client that is not told the MTU sends packets of 1500 bytes, which a bridge with less drops without a word.
 */
function offered({ amongOthers, mtu }: DnsmasqSettings) {
  return { isAuthoritative: amongOthers !== true, mtu: mtu ?? null }
}

function bound(mine: DnsmasqSettings) {
  const { lateInterface, ranges, options = [] } = mine
  const binding = bindingOf(mine)
  const followsInterface = binding === 'bind-dynamic' && lateInterface === 'vpn' && ranges.length > 0
  return { binding, followsInterface, options: options.filter((line) => line !== binding) }
}

function groups(all: PerHost<DnsmasqSettings>): readonly Group[] {
  const members = Object.entries(all).map(([host, mine]) => ({
    id: memberId(host),
    host,
    votes: 1,
    needs: [[netId(mine.network, host)]],
    provides: [],
    up: [unitActive(unit, 10), ...answers(host, mine)],
  }))
  if (members.length === 0) return []
  const networks = [...new Set(Object.values(all).map(({ network }) => network))]
  const offers = networks.flatMap((network) => namesIn(network, all))
  const first = Object.values(all).find(({ ranges }) => ranges.length > 0)
  const leases: readonly Offer[] =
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

/** What a guest asks, as resolv.conf(5) does: all servers of its network, the next one where one does not answer. */
function namesIn(network: string, all: PerHost<DnsmasqSettings>): readonly Offer[] {
  const servers = Object.entries(all).filter(([, mine]) => mine.network === network && mine.addresses.length > 0)
  const [first] = servers
  if (first === undefined) return []
  const [host, { domain }] = first
  const name = domain === null ? host : `${host}.${domain}`
  const addresses = servers.flatMap(([, mine]) => mine.addresses.slice(0, 1))
  const from = servers.map(([server], index) => `${server} (${addresses[index]})`).join(' or ')
  return [{ kind: 'names', title: `names from ${from}`, network, addresses, name }]
}

/** It knows its own name, asked at its own address. Who wrote its configuration by hand may have named it otherwise: then any answer will do. */
function answers(host: string, mine: DnsmasqSettings): readonly Probe[] {
  const name = mine.domain === null ? host : `${host}.${mine.domain}`
  return mine.addresses.slice(0, 1).map((ip) => ({
    title: `dnsmasq@${host} answers for ${name}`,
    run: ['dig', '+short', '+time=2', '+tries=1', `@${ip}`, name, ip.includes(':') ? 'AAAA' : 'A'],
    exit: [0],
    ...(mine.byHand === true ? {} : { stdout: `^${ip.replaceAll('.', String.raw`\.`)}$` }),
    withinSeconds: 10,
  }))
}

/** option.c, read_file. What is set by the lines of one key is tried in their order. */
const lines: Syntax = { comments: '#', inline: true, indents: true, between: ' ', order: 'lines' }

function file(at: string, source: Template, values: object, from: readonly Place[], onChange: Effect): File {
  return { path: at, mode: '0644', owner: 'root:root', store: 'disk', text: template(source, values), from, onChange }
}

/** The configuration is read when dnsmasq starts, and only then (dnsmasq(8), NOTES). */
function restart(host: string): Effect {
  return { acts: [enable, { unit, do: 'restart' }], interrupts: [memberId(host)], maxSeconds: 2 }
}

const enable: Act = { unit, do: 'enable' }
/** SIGHUP reads names and reservations again, and empties the cache. */
const reload: Effect = { acts: [enable, { unit, do: 'start' }, { unit, do: 'reload' }], interrupts: [], maxSeconds: 0 }

function memberId(host: string): string {
  return `dnsmasq@${host}`
}

/** /etc/network/interfaces of the nodes, for ifupdown2. */
import { addressThere } from '../shared/network/address-there.ts'
import {
  hostPlace,
  hostsOf,
  netId,
  networkPlace,
  quiet,
  serviceOf,
  type Activation,
  type Group,
  type Lab,
  type Part,
  type PerHost,
  type Place,
  type Renderer,
  type Rollback,
  type Transition,
} from '../renderer.ts'
import { leasedMark } from '../shared/formats/interfaces-form.ts'
import { leavesBridge } from '../shared/network/leaves-bridge.ts'
import { template } from '../shared/templates/template.ts'
import { bondLines, bondsOf, type BondSettings } from './bonds.ts'
import file from './interfaces.njk'
import { missed } from './missed.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { linkOf, type Link } from './link.ts'
import { otherStanzas, ownLines, withOwn, type OwnLines } from './own-lines.ts'
import type { InterfacesService } from './schema.ts'

export type InterfacesSettings = {
  readonly links: readonly Link[]
  /** Absent where there are none. */
  readonly bonds?: readonly BondSettings[]
  /** Networks whose attachment on this host is one of the links. */
  readonly networks: readonly string[]
  /** By interface. Absent where there are none. */
  readonly own?: OwnLines
}

export const interfaces: Renderer<InterfacesSettings> = {
  service: 'interfaces',
  version: 1,
  schema,
  problems,
  missed,
  settings,
  parts,
  groups,
  transition,
  rollback,
  routing: () => ({ service: { hosts: ['nodes'] } }),
  reader: async () => (await import('./read.ts')).reader,
}

/** ifupdown2 sets kernel variables for options such as ip-forward, and runs the commands of pre-up, up and post-up. */
function rollback({ files }: Activation): Rollback {
  const hasHooks = files.some((each) => /^\s*(?:pre-|post-)?up\s/m.test(each.text()))
  if (!hasHooks) return { state: ['network', 'sysctl'] }
  const hooks =
    'what the "up" commands in /etc/network/interfaces change besides kernel variables, nftables and the network'
  return { state: ['network', 'nftables', 'sysctl'], irreversible: [hooks] }
}

function settings(lab: Lab): PerHost<InterfacesSettings> {
  const service = serviceOf<InterfacesService>(lab, 'interfaces')
  if (service === null) return {}
  const nodes = hostsOf(lab, service.hosts).filter((host) => host.kind === 'node')
  return Object.fromEntries(
    nodes.map((host) => {
      const links = Object.values(host.addresses).flatMap((attachment) => linkOf(lab, host.name, attachment))
      const networks = links.filter((link) => link.physical).map((link) => link.network)
      const bonds = bondsOf(host)
      const own = ownLines(lab, host.name)
      return [
        host.name,
        { links, networks, ...(bonds.length === 0 ? {} : { bonds }), ...(own === null ? {} : { own }) },
      ]
    }),
  )
}

function transition(before: PerHost<InterfacesSettings>, after: PerHost<InterfacesSettings>): Transition {
  const stale = Object.entries(after).flatMap(([host, { links }]) =>
    links.flatMap((link) => {
      const old = before[host]?.links.find(({ name }) => name === link.name)
      return old !== undefined && outlivesChange(old, link) ? [`${host} (${link.name})`] : []
    }),
  )
  if (stale.length > 0) return staleClient(stale)
  const moved = Object.entries(after).flatMap(([host, { links }]) =>
    links.flatMap((link) => {
      const old = before[host]?.links.find(({ network }) => network === link.network)
      return old === undefined || old.physical || link.physical || old.name === link.name ? [] : [old]
    }),
  )
  const [first] = moved
  return first === undefined ? { kind: 'rolling' } : leavesBridge(first.network, first.name)
}

/**
 * ifupdown2 ends a DHCP client that is not wanted any more only where the interface has one stanza (3.0.0, addons/address.py, HAS_SIBLINGS). One that goes on
 * takes the address away when its lease is over, hours after everything was well.
 */
function outlivesChange(old: Link, now: Link): boolean {
  return old.byDhcp !== now.byDhcp && (old.addresses.length > 1 || now.addresses.length > 1)
}

function staleClient(hosts: readonly string[]): Transition {
  return {
    kind: 'refuse',
    why: `${hosts.join(', ')}: an address by DHCP and a fixed one take each other's place while there are further addresses; the DHCP client would go on, and take the address away hours later`,
    manual:
      'Change "dhcp:" in a commit without the further addresses of that network, and run quorate deploy. Add them in the next one.',
  }
}

function parts(host: string, { links, bonds = [], own = {} }: InterfacesSettings): readonly Part[] {
  return [
    {
      id: 'interfaces',
      layer: 7,
      reach: 'host',
      files: [
        {
          path: '/etc/network/interfaces',
          mode: '0644',
          owner: 'root:root',
          store: 'disk',
          text: template(file, {
            bonds: bonds.map((bond) => ({ ...bond, lines: withOwn(bondLines(bond), own[bond.name]) })),
            links: links.map((link) => stanzas(link, bonds, own[link.name])),
            others: otherStanzas(
              own,
              [...bonds, ...links].map(({ name }) => name),
            ),
          }),
          from: places(host, links),
          syntax: { comments: '#', indents: true, between: ' ', order: 'lines', stanzas: true },
          // Without it the next boot would have no network.
          stays: true,
          onChange: { acts: [{ run: ['ifreload', '-a'] }], interrupts: [memberId(host)], maxSeconds: 5 },
        },
      ],
      onRemove: quiet,
      needs: {
        packages: {
          ifupdown2: '/usr/share/ifupdown2/ifupdown2',
          ...(links.some(({ byDhcp }) => byDhcp === true) ? dhcpClient : {}),
        },
        directories: ['/etc/network/interfaces.d'],
        made: [routingTables],
      },
      check: [
        {
          // pvenetcommit.service renames it over our file at the next boot.
          title: 'no network change is staged in the Proxmox web interface (/etc/network/interfaces.new)',
          run: ['test', '!', '-e', '/etc/network/interfaces.new'],
          exit: [0],
          withinSeconds: 0,
        },
        {
          title: 'ifupdown2 accepts /etc/network/interfaces',
          run: ['ifup', '-a', '-s', '-i', '/etc/network/interfaces'],
          exit: [0, 1],
          stderrNot: complaints,
          withinSeconds: 0,
        },
      ],
      probe: probes(links),
    },
  ]
}

function groups(all: PerHost<InterfacesSettings>): readonly Group[] {
  const members = Object.entries(all).map(([host, { links, networks }]) => ({
    id: memberId(host),
    host,
    votes: 1,
    needs: [],
    provides: [
      ...networks.map((network) => netId(network, host)),
      ...links.filter((link) => link.bridge !== null).map((link) => `bridge:${link.name}@${host}`),
    ],
    up: probes(links),
  }))
  if (members.length === 0) return []
  return [{ id: 'interfaces', kind: 'pool', minimum: members.length - 1, soakSeconds: 5, members, agree: [] }]
}

/** ifupdown2 asks DHCP servers by it, and does without an address where it is not there (3.0.0, ifupdownaddons/dhclient.py). */
const dhcpClient = { 'isc-dhcp-client': '/sbin/dhclient' }

/** ifupdown2 writes there, and iproute2 of Debian 13 has it no more: every `ifreload -a` would exit with 1 (measured; ifupdown2's pull request 348). */
const routingTables = '/etc/iproute2/rt_tables.d'

/**
 * Simulating, ifupdown2 3.0.0 warns of `bridge-ports none` and of a bridge's mtu, and then exits 1 for these alone; for real it takes both and
 * exits 0 (measured). So every other complaint counts, and its exit code does not; 89 is another ifupdown2 at work. "recv() error" is of the
 * thread that hears of other programs' changes, which goes on after it (nlmanager/nllistener.py): it says nothing of the file.
 */
const complaints = String.raw`^(?!.*(?:bridge-ports: invalid value "none"|bridge inherits mtu from its ports|brctl: missing|recv\(\) error)).*(?:error|warning|invalid)`

/** Lines of /etc/network/interfaces as the Proxmox web interface writes them: bridge attributes stand in the first stanza only. */
function stanzas(link: Link, bonds: readonly BondSettings[], own: readonly string[] | undefined) {
  const options = [
    ...(link.bridge === null ? [] : bridgeLines(link.bridge)),
    ...(link.mtu === null ? [] : [`mtu ${link.mtu}`]),
  ]
  const addressLines = (family: 4 | 6) =>
    link.addresses.filter((one) => one.family === family).map((one) => `address ${one.ip}/${one.prefix}`)
  const gatewayLines = (family: 4 | 6) =>
    link.gateways.filter((gateway) => gateway.includes(':') === (family === 6)).map((ip) => `gateway ${ip}`)
  const inet = [...addressLines(4), ...gatewayLines(4)]
  const families = [
    link.byDhcp === undefined
      ? { name: 'inet', method: 'static', lines: inet }
      : { name: 'inet', method: 'dhcp', lines: inet.map((line) => `${leasedMark}${line}`) },
    { name: 'inet6', method: 'static', lines: [...addressLines(6), ...gatewayLines(6)] },
  ].filter(({ lines }) => lines.length > 0)
  const shown = families.length > 0 ? families : [{ name: 'inet', method: 'manual', lines: [] }]
  return {
    name: link.name,
    mtu: link.mtu,
    // What is said of a bond stands with its ports; and ifupdown2 puts together what all stanzas say.
    ports: (link.bridge?.ports ?? []).filter((port) => link.mtu !== null || !bonds.some(({ name }) => name === port)),
    families: shown.map((family, index) => ({
      ...family,
      lines: index === 0 ? withOwn([...family.lines, ...options], own) : family.lines,
    })),
  }
}

function bridgeLines(bridge: NonNullable<Link['bridge']>): readonly string[] {
  return [
    `bridge-ports ${bridge.ports.join(' ') || 'none'}`,
    'bridge-stp off',
    'bridge-fd 0',
    `bridge-ports-condone-regex ${bridge.condone}`,
    ...(bridge.hardwareAddress === null ? [] : [`hwaddress ${bridge.hardwareAddress}`]),
  ]
}

function probes(links: readonly Link[]) {
  return links.flatMap((link) => link.addresses.map((address) => addressThere(address.ip, link.name, 10)))
}

function places(host: string, links: readonly Link[]): readonly Place[] {
  const node = { name: host, kind: 'node' as const }
  return [
    ...links.map((link) => hostPlace(node, 'addresses', link.network)),
    ...links.map((link) => networkPlace(link.network)),
  ]
}

function memberId(host: string): string {
  return `interfaces@${host}`
}

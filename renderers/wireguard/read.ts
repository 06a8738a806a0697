/** WireGuard on running hosts → lab/services/wireguard.yaml, where the lab can say all of it. Every other tunnel is named, and stays as it is. */
import type { Lab, Reader, ReadService, RunningHost, Spot } from '../renderer.ts'

/** By key in lower case, its values. */
type Section = ReadonlyMap<string, readonly string[]>

interface Tunnel {
  readonly at: Spot
  readonly name: string
  /** By wg-quick, or by ifupdown, which also does it for an SDN fabric of Proxmox VE. */
  readonly isStarted: boolean
  readonly own: Section
  readonly peers: readonly Section[]
}

export const reader: Reader = {
  paths: [
    '/etc/wireguard/*.conf',
    '/etc/wireguard/proxmox/*.conf',
    '/etc/network/interfaces',
    '/etc/network/interfaces.d/*',
  ],
  facts: (hosts) =>
    meshes(hosts.flatMap(tunnelsOn)).map(({ at, name, own }) => ({
      at,
      kind: 'carried',
      network: name,
      carrier: 'wireguard',
      interface: name,
      bridge: null,
      addresses: own.get('address') ?? [],
      mtu: Number(first(own, 'mtu')) || null,
    })),
  service,
}

function service(hosts: readonly RunningHost[], lab: Lab): ReadService {
  const all = hosts.flatMap(tunnelsOn)
  const read = meshes(all).filter(({ name }) => lab.networks[name]?.carrier === 'wireguard')
  const endpoints = read.flatMap(({ peers }) =>
    peers.map((peer) => first(peer, 'endpoint').replaceAll(/^\[|\]?:\d+$/g, '')),
  )
  const way = Object.values(lab.hosts)
    .flatMap(({ addresses }) => Object.values(addresses))
    .find(({ addresses }) => addresses.some(({ ip }) => endpoints.includes(ip)))
  const networks = Object.fromEntries(
    read.map(({ name, own }) => [name, { port: Number(first(own, 'listenport')), keys: 'secrets' }]),
  )
  return {
    service: read.length === 0 ? null : { over: way?.network ?? lab.management.network, networks },
    secrets: read.map(({ at, name, own }) => ({
      id: `wireguard.${name}.${at.host}`,
      value: first(own, 'privatekey'),
      at,
    })),
    remarks: all
      .filter((tunnel) => !read.includes(tunnel))
      .map((tunnel) => ({
        at: tunnel.at,
        message: `this tunnel stays as it is: ${whyNot(tunnel, all) ?? 'so does its other end'}`,
      })),
  }
}

function meshes(all: readonly Tunnel[]): readonly Tunnel[] {
  return all.filter(({ name }) => all.every((other) => other.name !== name || whyNot(other, all) === null))
}

const known = new Set('privatekey listenport address mtu publickey endpoint allowedips persistentkeepalive'.split(' '))

function whyNot(tunnel: Tunnel, all: readonly Tunnel[]): string | null {
  const { name, isStarted, own, peers } = tunnel
  if (!isStarted) return 'neither wg-quick nor ifupdown brings it up'
  const others = all.filter((other) => other !== tunnel && other.name === name)
  if (!/^[a-z][a-z0-9-]*$/.test(name)) return 'no network can have its name'
  if ([own, ...peers].some((section) => [...section.keys()].some((key) => !known.has(key))))
    return 'it has settings that the lab has no word for'
  if (!own.has('privatekey') || !own.has('listenport') || !/\/(?!32$|128$)/.test(first(own, 'address')))
    return 'its file lacks a key, a port or a subnet'
  if (others.some((other) => first(other.own, 'listenport') !== first(own, 'listenport')))
    return 'its ends have different ports'
  const allowed = peers.flatMap((peer) => peer.get('allowedips') ?? []).map((ip) => ip.replace(/\/(32|128)$/, ''))
  const theirs = others.flatMap((other) => other.own.get('address') ?? []).map((ip) => ip.replace(/\/.*/, ''))
  const isMesh =
    others.length > 0 && peers.length === others.length && String(allowed.toSorted()) === String(theirs.toSorted())
  return isMesh ? null : 'its peers are not exactly the other nodes'
}

function tunnelsOn({ name: host, files, enabled }: RunningHost): readonly Tunnel[] {
  return Object.entries(files).flatMap(([path, { text }]) => {
    const [, name] = /^\/etc\/wireguard\/(?:proxmox\/)?([^/]+)\.conf$/.exec(path) ?? []
    if (name === undefined) return []
    const stanza = stanzaOf(name, files)
    const isStarted = stanza.size > 0 || enabled.includes(`wg-quick@${name}.service`)
    const [own = new Map(), ...peers] = text
      .replaceAll(/#.*/g, '')
      .split(/^[ \t]*\[peer\]/im)
      .map(sectionIn)
    return [
      {
        at: { host, path, line: 0 },
        name,
        isStarted,
        own: new Map([...own, ...stanza]),
        peers,
      },
    ]
  })
}

/** The addresses and the MTU that ifupdown gives an interface. */
function stanzaOf(name: string, files: RunningHost['files']): Section {
  const lines = Object.entries(files)
    .flatMap(([path, { text }]) =>
      path.startsWith('/etc/network/interfaces') ? text.split(/^[ \t]*iface[ \t]+/m).slice(1) : [],
    )
    .filter((stanza) => stanza.split(/\s/)[0] === name)
    .flatMap((stanza) => [...stanza.matchAll(/^[ \t]*(address|mtu)[ \t]+(\S+)/gm)])
  return sectionIn(lines.map(([, key, value]) => `${key} = ${value}`).join('\n'))
}

function sectionIn(text: string): Section {
  const section = new Map<string, readonly string[]>()
  for (const [, written = '', value = ''] of text.matchAll(/^[ \t]*(\w+)[ \t]*=(.*)$/gm)) {
    const key = written.toLowerCase()
    section.set(key, [...(section.get(key) ?? []), ...value.split(',').map((each) => each.trim())])
  }
  return section
}

function first(section: Section, key: string): string {
  return section.get(key)?.[0] ?? ''
}

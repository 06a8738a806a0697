/**
 * Reads WireGuard tunnels on running hosts into lab/services/wireguard.yaml, if the lab can represent them fully. All
 * other tunnels are reported and left unchanged.
 */
import {
  setDifference,
  type Lab,
  type ImportReader,
  type ImportedService,
  type RunningHost,
  type HostFileLocation,
  type ImportFact,
  type Json,
  type ImportedSecret,
} from '../renderer.ts'
import { unique } from '../shared/collections.ts'

/** Maps each lower-cased key to its values. */
type Section = ReadonlyMap<string, readonly string[]>

interface Tunnel {
  readonly at: HostFileLocation
  readonly name: string
  /** Whether wg-quick or ifupdown starts the tunnel. ifupdown also starts those of a Proxmox VE SDN fabric. */
  readonly isStarted: boolean
  /** The [Interface] section, with the addresses and the MTU that ifupdown assigns. */
  readonly own: Section
  readonly peers: readonly Section[]
}

export const wireguardImportReader: ImportReader = {
  paths: [
    '/etc/wireguard/*.conf',
    '/etc/wireguard/proxmox/*.conf',
    '/etc/network/interfaces',
    '/etc/network/interfaces.d/*',
  ],
  facts: (hosts) => importableTunnels(hosts.flatMap(readTunnels)).map(attachmentFact),
  service: readService,
}

function attachmentFact({ at, name, own }: Tunnel): ImportFact {
  const addresses = own.get('address') ?? []
  const mtu = Number(firstValue(own, 'mtu')) || null
  return { at, kind: 'carried', network: name, carrier: 'wireguard', interface: name, bridge: null, addresses, mtu }
}

function readService(hosts: readonly RunningHost[], lab: Lab): ImportedService {
  const tunnels = hosts.flatMap(readTunnels)
  const imported = importableTunnels(tunnels).filter(({ name }) => lab.networks[name]?.carrier === 'wireguard')
  const peers = imported.flatMap((tunnel) => tunnel.peers)
  const endpoints = peers.map((peer) => firstValue(peer, 'endpoint').replaceAll(/^\[|\]?:\d+$/g, ''))
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  const underlay = attachments.find(({ addresses }) => addresses.some(({ ip }) => endpoints.includes(ip)))
  const networks: Record<string, Json> = {}
  const secrets: ImportedSecret[] = []
  for (const { at, name, own } of imported) {
    networks[name] = { port: Number(firstValue(own, 'listenport')), keys: 'secrets' }
    secrets.push({ id: `wireguard.${name}.${at.host}`, value: firstValue(own, 'privatekey'), at })
  }
  const remarks = setDifference(tunnels, imported).map((tunnel) => {
    const reason = skipReason(tunnel, tunnels) ?? 'its other end cannot be imported'
    return { at: tunnel.at, message: `this tunnel was not imported, because ${reason}` }
  })
  const service = imported.length === 0 ? null : { over: underlay?.network ?? lab.management.network, networks }
  return { service, secrets, remarks }
}

function importableTunnels(tunnels: readonly Tunnel[]): readonly Tunnel[] {
  const skipped = tunnels.filter((tunnel) => skipReason(tunnel, tunnels) !== null).map(({ name }) => name)
  return tunnels.filter(({ name }) => !skipped.includes(name))
}

const supportedKeys = new Set(
  'privatekey listenport address mtu publickey endpoint allowedips persistentkeepalive'.split(' '),
)

const otherKeys = 'dns fwmark postdown postup predown presharedkey preup saveconfig table'.split(' ')

function skipReason(tunnel: Tunnel, tunnels: readonly Tunnel[]): string | null {
  const { name, isStarted, own, peers } = tunnel
  if (!isStarted) return 'neither wg-quick nor ifupdown brings it up'
  const others = tunnels.filter((other) => other !== tunnel && other.name === name)
  if (!/^[a-z][a-z0-9-]*$/.test(name)) return 'its name is not a valid network name'
  const keys = new Set([own, ...peers].flatMap((section) => [...section.keys()]))
  // A wrapped line of a key may look like a setting, so only wg-quick's own names are shown.
  const unsupported = [...keys.difference(supportedKeys)].map((key) =>
    otherKeys.includes(key) ? key : 'an unknown one',
  )
  if (unsupported.length > 0)
    return `it uses settings that quorate does not support (${unique(unsupported).join(', ')})`
  const hasSubnet = /\/(?!32$|128$)/.test(firstValue(own, 'address'))
  if (!own.has('privatekey') || !own.has('listenport') || !hasSubnet)
    return 'its configuration lacks a private key, a listen port or a subnet'
  if (others.some((other) => firstValue(other.own, 'listenport') !== firstValue(own, 'listenport')))
    return 'its ends listen on different ports'
  const allowed = peers.flatMap((peer) => peer.get('allowedips') ?? []).map((ip) => ip.replace(/\/(32|128)$/, ''))
  const addresses = others.flatMap((other) => other.own.get('address') ?? []).map((ip) => ip.replace(/\/.*/, ''))
  const hasAllPeers = others.length > 0 && peers.length === others.length
  const isMesh = hasAllPeers && String(allowed.toSorted()) === String(addresses.toSorted())
  return isMesh ? null : 'it is not a full mesh of the nodes'
}

function readTunnels({ name: host, files, enabled }: RunningHost): readonly Tunnel[] {
  return Object.entries(files).flatMap(([path, { text }]) => {
    const [, name] = /^\/etc\/wireguard\/(?:proxmox\/)?([^/]+)\.conf$/.exec(path) ?? []
    if (name === undefined) return []
    const stanza = ifupdownSettings(name, files)
    const isStarted = stanza.size > 0 || enabled.includes(`wg-quick@${name}.service`)
    const sections = text.replaceAll(/#.*/g, '').split(/^[ \t]*\[peer\]/im)
    const [own = new Map(), ...peers] = sections.map(parseSection)
    return [{ at: { host, path, line: 0 }, name, isStarted, own: new Map([...own, ...stanza]), peers }]
  })
}

/** Returns the addresses and MTU that ifupdown assigns to an interface. */
function ifupdownSettings(name: string, files: RunningHost['files']): Section {
  const lines = Object.entries(files)
    .filter(([path]) => path.startsWith('/etc/network/interfaces'))
    .flatMap(([, { text }]) => text.split(/^[ \t]*iface[ \t]+/m).slice(1))
    .filter((stanza) => stanza.split(/\s/)[0] === name)
    .flatMap((stanza) => [...stanza.matchAll(/^[ \t]*(address|mtu)[ \t]+(\S+)/gm)])
  return parseSection(lines.map(([, key, value]) => `${key} = ${value}`).join('\n'))
}

function parseSection(text: string): Section {
  const section = new Map<string, readonly string[]>()
  for (const [, rawKey = '', value = ''] of text.matchAll(/^[ \t]*(\w+)[ \t]*=(.*)$/gm)) {
    const key = rawKey.toLowerCase()
    section.set(key, [...(section.get(key) ?? []), ...value.split(',').map((item) => item.trim())])
  }
  return section
}

function firstValue(section: Section, key: string): string {
  return section.get(key)?.[0] ?? ''
}

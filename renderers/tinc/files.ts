/** Renders everything under /etc/tinc/<network>, and the unit's drop-in. */
import {
  template,
  type ManagedFile,
  type Placeholder,
  type LabPath,
  type FileSyntax,
  type FileContent,
} from '../renderer.ts'
import { renderSystemdDropIn, daemonReloadEffect } from '../shared/units/systemd.ts'
import { defineFile } from '../shared/model/defaults.ts'
import { sortedEntries } from '../shared/collections.ts'
import { tincReloadActions, tincRestartActions, tincSystemdUnitName } from './effects.ts'
import { tincKeySecretId, type TincPeer, type TincVpn } from './settings.ts'
import hostFile from './host.njk'
import keyFile from './rsa_key.priv.njk'
import conf from './tinc.conf.njk'
import down from './tinc-down.njk'
import up from './tinc-up.njk'

export function renderTincFiles(host: string, vpn: TincVpn, from: readonly LabPath[]): readonly ManagedFile[] {
  const directory = `/etc/tinc/${vpn.network}`
  const restart = tincRestartActions(host, vpn)
  const reload = tincReloadActions(host, vpn)
  const file = (name: string, mode: string, text: FileContent) =>
    defineFile({ path: `${directory}/${name}`, mode, text, from, onChange: restart })
  const files = [
    { ...file('tinc.conf', '0644', renderConf(vpn)), syntax: confSyntax },
    { ...file('tinc-up', '0755', template(up, vpn)), syntax: scriptSyntax },
    { ...file('tinc-down', '0755', template(down, {})), syntax: scriptSyntax },
    file('rsa_key.priv', '0600', template(keyFile, { key: keyPlaceholder(vpn, vpn.self, 'private') })),
    renderDropIn(vpn, from),
  ]
  // Built without object spreads for speed, because in a full mesh these are by far the most numerous files in a lab.
  for (const peer of [vpn.self, ...vpn.peers]) {
    files.push({
      path: `${directory}/hosts/${peer.name}`,
      mode: '0644',
      owner: 'root:root',
      store: 'disk',
      text: hostFileText(vpn, peer),
      from,
      // A daemon reads its own hosts file only when it starts.
      onChange: peer === vpn.self ? restart : reload,
      syntax: confSyntax,
    })
  }
  return files.toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

/**
 * The syntax follows read_config_file and config_compare in tinc's conf.c (1.0.36). An indented line sets a variable
 * with an empty name. All ConnectTo entries are tried at once, but addresses are tried in order.
 */
const confSyntax: FileSyntax = {
  comments: '#',
  between: '=',
  foldsKeys: true,
  order: 'keys',
  sets: ['connectto'],
  form: 'tinc.conf',
}
const scriptSyntax: FileSyntax = { comments: '#', indents: true, between: ' ', order: 'lines', form: 'tinc-up' }

function renderConf(vpn: TincVpn): FileContent {
  // By default, tincd names the interface after the network.
  const interfaceOption = vpn.own === true && vpn.interface !== vpn.network && { Interface: vpn.interface }
  const options = sortedEntries({ ...interfaceOption, ...vpn.options }).map(([name, value]) => ({ name, value }))
  // The template sets "Broadcast = direct". Otherwise one host relays all broadcasts, such as ARP or a router's
  // announcement of an address takeover. If that host fails, broadcasts are lost until tinc times out its
  // connections, which takes minutes by default (1.0.36, net_packet.c, graph.c).
  // With a timeout of only seconds, "Broadcast = mst" is better, because direct broadcasts do not reach hosts behind
  // a broken link.
  return template(conf, { mode: 'switch', detours: false, ...vpn, isOwn: vpn.own === true, options })
}

const hostFileCache = new WeakMap<TincPeer, Map<string, FileContent>>()

/** A hosts file is identical on every host of the VPN, so it is rendered once and cached. */
function hostFileText(vpn: TincVpn, peer: TincPeer): FileContent {
  const cached = hostFileCache.get(peer) ?? new Map<string, FileContent>()
  // If the user sets Port in tinc.conf, the user must also set it in the hosts file.
  const port = vpn.own === true && vpn.options['Port'] !== undefined ? null : vpn.port
  const key = `${vpn.network} ${port}`
  const { endpoints, lines = [] } = peer
  const values = { endpoints, port, lines, key: keyPlaceholder(vpn, peer, 'public') }
  const text = cached.get(key) ?? template(hostFile, values)
  hostFileCache.set(peer, cached.set(key, text))
  return text
}

function keyPlaceholder(vpn: TincVpn, peer: TincPeer, half: 'private' | 'public'): Placeholder {
  const placeholder = { secret: tincKeySecretId(vpn.network, peer.host), kind: 'rsa-key-pair', half } as const
  return peer.key === undefined ? placeholder : { ...placeholder, madeOn: peer.host }
}

function renderDropIn(vpn: TincVpn, from: readonly LabPath[]): ManagedFile {
  // startPost is needed because the unit is Type=simple. Without it, the unit counts as started before the tap device
  // exists, and an immediate reload finds no process to signal.
  const waitForTap = `until test -s /run/tinc.%i.pid && test -e /sys/class/net/${vpn.interface}; do kill -0 $MAINPID || exit 1; sleep 0.1; done`
  const startPost = `/bin/sh -c '${waitForTap}; ${joinLateBridgeCommand(vpn)}${reconnectAtBootCommand}'`
  // stopPost adds a pause so that the peers notice the stop. A peer that misses it keeps the old session key, and its
  // packets are dropped until that key expires an hour later (1.0.36, graph.c). Without the pause, a peer that
  // stalls for 0.3 s can miss the stop.
  const stopPost = vpn.detours === true ? `/bin/sh -c '${waitForPeerTimeoutCommand(vpn)}; sleep 0.5'` : '/bin/sleep 0.5'
  const dropIn = { unit: tincSystemdUnitName(vpn), after: ['networking.service'], interfaces: [], stopPost, startPost }
  return renderSystemdDropIn(dropIn, from, daemonReloadEffect)
}

/**
 * tinc-up runs once and continues if the bridge is missing. This command adds the tap to a bridge that appears later,
 * and has no effect if the tap is already in it.
 */
function joinLateBridgeCommand({ interface: tap, bridge }: TincVpn): string {
  if (bridge === null) return ''
  return `{ until test -e /sys/class/net/${bridge}; do sleep 1; done; ip link set dev ${tap} master ${bridge}; } & `
}

/**
 * Keeps a stopped daemon down until its peers have noticed the disconnect. A peer behind a link that has just failed
 * misses the disconnect, and keeps announcing this host for up to 5 s. If the daemon returned during that time, the
 * other peers would keep its old session keys. So if a peer has not acknowledged the disconnect, the command waits for
 * that peer's timeout.
 */
function waitForPeerTimeoutCommand({ port }: TincVpn): string {
  const listStalledConnections = `ss -Hti state fin-wait-1 "( sport = ${port} or dport = ${port} )"`
  return `while ${listStalledConnections} | grep -qE "lastack:[0-4]?[0-9]{1,3} "; do sleep 0.1; done`
}

/**
 * Makes the host disconnect and reconnect once at boot, after its first connection. The command runs in the background.
 * Why: if a host loses power and returns before its peers time out their connections (65 s), the peers keep its old
 * session keys. The host then cannot read their packets until the keys expire (1.0.36, graph.c).
 * How: on a reload, tincd closes every connection whose hosts file is newer than the connection, and reopens its
 * outgoing connections at once. The host is offline for 0.1 to 0.3 s.
 * Result: 0 of 12 power cuts failed, compared with 5 of 27 if only outgoing connections were closed.
 */
const reconnectAtBootCommand =
  'systemctl is-system-running | grep -qxe initializing -e starting && { sleep 1.5; touch hosts/*; kill -HUP $MAINPID; } &'

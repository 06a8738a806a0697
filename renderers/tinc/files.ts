import {
  template,
  type Effect,
  type File,
  type Hole,
  type Place,
  type Syntax,
  type Template,
  type Text,
} from '../renderer.ts'
import { daemonReload, unitDropIn } from '../shared/units/unit-drop-in.ts'
import { reload, restart, unitOf } from './effects.ts'
import { keyId } from './key-change.ts'
import hostFile from './host.njk'
import keyFile from './rsa_key.priv.njk'
import type { Peer, Vpn } from './settings.ts'
import conf from './tinc.conf.njk'
import down from './tinc-down.njk'
import up from './tinc-up.njk'

function untilThere(vpn: Vpn): string {
  return `until test -s /run/tinc.%i.pid && test -e /sys/class/net/${vpn.interface}; do kill -0 $MAINPID || exit 1; sleep 0.1; done`
}

/** tinc-up runs once, and goes on if the bridge is missing. This joins a bridge that appears later, and does nothing to a tap that is in it. */
function joinLateBridge({ interface: tap, bridge }: Vpn): string {
  if (bridge === null) return ''
  return `{ until test -e /sys/class/net/${bridge}; do sleep 1; done; ip link set dev ${tap} master ${bridge}; } & `
}

/**
 * Where a line has just broken, the peer behind it hears no goodbye, and tells all others for up to 5 s that the host is still there: they would keep the keys of
 * its old session. So a daemon whose goodbye is unanswered stays away until that peer has given it up.
 */
function untilMissed({ port }: Vpn): string {
  const unanswered = `ss -Hti state fin-wait-1 "( sport = ${port} or dport = ${port} )"`
  return `while ${unanswered} | grep -qE "lastack:[0-4]?[0-9]{1,3} "; do sleep 0.1; done`
}

/**
 * A host that lost its power and is back before its peers see that their connections to it are dead (65 s) never was unreachable to them: they go
 * on with the keys of its old session, and it hears nothing from them until keys expire (1.0.36, graph.c; with three daemons 4 of 9 cuts of 5 s).
 * So at boot, as soon as it has met somebody, it leaves and comes back: a daemon that reads its files again closes all connections whose hosts file
 * is younger than itself, and makes its own again at once (none deaf in 12 cuts, and in 5 of 27 where it left only those that it had made itself;
 * away for 0.1 to 0.3 s). Nobody waits for it.
 */
const goodbyeAtBoot =
  'systemctl is-system-running | grep -qxe initializing -e starting && { sleep 1.5; touch hosts/*; kill -HUP $MAINPID; } &'

/**
 * conf.c, read_config_file and config_compare (1.0.36). An indented line sets something without a name. All of ConnectTo are tried at once; addresses one
 * after the other.
 */
const settings: Syntax = {
  comments: '#',
  between: '=',
  foldsKeys: true,
  order: 'keys',
  sets: ['connectto'],
  form: 'tinc.conf',
}
const script: Syntax = { comments: '#', indents: true, between: ' ', order: 'lines', form: 'tinc-up' }

/** Everything below /etc/tinc/<network>, and the unit's drop-in. `from`: the host's own places; a peer's file has the peer's besides. */
export function filesOf(host: string, vpn: Vpn, from: readonly Place[]): readonly File[] {
  const top = `/etc/tinc/${vpn.network}`
  const anew = restart(host, vpn)
  const again = reload(host, vpn)
  const place = (path: string, mode: string, text: Text, onChange: Effect): File => ({
    path: `${top}/${path}`,
    mode,
    owner: 'root:root',
    store: 'disk',
    text,
    from,
    onChange,
  })
  const file = (path: string, mode: string, source: Template, values: object, onChange: Effect) =>
    place(path, mode, template(source, values), onChange)
  // tincd calls it as the network by itself.
  const named = vpn.own === true && vpn.interface !== vpn.network ? { Interface: vpn.interface } : {}
  const options = Object.entries({ ...named, ...vpn.options })
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => ({ name, value }))
  const dropIn = {
    unit: unitOf(vpn),
    after: ['networking.service'],
    interfaces: [],
    // The unit is Type=simple: without this it counts as started before the tap is there, and a reload right after it finds no process to tell.
    // A peer that sees the daemon again before it saw it go keeps the old session's key, and all that it sends is dropped until that expires, an
    // hour later (1.0.36, graph.c; measured with a peer that stood still for 0.3 s: 3 of 8 restarts, and none of 8 with this pause).
    stopPost: vpn.detours === true ? `/bin/sh -c '${untilMissed(vpn)}; sleep 0.5'` : '/bin/sleep 0.5',
    startPost: `/bin/sh -c '${untilThere(vpn)}; ${joinLateBridge(vpn)}${goodbyeAtBoot}'`,
  }
  return [
    // "Broadcast = direct" there: otherwise what goes to all (ARP, a router that tells that it has the address now) takes a detour through one of the
    // hosts, and where that one has died the others do not hear each other's until tinc gives its connections up (1.0.36, net_packet.c, graph.c). That
    // takes minutes by default. Where it takes seconds "mst" is better: sent directly, they reach nobody behind a line that is broken.
    {
      ...file(
        'tinc.conf',
        '0644',
        conf,
        { mode: 'switch', detours: false, ...vpn, isOwn: vpn.own === true, options },
        anew,
      ),
      syntax: settings,
    },
    { ...file('tinc-up', '0755', up, vpn, anew), syntax: script },
    { ...file('tinc-down', '0755', down, {}, anew), syntax: script },
    file('rsa_key.priv', '0600', keyFile, { key: keyHole(vpn, vpn.self, 'private') }, anew),
    ...[vpn.self, ...vpn.peers].map(
      // In a full mesh these are by far the most files of a lab: none is made by copying another object.
      (peer): File => ({
        path: `${top}/hosts/${peer.name}`,
        mode: '0644',
        owner: 'root:root',
        store: 'disk',
        text: hostText(vpn, peer),
        from,
        // A daemon reads its own hosts file only when it starts.
        onChange: peer === vpn.self ? anew : again,
        syntax: settings,
      }),
    ),
    unitDropIn(dropIn, from, { acts: [daemonReload], interrupts: [], maxSeconds: 0 }),
  ].toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

const hostTexts = new WeakMap<Peer, Map<string, Text>>()

/** A host's file is the same on every host of the VPN: it is rendered and held once, not by each of them. */
function hostText(vpn: Vpn, peer: Peer): Text {
  const known = hostTexts.get(peer) ?? new Map<string, Text>()
  // Whoever says in tinc.conf where a host listens says in hosts/ himself where others look for it.
  const port = vpn.own === true && vpn.options['Port'] !== undefined ? null : vpn.port
  const key = `${vpn.network} ${port}`
  const { endpoints, lines = [] } = peer
  const values = { endpoints, port, lines, key: keyHole(vpn, peer, 'public') }
  const text = known.get(key) ?? template(hostFile, values)
  hostTexts.set(peer, known.set(key, text))
  return text
}

function keyHole(vpn: Vpn, peer: Peer, half: 'private' | 'public'): Hole {
  const hole = { secret: keyId(vpn.network, peer.host), kind: 'rsa-key-pair', half } as const
  return peer.key === undefined ? hole : { ...hole, madeOn: peer.host }
}

/**
 * Renders a VPN's main interface and its rerouting interfaces. The main interface has the node's addresses and all
 * peers. WireGuard assigns each address to only one peer, so rerouting needs an extra interface per peer that allows
 * the whole subnet. babeld adds more specific routes over the extra interfaces. Without babeld, packets use the main
 * interface.
 */
import { interfaceAddressProbe } from '../shared/network/probes.ts'
import {
  hostLabPath,
  networkLabPath,
  noEffect,
  serviceLabPath,
  template,
  type HostEffect,
  type ManagedFile,
  type Part,
  type Probe,
  type FileContent,
  type Placeholder,
} from '../renderer.ts'
import {
  unitActiveProbe,
  stopAndDisableActions,
  daemonReloadAction,
  daemonReloadEffect,
} from '../shared/units/systemd.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { idsDownDuringVpnDisconnect } from '../shared/network/vpn.ts'
import babeldConf from './babeld.conf.njk'
import babeldService from './babeld.service.njk'
import {
  detourInterfaceName,
  peerEndpointIp,
  maxDetourNodeId,
  type WireguardPeer,
  type WireguardVpn,
} from './settings.ts'
import sync from './sync.sh'
import dropIn from './unit.njk'
import conf from './wg.conf.njk'

export function renderWireguardServiceParts(vpn: WireguardVpn): readonly Part[] {
  return [tunnelPart(vpn), ...(vpn.detours ? [babeldPart(vpn)] : [])]
}

/**
 * Checks the addresses instead of the unit, because the unit stays active without the interface and an imported tunnel
 * may have no unit.
 */
export function wireguardAddressProbes(vpn: WireguardVpn): readonly Probe[] {
  return vpn.self.addresses.map(({ ip }) => interfaceAddressProbe(ip, vpn.interface, 10))
}

function tunnelPart(vpn: WireguardVpn): Part {
  const unit = wgQuickUnit(vpn)
  const remove = { run: ['sh', '-c', `systemctl reset-failed ${unit}; ${removeTunnelCommand(vpn)}`] }
  return definePart({
    id: `wireguard.${vpn.network}`,
    layer: layers.vpn,
    files: tunnelFiles(vpn),
    onRemove: { ...wireguardReloadActions(vpn), acts: [...stopAndDisableActions(unit), remove] },
    needs: {
      packages: { 'iputils-ping': '/usr/bin/ping', openssl: '/usr/bin/openssl', 'wireguard-tools': '/usr/bin/wg' },
      // For rehearsals on a kernel without WireGuard.
      installed: { 'wireguard-go': '/usr/bin/wireguard-go' },
      directories: [],
    },
    check: [sdnFabricConflictCheck(vpn), ifupdownConflictCheck(vpn), ...(vpn.detours ? [detourNamesCheck(vpn)] : [])],
    probe: wireguardAddressProbes(vpn),
  })
}

function tunnelFiles(vpn: WireguardVpn): readonly ManagedFile[] {
  const { self, port, mtu, interface: name } = vpn
  const folder = `/etc/wireguard/${name}.d`
  const script = `${folder}/sync.sh`
  const file = fileFactory(vpn, wireguardReloadActions(vpn))
  const addresses = self.addresses.map(({ ip, prefix }) => `${ip}/${prefix}`)
  const peers = vpn.peers.map((peer) => peerSection(vpn, peer, port, hostPrefixes(peer)))
  const detours = vpn.detours ? vpn.peers : []
  const dropInPath = `/etc/systemd/system/${wgQuickUnit(vpn)}.d/quorate.conf`
  const dropInText = template(dropIn, { script, down: removeTunnelCommand(vpn) })
  return [
    // The drop-in only takes effect at the next start, reload or stop.
    { ...file(dropInPath, dropInText), onChange: daemonReloadEffect },
    file(`/etc/wireguard/${name}.conf`, template(conf, { port, addresses, mtu, script, peers })),
    ...detours.map((peer) => file(`${folder}/${detourInterfaceName(name, peer.id)}.conf`, detourConf(vpn, peer))),
    file(`${folder}/key`, [keyPlaceholder(vpn, self, 'private'), '\n']),
    { ...file(script, [sync.text]), onChange: noEffect },
  ]
}

function detourConf(vpn: WireguardVpn, peer: WireguardPeer): FileContent {
  const { self, port, mtu, subnets } = vpn
  const addresses = [...hostPrefixes(self), `fe80::${self.id}/64`]
  const peers = [peerSection(vpn, peer, port + self.id, [...subnets, 'fe80::/64', 'ff02::1:6/128'])]
  return template(conf, { port: port + peer.id, addresses, mtu, script: null, peers })
}

function babeldPart(vpn: WireguardVpn): Part {
  const { network, subnets, interface: name } = vpn
  const unit = 'quorate-babeld.service'
  const path = `/etc/wireguard/${name}.d/babeld`
  // During the restart, packets go directly to their peer, even if that link is broken.
  const interrupts = idsDownDuringVpnDisconnect('wireguard', network, vpn.self.host)
  const effect: HostEffect = { acts: [daemonReloadAction, { unit, do: 'restart' }], interrupts, maxSeconds: 60 }
  const file = fileFactory(vpn, effect)
  const interfaces = Array.from({ length: maxDetourNodeId }, (_, index) => detourInterfaceName(name, index + 1))
  return definePart({
    id: `wireguard.${network}.detours`,
    layer: layers.vpn,
    files: [
      file(`/etc/systemd/system/${unit}`, template(babeldService, { unit: wgQuickUnit(vpn), conf: path, subnets })),
      file(`/etc/systemd/system/${wgQuickUnit(vpn)}.d/quorate-detours.conf`, [`[Unit]\nWants=${unit}\n`]),
      file(path, template(babeldConf, { subnets, interfaces })),
    ],
    onRemove: { ...effect, acts: [{ unit, do: 'stop' }, daemonReloadAction] },
    needs: { packages: { babeld: '/usr/sbin/babeld' }, directories: [] },
    probe: [unitActiveProbe(unit, 10)],
  })
}

function fileFactory(vpn: WireguardVpn, onChange: HostEffect): (path: string, text: FileContent) => ManagedFile {
  const addresses = hostLabPath({ name: vpn.self.host, kind: 'node' }, 'addresses', vpn.network)
  const from = [serviceLabPath('wireguard', 'networks', vpn.network), networkLabPath(vpn.network), addresses]
  const mode = (path: string) => (path.startsWith('/etc/wireguard/') ? '0600' : '0644')
  return (path, text) => defineFile({ path, mode: mode(path), text, from, onChange })
}

function peerSection(vpn: WireguardVpn, peer: WireguardPeer, port: number, allowed: readonly string[]) {
  const ip = peerEndpointIp(vpn.self, peer)
  const endpoint = ip === null ? null : `${ip.includes(':') ? `[${ip}]` : ip}:${port}`
  return { host: peer.host, key: keyPlaceholder(vpn, peer, 'public'), endpoint, allowed }
}

function hostPrefixes({ addresses }: WireguardPeer): readonly string[] {
  return addresses.map(({ ip, family }) => `${ip}/${family === 4 ? 32 : 128}`)
}

function keyPlaceholder(vpn: WireguardVpn, { host, key }: WireguardPeer, half: 'private' | 'public'): Placeholder {
  return { secret: `wireguard.${vpn.network}.${host}`, kind: 'x25519-key-pair', half, ...(key && { madeOn: host }) }
}

/**
 * If ifupdown manages the interface, wg-quick would fail and the rollback would remove an interface that quorate did
 * not create.
 */
function ifupdownConflictCheck({ interface: name }: WireguardVpn): Probe {
  const pattern = `^[[:space:]]*iface[[:space:]]+${escapeDots(name)}([[:space:]]|$)`
  const run = ['grep', '-qrsE', pattern, '/etc/network/interfaces', '/etc/network/interfaces.d']
  return defineProbe({ title: `ifupdown does not bring ${name} up`, run, exit: [1, 2] })
}

function sdnFabricConflictCheck({ interface: name, port }: WireguardVpn): Probe {
  return defineProbe({
    title: `no SDN fabric of Proxmox VE has the interface ${name} or the port ${port}`,
    run: ['grep', '-sE', `(name=${escapeDots(name)}|listen.port=${port})(,|$)`, '/etc/pve/sdn/fabrics.cfg'],
    exit: [1, 2],
  })
}

/** The dot is the only character of an interface name that is special in a regular expression. */
function escapeDots(name: string): string {
  return name.replaceAll('.', String.raw`\.`)
}

export function wgQuickUnit(vpn: WireguardVpn): string {
  return `wg-quick@${vpn.interface}.service`
}

/** Sessions survive a reload. It still counts as an interruption, because a bad file would disconnect the host. */
export function wireguardReloadActions(vpn: WireguardVpn): HostEffect {
  const acts = (['enable', 'start', 'reload'] as const).map((act) => ({ unit: wgQuickUnit(vpn), do: act }))
  const interrupts = idsDownDuringVpnDisconnect('wireguard', vpn.network, vpn.self.host)
  return { acts: [daemonReloadAction, ...acts], interrupts, maxSeconds: 10 }
}

/**
 * Defines the shell function `is_detour NAME`, which tells quorate's interfaces from others by the same rules as sync.sh.
 * It needs no file, and contains no single quote, percent sign, backslash or "${", so it can be embedded in a unit file.
 */
function defineIsDetour(main: string): string {
  const isMarked = 'ip link show dev $1 | grep -qx " *alias quorate-detour"'
  const keys = `wg show ${main} public-key; wg pubkey </etc/wireguard/${main}.d/key`
  const hasOurKey = `{ ${keys}; } | grep -qxF -e "$(wg show $1 public-key)"`
  const carriesBabel = 'wg show $1 allowed-ips | grep -qF ff02::1:6/128'
  return `is_detour() { ${isMarked} || { ${hasOurKey} && ${carriesBabel}; } 2>/dev/null; }`
}

/**
 * Removes the tunnel and its detour (rerouting) interfaces. "wg-quick down" is not used, because it needs the
 * configuration file, which may already be deleted. If the unit failed to start, wg-quick has already removed its own
 * interface. Any remaining interface with the tunnel's name then does not belong to quorate.
 */
function removeTunnelCommand({ interface: main }: WireguardVpn): string {
  const remove = 'ip link del dev $name'
  const detours = `${main}-[0-9] | ${main}-[0-9][0-9]) ! is_detour $name || ${remove}`
  const tunnel = `${main}) [ "$SERVICE_RESULT" = exit-code ] || ${remove}`
  const forEach = (branch: string) => `for name in $(wg show interfaces); do case $name in ${branch};; esac; done`
  // The tunnel is removed last, because its key is needed to recognize detour interfaces that carry no marker.
  return [defineIsDetour(main), forEach(detours), forEach(tunnel)].join('; ')
}

/** Checks that no other interface on the host has a name that the detour interfaces need. */
function detourNamesCheck({ interface: main, peers }: WireguardVpn): Probe {
  const names = peers.map((peer) => detourInterfaceName(main, peer.id))
  const fail = 'echo "quorate did not create $name: rename that interface, or remove \\"detours\\"" >&2; exit 1'
  const checkName = `! ip link show dev $name >/dev/null 2>&1 || is_detour $name || { ${fail}; }`
  return defineProbe({
    title: `no other interface has the name of a detour of ${main}`,
    run: ['sh', '-c', `${defineIsDetour(main)}; for name; do ${checkName}; done`, 'sh', ...names],
  })
}

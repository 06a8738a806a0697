/**
 * Renders a VPN's main interface and its rerouting interfaces. The main interface has the node's addresses and all
 * peers. WireGuard assigns each address to only one peer, so rerouting needs an extra interface per peer that allows
 * the whole subnet. babeld adds more specific routes over the extra interfaces. Without babeld, packets use the main
 * interface.
 */
import { interfaceAddressProbe } from '../shared/network/address-probe.ts'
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
  type SecretPlaceholder,
  type FileContent,
} from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { systemdDaemonReloadAction } from '../shared/units/unit-drop-in.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import babeldConf from './babeld.conf.njk'
import babeldService from './babeld.service.njk'
import {
  idsDownDuringWireguardDisconnect,
  wireguardReloadActions,
  systemdDropInChangeActions,
  wgQuickSystemdUnitName,
} from './effects.ts'
import {
  wireguardRerouteInterfaceName,
  rerouteInterfaceNamesUnusedProbe,
  removeWireguardTunnelCommand,
} from './detour-interfaces.ts'
import {
  wireguardPeerEndpointIp,
  maxNodeIdForWireguardRerouting,
  type WireguardPeer,
  type WireguardVpnConfigForOneHost,
} from './settings.ts'
import sync from './sync.sh'
import dropIn from './unit.njk'
import conf from './wg.conf.njk'

export function renderWireguardServiceParts(vpn: WireguardVpnConfigForOneHost): readonly Part[] {
  return [tunnelPart(vpn), ...(vpn.detours ? [babeldPart(vpn)] : [])]
}

/**
 * Checks the addresses instead of the unit, because the unit stays active without the interface and an imported tunnel
 * may have no unit.
 */
export function wireguardAddressProbes(vpn: WireguardVpnConfigForOneHost): readonly Probe[] {
  return vpn.self.addresses.map(({ ip }) => interfaceAddressProbe(ip, vpn.interface, 10))
}

function tunnelPart(vpn: WireguardVpnConfigForOneHost): Part {
  const { self, peers, port, mtu, interface: name } = vpn
  const [folder, unit, effect] = [`/etc/wireguard/${name}.d`, wgQuickSystemdUnitName(vpn), wireguardReloadActions(vpn)]
  const script = `${folder}/sync.sh`
  const file = fileFactory(vpn, effect)
  const addresses = self.addresses.map(({ ip, prefix }) => `${ip}/${prefix}`)
  const detourFiles = (vpn.detours ? peers : []).map((peer) => {
    const peerEntry = peerSection(vpn, peer, port + self.id, [...vpn.subnets, 'fe80::/64', 'ff02::1:6/128'])
    const values = {
      port: port + peer.id,
      addresses: [...hostPrefixes(self), `fe80::${self.id}/64`],
      mtu,
      script: null,
      peers: [peerEntry],
    }
    return file(`${folder}/${wireguardRerouteInterfaceName(name, peer)}.conf`, template(conf, values))
  })
  return definePart({
    id: `wireguard.${vpn.network}`,
    layer: layers.vpn,
    files: [
      fileFactory(vpn, systemdDropInChangeActions)(
        `/etc/systemd/system/${unit}.d/quorate.conf`,
        template(dropIn, { script, down: removeWireguardTunnelCommand(vpn) }),
      ),
      file(
        `/etc/wireguard/${name}.conf`,
        template(conf, {
          port,
          addresses,
          mtu,
          script,
          peers: peers.map((peer) => peerSection(vpn, peer, port, hostPrefixes(peer))),
        }),
      ),
      ...detourFiles,
      file(`${folder}/key`, [keyPlaceholder(vpn, self, 'private'), '\n']),
      fileFactory(vpn, noEffect)(script, [sync.text]),
    ],
    onRemove: {
      ...effect,
      acts: [
        ...stopAndDisableUnitActions(unit),
        { run: ['sh', '-c', `systemctl reset-failed ${unit}; ${removeWireguardTunnelCommand(vpn)}`] },
      ],
    },
    needs: {
      packages: { 'iputils-ping': '/usr/bin/ping', openssl: '/usr/bin/openssl', 'wireguard-tools': '/usr/bin/wg' },
      // For rehearsals on a kernel without WireGuard.
      installed: { 'wireguard-go': '/usr/bin/wireguard-go' },
      directories: [],
    },
    check: [
      sdnFabricConflictCheck(vpn),
      ifupdownConflictCheck(vpn),
      ...(vpn.detours ? [rerouteInterfaceNamesUnusedProbe(vpn)] : []),
    ],
    probe: wireguardAddressProbes(vpn),
  })
}

function babeldPart(vpn: WireguardVpnConfigForOneHost): Part {
  const [unit, path] = ['quorate-babeld.service', `/etc/wireguard/${vpn.interface}.d/babeld`]
  // During the restart, packets go directly to their peer, even if that link is broken.
  const effect: HostEffect = {
    acts: [systemdDaemonReloadAction, { unit, do: 'restart' }],
    interrupts: idsDownDuringWireguardDisconnect(vpn),
    maxSeconds: 60,
  }
  const file = fileFactory(vpn, effect)
  const interfaces = Array.from({ length: maxNodeIdForWireguardRerouting }, (_, index) =>
    wireguardRerouteInterfaceName(vpn.interface, { id: index + 1 }),
  )
  const { subnets } = vpn
  return definePart({
    id: `wireguard.${vpn.network}.detours`,
    layer: layers.vpn,
    files: [
      file(
        `/etc/systemd/system/${unit}`,
        template(babeldService, { unit: wgQuickSystemdUnitName(vpn), conf: path, subnets }),
      ),
      file(`/etc/systemd/system/${wgQuickSystemdUnitName(vpn)}.d/quorate-detours.conf`, [`[Unit]\nWants=${unit}\n`]),
      file(path, template(babeldConf, { subnets, interfaces })),
    ],
    onRemove: { ...effect, acts: [{ unit, do: 'stop' }, systemdDaemonReloadAction] },
    needs: { packages: { babeld: '/usr/sbin/babeld' }, directories: [] },
    probe: [systemdUnitActiveProbe(unit, 10)],
  })
}

function fileFactory(
  { network, self }: WireguardVpnConfigForOneHost,
  onChange: HostEffect,
): (path: string, text: FileContent) => ManagedFile {
  const from = [
    serviceLabPath('wireguard', 'networks', network),
    networkLabPath(network),
    hostLabPath({ name: self.host, kind: 'node' }, 'addresses', network),
  ]
  return (path, text) =>
    defineFile({
      path,
      mode: path.startsWith('/etc/wireguard/') ? '0600' : '0644',
      text,
      from,
      onChange,
    })
}

function peerSection(vpn: WireguardVpnConfigForOneHost, peer: WireguardPeer, port: number, allowed: readonly string[]) {
  const ip = wireguardPeerEndpointIp(vpn.self, peer)
  const endpoint = ip === null ? null : `${ip.includes(':') ? `[${ip}]` : ip}:${port}`
  return { host: peer.host, key: keyPlaceholder(vpn, peer, 'public'), endpoint, allowed }
}

function hostPrefixes({ addresses }: WireguardPeer): readonly string[] {
  return addresses.map(({ ip, family }) => `${ip}/${family === 4 ? 32 : 128}`)
}

function keyPlaceholder(
  { network }: WireguardVpnConfigForOneHost,
  { host, key }: WireguardPeer,
  half: 'private' | 'public',
): SecretPlaceholder {
  return {
    secret: `wireguard.${network}.${host}`,
    kind: 'x25519-key-pair',
    half,
    ...(key === undefined ? {} : { madeOn: host }),
  }
}

/**
 * If ifupdown manages the interface, wg-quick would fail and the rollback would remove an interface that quorate did
 * not create.
 */
function ifupdownConflictCheck({ interface: name }: WireguardVpnConfigForOneHost): Probe {
  const run = [
    'grep',
    '-qrsE',
    `^[[:space:]]*iface[[:space:]]+${escapeDots(name)}([[:space:]]|$)`,
    '/etc/network/interfaces',
    '/etc/network/interfaces.d',
  ]
  return defineProbe({ title: `ifupdown does not bring ${name} up`, run, exit: [1, 2] })
}

function sdnFabricConflictCheck({ interface: name, port }: WireguardVpnConfigForOneHost): Probe {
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

/** Renders the peers' interface, its rules and its unit. They share nothing with the VPNs between the nodes. */
import {
  serviceLabPath,
  template,
  noEffect,
  type FileContent,
  type ManagedFile,
  type Part,
  type Probe,
} from '../../renderer.ts'
import { interfaceAddressProbe } from '../../shared/network/probes.ts'
import flushed from '../../shared/network/flushed.njk'
import ipForwarding from '../../shared/network/ip-forwarding.sh'
import { peerInterfaceName as name } from '../../shared/network/vpn.ts'
import { stopAndDisableActions, unitActiveProbe } from '../../shared/units/systemd.ts'
import { definePart, defineProbe, defineFile } from '../../shared/model/defaults.ts'
import { layers } from '../../shared/model/part.ts'
import { nftFingerprint, nftSyntaxCheck, reloadNftUnit } from '../../shared/network/nftables.ts'
import rulesFile from './rules.nft.njk'
import { nodeOnlyPortMatches, type PeerInterfaceSettings } from './settings.ts'
import start from './start.sh'
import stop from './stop.sh'
import { nodeKeyPlaceholder } from './tunnel.ts'
import unitFile from './unit.njk'
import variables from './variables.njk'
import conf from './wg.conf.njk'

const peerFolder = `/etc/wireguard/${name}.d`
const rulesPath = `${peerFolder}/rules.nft`
const unit = 'quorate-peers.service'
const stopCommand = '[ ! -e /run/quorate-peers/stop.sh ] || /bin/sh /run/quorate-peers/stop.sh'
/** One bit of the packet mark, which the Proxmox VE firewall, Kubernetes and Tailscale do not use. */
const mark = '0x01000000'

export function renderPeerPart(host: string, settings: PeerInterfaceSettings): Part {
  const fingerprint = nftFingerprint(settings.accepts)
  return definePart({
    id: 'wireguard.peers',
    // The deployer may itself be a peer, so each step is confirmed over a new connection.
    layer: layers.access,
    files: renderFiles(host, settings, fingerprint),
    onRemove: { ...noEffect, acts: [...stopAndDisableActions(unit), { run: ['sh', '-c', stopCommand] }] },
    needs: {
      packages: { nftables: '/usr/sbin/nft', openssl: '/usr/bin/openssl', 'wireguard-tools': '/usr/bin/wg' },
      // For rehearsals on a kernel without WireGuard.
      installed: { 'wireguard-go': '/usr/bin/wireguard-go' },
      directories: [],
    },
    check: [nftSyntaxCheck(rulesPath), subnetUnusedCheck(settings)],
    probe: [
      unitActiveProbe(unit, 10),
      ...settings.addresses.map((address) => interfaceAddressProbe(address.replace(/\/.*/, ''), name, 10)),
      defineProbe({
        title: "the peers' rules are loaded",
        run: ['nft', 'list', 'table', 'inet', 'quorate_peers'],
        stdout: `comment "rules ${fingerprint}"`,
        quote: 'comment "rules .*"',
      }),
    ],
  })
}

export function isPeerFile(path: string): boolean {
  return path.startsWith(`/etc/wireguard/${name}.`) || path.includes('/quorate-peers.')
}

function renderFiles(host: string, settings: PeerInterfaceSettings, fingerprint: string): readonly ManagedFile[] {
  const subnets = settings.subnets.map((text) => ({ text, keyword: text.includes(':') ? 'ip6' : 'ip' }))
  return [
    file(`/etc/wireguard/${name}.conf`, template(conf, { ...settings, unit })),
    file(`${peerFolder}/key`, [nodeKeyPlaceholder(host, settings.keys, 'private'), '\n']),
    file(rulesPath, template(rulesFile, { ...settings, subnets, name, mark, fingerprint, nodeOnlyPortMatches })),
    file(`${peerFolder}/variables`, template(variables, { ...settings, mark })),
    file(`${peerFolder}/start.sh`, [ipForwarding.text + start.text]),
    file(`${peerFolder}/stop.sh`, [ipForwarding.text + stop.text]),
    file(`/etc/systemd/system/${unit}`, template(unitFile, { start: `${peerFolder}/start.sh`, stop: stopCommand })),
    file('/etc/systemd/system/nftables.service.d/quorate-peers.conf', template(flushed, { rules: rulesPath })),
  ]
}

function file(path: string, text: FileContent): ManagedFile {
  const mode = path.startsWith('/etc/wireguard/') ? '0600' : '0644'
  return defineFile({ path, mode, text, from: [serviceLabPath('wireguard', 'peers')], onChange: reloadNftUnit(unit) })
}

/** The lab does not know every network of a node, such as those of Docker or of another VPN. */
function subnetUnusedCheck({ subnets: [subnet = ''] }: PeerInterfaceSettings): Probe {
  return defineProbe({
    title: `no other interface has a route into ${subnet} (set remoteAccess.subnet in services/wireguard.yaml)`,
    run: ['sh', '-c', 'ip route show root "$1" | grep -vF " dev $2 " >&2', 'sh', subnet, name],
    exit: [1],
  })
}

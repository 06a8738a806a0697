/** Renders /etc/network/interfaces of the nodes, for ifupdown2. */
import { interfaceAddressProbe } from '../shared/network/probes.ts'
import {
  hostLabPath,
  selectServiceHosts,
  networkAttachmentId,
  networkLabPath,
  noEffect,
  serviceDefinition,
  defineEffect,
  type PartActivation,
  type Group,
  type Lab,
  type Part,
  type PerHost,
  type Renderer,
  type RollbackScope,
  type RolloutTransition,
  type LabEffect,
} from '../renderer.ts'
import { interfacesMemberId } from '../shared/network/option-bridges.ts'
import { refuseVpnBridgeChange } from '../shared/network/vpn.ts'
import { template } from '../shared/templates/template.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import file from './interfaces.njk'
import { warnOfUnmanagedVlansAndBonds, validateInterfacesService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { buildStanzas, nodeInterfaceSettings, type NodeLink, type InterfacesSettings } from './stanzas.ts'
import type { InterfacesService } from './schema.ts'
import { describeNodeInterfaces, listBridges } from './node-interfaces.ts'
import { isVlanAware } from './extra-options.ts'

export const interfaces: Renderer<InterfacesSettings> = {
  service: 'interfaces',
  version: 1,
  schema,
  problems: validateInterfacesService,
  missed: warnOfUnmanagedVlansAndBonds,
  settings,
  parts,
  groups,
  transition,
  effects: describeVlanModeChanges,
  rollback,
  routing: () => ({ service: { hosts: ['nodes'] } }),
  reader: async () => (await import('./read.ts')).networkInterfacesImportReader,
}

function settings(lab: Lab): PerHost<InterfacesSettings> {
  const service = serviceDefinition<InterfacesService>(lab, 'interfaces')
  if (service === null) return {}
  const nodes = selectServiceHosts(lab, service.hosts).filter((host) => host.kind === 'node')
  return Object.fromEntries(nodes.map((host) => [host.name, nodeInterfaceSettings(lab, host)]))
}

function parts(host: string, nodeSettings: InterfacesSettings): readonly Part[] {
  const { links } = nodeSettings
  const addressPaths = links.map(({ network }) => hostLabPath({ name: host, kind: 'node' }, 'addresses', network))
  const config = defineFile({
    path: '/etc/network/interfaces',
    text: template(file, buildStanzas(nodeSettings)),
    from: [...addressPaths, ...links.map(({ network }) => networkLabPath(network))],
    syntax: { comments: '#', indents: true, between: ' ', order: 'lines', stanzas: true },
    // Without this file, the host would have no network after the next boot.
    stays: true,
    onChange: { acts: [{ run: ['ifreload', '-a'] }], interrupts: [interfacesMemberId(host)], maxSeconds: 5 },
  })
  const packages: Record<string, string> = { ifupdown2: '/usr/share/ifupdown2/ifupdown2' }
  // ifupdown2 uses dhclient for DHCP, and leaves the interface without an address if it is missing (3.0.0,
  // ifupdownaddons/dhclient.py).
  if (links.some(({ byDhcp }) => byDhcp)) packages['isc-dhcp-client'] = '/sbin/dhclient'
  const part = definePart({
    id: 'interfaces',
    layer: layers.interfaces,
    files: [config],
    onRemove: noEffect,
    // ifupdown2 writes to rt_tables.d, which iproute2 no longer ships in Debian 13. Without it, every `ifreload -a`
    // exits with 1 (measured; ifupdown2 pull request 348).
    needs: { packages, directories: ['/etc/network/interfaces.d'], made: ['/etc/iproute2/rt_tables.d'] },
    check: [
      defineProbe({
        // pvenetcommit.service would rename interfaces.new over the deployed file at the next boot.
        title: 'no network change is staged in the Proxmox web interface (/etc/network/interfaces.new)',
        run: ['test', '!', '-e', '/etc/network/interfaces.new'],
      }),
      defineProbe({
        title: 'ifupdown2 accepts /etc/network/interfaces',
        run: ['ifup', '-a', '-s', '-i', '/etc/network/interfaces'],
        exit: [0, 1],
        stderrNot: ifupErrorPattern,
      }),
    ],
    probe: addressProbes(links),
  })
  return [part]
}

/**
 * Matches the error messages of ifupdown2's syntax check, whose exit code is not reliable.
 * - A simulated run of 3.0.0 warns about `bridge-ports none` and a bridge's mtu and exits with 1. A real run accepts
 * both and exits with 0 (measured).
 * - 3.3.0, as in Proxmox VE 9, also warns about `bridge-fd 0`, which the installer itself writes (addons/bridge.py).
 * - Exit code 89 means that another ifupdown2 is running.
 * - "recv() error" is unrelated to the file. It comes from the netlink listener thread, which continues afterwards
 * (nlmanager/nllistener.py).
 */
const ifupErrorPattern = String.raw`^(?!.*(?:bridge-ports: invalid value "none"|bridge inherits mtu from its ports|bridge-fd: value of out range "0":|brctl: missing|recv\(\) error)).*(?:error|warning|invalid)`

function addressProbes(links: readonly NodeLink[]) {
  return links.flatMap((link) => link.addresses.map((address) => interfaceAddressProbe(address.ip, link.name, 10)))
}

function groups(all: PerHost<InterfacesSettings>): readonly Group[] {
  const members = Object.entries(all).map(([host, { links, networks }]) => ({
    id: interfacesMemberId(host),
    host,
    votes: 1,
    needs: [],
    provides: [
      ...networks.map((network) => networkAttachmentId(network, host)),
      ...links.filter((link) => link.bridge !== null).map((link) => `bridge:${link.name}@${host}`),
    ],
    up: addressProbes(links),
  }))
  if (members.length === 0) return []
  return [{ id: 'interfaces', kind: 'pool', minimum: members.length - 1, soakSeconds: 5, members, agree: [] }]
}

function transition(before: PerHost<InterfacesSettings>, after: PerHost<InterfacesSettings>): RolloutTransition {
  const staleClients: string[] = []
  let moved: NodeLink | undefined
  for (const [host, { links }] of Object.entries(after))
    for (const link of links) {
      const sameName = before[host]?.links.find(({ name }) => name === link.name)
      if (sameName && leavesDhcpClientRunning(sameName, link)) staleClients.push(`${host} (${link.name})`)
      const sameNetwork = before[host]?.links.find(({ network }) => network === link.network)
      if (sameNetwork?.physical === false && !link.physical && sameNetwork.name !== link.name) moved ??= sameNetwork
    }
  if (staleClients.length > 0) return refuseDhcpSwitch(staleClients)
  return moved === undefined ? { kind: 'rolling' } : refuseVpnBridgeChange(moved.network, moved.name)
}

/**
 * ifupdown2 stops an obsolete DHCP client only if the interface has a single stanza (3.0.0, addons/address.py,
 * HAS_SIBLINGS). A client that keeps running removes the address when its lease expires, hours after the deployment
 * succeeded.
 */
function leavesDhcpClientRunning(old: NodeLink, next: NodeLink): boolean {
  return old.byDhcp !== next.byDhcp && (old.addresses.length > 1 || next.addresses.length > 1)
}

function refuseDhcpSwitch(hosts: readonly string[]): RolloutTransition {
  return {
    kind: 'refuse',
    why: `${hosts.join(', ')}: an interface with additional addresses switches between DHCP and a static address, so the DHCP client would keep running and remove the address hours later`,
    manual:
      'Change "dhcp:" in a commit that omits the additional addresses in that network, and run quorate deploy --apply. Add them in the next commit.',
  }
}

/**
 * Proxmox VE decides how to attach a tagged NIC when the guest starts (pve-common 9.2.1, Network.pm, tap_plug). ifreload
 * leaves a device such as eno1.20 behind, which takes that VLAN's frames from the bridge (ifupdown2 3.0.0, measured).
 */
function describeVlanModeChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const { hosts = [] } = serviceDefinition<InterfacesService>(after, 'interfaces') ?? {}
  const bridges = new Set<string>()
  for (const host of selectServiceHosts(after, hosts)) {
    const earlier = before.hosts[host.name]
    if (host.kind !== 'node' || earlier?.kind !== 'node') continue
    const old = describeNodeInterfaces(before, earlier)
    const next = describeNodeInterfaces(after, host)
    for (const bridge of listBridges(old).filter((name) => listBridges(next).includes(name)))
      if (isVlanAware(old.lines.get(bridge)) !== isVlanAware(next.lines.get(bridge))) bridges.add(bridge)
  }
  const switched = defineEffect('vlan-mode-changed', 'notice', 'Changes the VLAN mode of', 'bridge')
  return [...bridges].map((bridge) => {
    const detail = `With the new VLAN mode, VLANs that are in use on ${bridge} stop working until the node reboots. If guests have a VLAN tag, shut them down first.`
    return switched(bridge, detail)
  })
}

/** ifupdown2 sets kernel variables for options such as ip-forward, and runs the commands of pre-up, up and post-up. */
function rollback({ files }: PartActivation): RollbackScope {
  const hasHooks = files.some((changed) => /^\s*(?:pre-|post-)?up\s/m.test(changed.text()))
  if (!hasHooks) return { state: ['network', 'sysctl'] }
  const hooks =
    'changes made by the "up" commands in /etc/network/interfaces, other than to kernel variables, nftables and the network'
  return { state: ['network', 'nftables', 'sysctl'], irreversible: [hooks] }
}

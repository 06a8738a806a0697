/** Renders /etc/network/interfaces of the nodes, for ifupdown2. */
import { interfaceAddressProbe } from '../shared/network/address-probe.ts'
import {
  hostLabPath,
  selectServiceHosts,
  networkAttachmentId,
  networkLabPath,
  noEffect,
  serviceDefinition,
  type PartActivation,
  type Group,
  type Lab,
  type Part,
  type PerHost,
  type LabPath,
  type Renderer,
  type RollbackScope,
  type RolloutTransition,
} from '../renderer.ts'
import { interfacesMemberId } from '../shared/network/option-bridges.ts'
import { refuseVpnBridgeChange } from '../shared/network/refuse-vpn-bridge-change.ts'
import { template } from '../shared/templates/template.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import file from './interfaces.njk'
import { warnOfUnmanagedVlansAndBonds } from './unconfigured-port-warnings.ts'
import { validateInterfacesService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import type { NodeNetworkInterface } from './node-link.ts'
import { buildStanzas, nodeInterfaceSettings, type NetworkInterfacesSettings } from './stanzas.ts'
import type { InterfacesService } from './schema.ts'
import { describeVlanModeChanges } from './vlan-effects.ts'

export const interfaces: Renderer<NetworkInterfacesSettings> = {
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

/** ifupdown2 sets kernel variables for options such as ip-forward, and runs the commands of pre-up, up and post-up. */
function rollback({ files }: PartActivation): RollbackScope {
  const hasHooks = files.some((changed) => /^\s*(?:pre-|post-)?up\s/m.test(changed.text()))
  if (!hasHooks) return { state: ['network', 'sysctl'] }
  const hooks =
    'changes made by the "up" commands in /etc/network/interfaces, other than to kernel variables, nftables and the network'
  return { state: ['network', 'nftables', 'sysctl'], irreversible: [hooks] }
}

function settings(lab: Lab): PerHost<NetworkInterfacesSettings> {
  const service = serviceDefinition<InterfacesService>(lab, 'interfaces')
  if (service === null) return {}
  const nodes = selectServiceHosts(lab, service.hosts).filter((host) => host.kind === 'node')
  return Object.fromEntries(nodes.map((host) => [host.name, nodeInterfaceSettings(lab, host)]))
}

function transition(
  before: PerHost<NetworkInterfacesSettings>,
  after: PerHost<NetworkInterfacesSettings>,
): RolloutTransition {
  const staleClients = Object.entries(after).flatMap(([host, { links }]) =>
    links.flatMap((link) => {
      const old = before[host]?.links.find(({ name }) => name === link.name)
      return old !== undefined && leavesDhcpClientRunning(old, link) ? [`${host} (${link.name})`] : []
    }),
  )
  if (staleClients.length > 0) return refuseDhcpSwitch(staleClients)
  const moved = Object.entries(after).flatMap(([host, { links }]) =>
    links.flatMap((link) => {
      const old = before[host]?.links.find(({ network }) => network === link.network)
      return old === undefined || old.physical || link.physical || old.name === link.name ? [] : [old]
    }),
  )
  const [first] = moved
  return first === undefined ? { kind: 'rolling' } : refuseVpnBridgeChange(first.network, first.name)
}

/**
 * ifupdown2 stops an obsolete DHCP client only if the interface has a single stanza (3.0.0, addons/address.py,
 * HAS_SIBLINGS). A client that keeps running removes the address when its lease expires, hours after the deployment
 * succeeded.
 */
function leavesDhcpClientRunning(old: NodeNetworkInterface, next: NodeNetworkInterface): boolean {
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

function parts(host: string, nodeSettings: NetworkInterfacesSettings): readonly Part[] {
  const { links } = nodeSettings
  return [
    definePart({
      id: 'interfaces',
      layer: layers.interfaces,
      files: [
        defineFile({
          path: '/etc/network/interfaces',
          text: template(file, buildStanzas(nodeSettings)),
          from: labPaths(host, links),
          syntax: { comments: '#', indents: true, between: ' ', order: 'lines', stanzas: true },
          // Without this file, the host would have no network after the next boot.
          stays: true,
          onChange: { acts: [{ run: ['ifreload', '-a'] }], interrupts: [interfacesMemberId(host)], maxSeconds: 5 },
        }),
      ],
      onRemove: noEffect,
      needs: {
        packages: {
          ifupdown2: '/usr/share/ifupdown2/ifupdown2',
          ...(links.some(({ byDhcp }) => byDhcp === true) ? dhcpClientPackage : {}),
        },
        directories: ['/etc/network/interfaces.d'],
        made: [routingTablesFolder],
      },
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
    }),
  ]
}

function groups(all: PerHost<NetworkInterfacesSettings>): readonly Group[] {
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

/**
 * ifupdown2 uses dhclient for DHCP, and leaves the interface without an address if it is missing (3.0.0,
 * ifupdownaddons/dhclient.py).
 */
const dhcpClientPackage = { 'isc-dhcp-client': '/sbin/dhclient' }

/**
 * ifupdown2 writes to this folder, which iproute2 no longer ships in Debian 13. Without it, every `ifreload -a` exits
 * with 1 (measured; ifupdown2 pull request 348).
 */
const routingTablesFolder = '/etc/iproute2/rt_tables.d'

/**
 * Matches the error messages of ifupdown2's syntax check, whose exit code is not reliable.
 * - A simulated run of 3.0.0 warns about `bridge-ports none` and a bridge's mtu and exits with 1. A real run accepts
 * both and exits with 0 (measured).
 * - Exit code 89 means that another ifupdown2 is running.
 * - "recv() error" is unrelated to the file. It comes from the netlink listener thread, which continues afterwards
 * (nlmanager/nllistener.py).
 */
const ifupErrorPattern = String.raw`^(?!.*(?:bridge-ports: invalid value "none"|bridge inherits mtu from its ports|brctl: missing|recv\(\) error)).*(?:error|warning|invalid)`

function addressProbes(links: readonly NodeNetworkInterface[]) {
  return links.flatMap((link) => link.addresses.map((address) => interfaceAddressProbe(address.ip, link.name, 10)))
}

function labPaths(host: string, links: readonly NodeNetworkInterface[]): readonly LabPath[] {
  const node = { name: host, kind: 'node' as const }
  return [
    ...links.map((link) => hostLabPath(node, 'addresses', link.network)),
    ...links.map((link) => networkLabPath(link.network)),
  ]
}

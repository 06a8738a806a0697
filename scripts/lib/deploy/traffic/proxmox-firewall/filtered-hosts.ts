/** Builds the firewall rulesets of a node and its guests from the node's response. Pure. */
import { parseGuestConfig } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { isProxmoxNicKey } from '../../../../../renderers/shared/guests/nics.ts'
import type { LabIpAddressAssignment, LabTraffic } from '../../../bundle/lab-traffic.ts'
import { optionalCommandOutput, parseInterfaceAddresses, type LiveInterfaceAddress } from '../read-network.ts'
import { isWithinSubnet, isSameIp } from '../ranges.ts'
import type { NamedCommandOutputs } from '../../../hosts/client/inspection.ts'
import { parsePveFirewallFile, type PveFirewallFile } from './parse-firewall-file.ts'
import { buildGuestRuleset, buildNodeRuleset, type RuleScope, type Ruleset } from './ruleset.ts'

export const clusterFirewallPath = '/etc/pve/firewall/cluster.fw'

/** A node or guest whose traffic is filtered by the Proxmox VE firewall. */
export interface FilteredHost {
  readonly host: string
  /** The node from which the host's firewall files were read. */
  readonly node: string
  /** The host's own firewall file, whose rules come first. */
  readonly file: string
  readonly ruleset: Ruleset
  /** Returns the names that rules may use for the interface of an address. Null if that interface is not filtered. */
  interfaceNames(address: LabIpAddressAssignment): readonly string[] | null
}

/** `planned` returns a file's contents if the lab deploys it. Throws a HostNetworkQueryError for an incomplete reply. */
export function listFilteredHosts(
  node: string,
  outputs: NamedCommandOutputs,
  traffic: LabTraffic,
  planned: (path: string) => string | null,
): readonly FilteredHost[] {
  const read = (path: string): PveFirewallFile =>
    parsePveFirewallFile(path, planned(path) ?? optionalCommandOutput(outputs, path, `reading ${path}`) ?? '')
  const cluster = read(clusterFirewallPath)
  if (cluster.options.get('enable') !== '1') return []
  const hostConfig = read(`/etc/pve/nodes/${node}/host.fw`)
  const addresses = parseInterfaceAddresses(outputs)
  const scope: RuleScope = {
    variant: hostConfig.options.get('nftables') === '1' ? 'nftables' : 'iptables',
    cluster,
    guest: null,
    localNetwork: findLocalNetwork(node, outputs, addresses, traffic),
    portNames: parsePortNames(optionalCommandOutput(outputs, 'services', 'reading /etc/services')),
  }
  const nodeAddresses = traffic.addresses.filter(({ host }) => host !== null && !Object.hasOwn(traffic.guests, host))
  const nodeIps = nodeAddresses.map(({ ip }) => ip)
  const ruleset = buildNodeRuleset(scope, hostConfig, nodeIps)
  const interfaceNames = ({ ip, interface: inLab }: LabIpAddressAssignment): readonly string[] => {
    const live = addresses.filter((address) => isSameIp(address.ip, ip)).map((address) => address.interface)
    return inLab === null ? live : [...live, inLab]
  }
  const hosts: FilteredHost[] = []
  if (ruleset !== null) hosts.push({ host: node, node, file: hostConfig.path, ruleset, interfaceNames })
  for (const [host, { vmid }] of Object.entries(traffic.guests).filter(([, guest]) => guest.node === node)) {
    const file = `/etc/pve/firewall/${vmid}.fw`
    const rules = buildGuestRuleset(scope, read(file))
    const nics = optionalCommandOutput(outputs, `nics-${vmid}`, `reading the configuration of guest ${vmid}`) ?? ''
    if (rules === null) continue
    hosts.push({ host, node, file, ruleset: rules, interfaceNames: (address) => filteredNics(nics, address) })
  }
  return hosts
}

/** The subnet of the address that the node's name resolves to, or else that of its first address in the lab. */
function findLocalNetwork(
  node: string,
  outputs: NamedCommandOutputs,
  addresses: readonly LiveInterfaceAddress[],
  traffic: LabTraffic,
): string | null {
  const lookup = outputs.find(({ name }) => name === 'resolved')
  const resolved = lookup?.exit === 0 ? (lookup.stdout.match(/^\S+/gm) ?? []) : []
  const inLab = traffic.addresses.filter(({ host }) => host === node).map(({ ip }) => ip)
  const candidates = [...resolved, ...inLab].filter((ip) => !ip.startsWith('127.'))
  const subnets = [...addresses.map(({ subnet }) => subnet), ...Object.values(traffic.networks).flat()]
  return candidates.flatMap((ip) => subnets.find((subnet) => isWithinSubnet(ip, subnet)) ?? [])[0] ?? null
}

function parsePortNames(services: string | null): ReadonlyMap<string, number> | null {
  if (services === null) return null
  return new Map(
    Array.from(services.matchAll(/^([^#\s]+)\s+(\d+)\/(?:tcp|udp)/gm), ([, name = '', port]) => [name, Number(port)]),
  )
}

/** `nics` are the guest's "netN:" lines. Those of a VM contain no addresses, so its NIC is identified by the bridge. */
function filteredNics(nics: string, { ip, interface: bridge }: LabIpAddressAssignment): readonly string[] | null {
  const all = parseGuestConfig(nics).current.flatMap(({ key, value }) =>
    isProxmoxNicKey(key) ? [{ name: key, settings: value.split(',') }] : [],
  )
  const byAddress = all.filter(({ settings }) => settings.some((setting) => /^ip6?=([^/]+)/.exec(setting)?.[1] === ip))
  const onBridge = all.filter(({ settings }) => bridge === null || settings.includes(`bridge=${bridge}`))
  const found = byAddress.length > 0 ? byAddress : onBridge
  const isFiltered = found.length > 0 && found.every(({ settings }) => settings.includes('firewall=1'))
  return isFiltered ? found.map(({ name }) => name) : null
}

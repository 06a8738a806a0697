/** Builds the firewall rulesets of a node and its guests from the node's response. Pure. */
import { parseGuestConfig } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { isProxmoxNicKey } from '../../../../../renderers/shared/guests/nics.ts'
import type { LabIpAddressAssignment, LabAddressesAndNetworkFlows } from '../../../bundle/lab-traffic.ts'
import { optionalCommandOutput, HostNetworkQueryError } from '../command-output.ts'
import { parseInterfaceAddresses, type LiveInterfaceAddress } from '../parse-addresses.ts'
import { canonicalIpAddressKey, isWithinSubnet } from '../address-and-port-ranges.ts'
import type { NamedCommandOutputs } from '../../../hosts/client/inspection.ts'
import type { PveFirewallRuleScope } from './compile-rules.ts'
import { parsePveFirewallFile, type PveFirewallFile } from './parse-firewall-file.ts'
import { buildGuestFirewallRuleset, buildNodeFirewallRuleset, type PveFirewallRuleset } from './ruleset.ts'

export const clusterFirewallPath = '/etc/pve/firewall/cluster.fw'

/** A node or guest whose traffic is filtered by the Proxmox VE firewall. */
export interface HostBehindPveFirewall {
  readonly host: string
  /** The node from which the host's firewall files were read. */
  readonly node: string
  /** The host's own firewall file, whose rules come first. */
  readonly file: string
  readonly ruleset: PveFirewallRuleset
  /** Returns the names that rules may use for the interface of an address. Null if that interface is not filtered. */
  interfaceNames(address: LabIpAddressAssignment): readonly string[] | null
}

/**
 * `planned` returns the contents of a file if the lab deploys it. Throws a HostNetworkQueryError if the response is
 * incomplete.
 */
export function listHostsBehindPveFirewall(
  node: string,
  outputs: NamedCommandOutputs,
  traffic: LabAddressesAndNetworkFlows,
  planned: (path: string) => string | null,
): readonly HostBehindPveFirewall[] {
  const read = (path: string): PveFirewallFile =>
    parsePveFirewallFile(path, planned(path) ?? optionalCommandOutput(outputs, path, `reading ${path}`) ?? '')
  const cluster = read(clusterFirewallPath)
  if (cluster.options.get('enable') !== '1') return []
  const hostConfig = read(`/etc/pve/nodes/${node}/host.fw`)
  const addresses = parseInterfaceAddresses(outputs)
  const scope: PveFirewallRuleScope = {
    variant: hostConfig.options.get('nftables') === '1' ? 'nftables' : 'iptables',
    cluster,
    guest: null,
    localNetwork: findLocalNetwork(node, outputs, addresses, traffic),
    portNames: parsePortNames(optionalCommandOutput(outputs, 'services', 'reading /etc/services')),
  }
  const nodeAddresses = traffic.addresses.filter(({ host }) => host !== null && !Object.hasOwn(traffic.guests, host))
  const ruleset = buildNodeFirewallRuleset(
    scope,
    hostConfig,
    nodeAddresses.map(({ ip }) => ip),
  )
  const interfaceNames = ({ ip, interface: inLab }: LabIpAddressAssignment): readonly string[] => [
    ...addresses
      .filter((address) => canonicalIpAddressKey(address.ip) === canonicalIpAddressKey(ip))
      .map((address) => address.interface),
    ...(inLab === null ? [] : [inLab]),
  ]
  const guests = Object.entries(traffic.guests)
    .filter(([, guest]) => guest.node === node)
    .flatMap(([host, { vmid }]): readonly HostBehindPveFirewall[] => {
      const config = read(`/etc/pve/firewall/${vmid}.fw`)
      const rules = buildGuestFirewallRuleset(scope, config)
      const nics = optionalCommandOutput(outputs, `nics-${vmid}`, `reading the configuration of guest ${vmid}`) ?? ''
      return rules === null
        ? []
        : [{ host, node, file: config.path, ruleset: rules, interfaceNames: (address) => filteredNics(nics, address) }]
    })
  return [
    ...(ruleset === null ? [] : [{ host: node, node, file: hostConfig.path, ruleset, interfaceNames }]),
    ...guests,
  ]
}

/**
 * Returns the subnet of the address that the node's name resolves to. Falls back to the subnet of the node's first
 * address in the lab.
 */
function findLocalNetwork(
  node: string,
  outputs: NamedCommandOutputs,
  addresses: readonly LiveInterfaceAddress[],
  traffic: LabAddressesAndNetworkFlows,
): string | null {
  const candidates = [
    ...resolvedAddresses(outputs),
    ...traffic.addresses.filter(({ host }) => host === node).map(({ ip }) => ip),
  ]
  const subnets = [...addresses.map(({ subnet }) => subnet), ...Object.values(traffic.networks).flat()]
  return (
    candidates
      .filter((ip) => !ip.startsWith('127.'))
      .flatMap((ip) => subnets.find((subnet) => isWithinSubnet(ip, subnet)) ?? [])[0] ?? null
  )
}

function resolvedAddresses(outputs: NamedCommandOutputs): readonly string[] {
  try {
    return optionalCommandOutput(outputs, 'resolved', 'getent')?.match(/^\S+/gm) ?? []
  } catch (error) {
    if (error instanceof HostNetworkQueryError) return []
    throw error
  }
}

function parsePortNames(services: string | null): ReadonlyMap<string, number> | null {
  if (services === null) return null
  return new Map(
    Array.from(services.matchAll(/^([^#\s]+)\s+(\d+)\/(?:tcp|udp)/gm), ([, name = '', port]) => [name, Number(port)]),
  )
}

/**
 * `nics` are the "netN:" lines of the guest's configuration. A VM's lines contain no addresses, so its NIC is
 * identified by the bridge.
 */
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

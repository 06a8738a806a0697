/** From a node's answer to the rulesets of the node and its guests. Pure. */
import type { LabAddress, LabTraffic } from '../../../bundle/lab-traffic.ts'
import { optionalOutput, UnreadableError } from '../command-output.ts'
import { parseAddresses, type InterfaceAddress } from '../parse-addresses.ts'
import { addressKey, isWithin } from '../ranges.ts'
import type { RuleScope } from './compile-rules.ts'
import { parseConfig, type PveConfig } from './parse-config.ts'
import { guestRuleset, nodeRuleset, type Ruleset } from './ruleset.ts'
import type { NamedOutputs } from '../../host/client/traffic.ts'

export const clusterFile = '/etc/pve/firewall/cluster.fw'

/** A node or a guest whose traffic Proxmox VE's firewall filters. */
export interface FilteredHost {
  readonly host: string
  /** The node that has its files. */
  readonly node: string
  /** Its own file, whose rules come first. */
  readonly file: string
  readonly ruleset: Ruleset
  /** The names that rules may use for the interface of an address; null if that interface is not filtered. */
  interfacesAt(address: LabAddress): readonly string[] | null
}

/** `planned`: the text of a file if the lab itself deploys it. Throws an UnreadableError if the answer is incomplete. */
export function filteredHosts(
  node: string,
  outputs: NamedOutputs,
  traffic: LabTraffic,
  planned: (path: string) => string | null,
): readonly FilteredHost[] {
  const read = (path: string): PveConfig =>
    parseConfig(path, planned(path) ?? optionalOutput(outputs, path, `reading ${path}`) ?? '')
  const cluster = read(clusterFile)
  if (cluster.options.get('enable') !== '1') return []
  const own = read(`/etc/pve/nodes/${node}/host.fw`)
  const addresses = parseAddresses(outputs)
  const scope: RuleScope = {
    variant: own.options.get('nftables') === '1' ? 'nftables' : 'iptables',
    cluster,
    guest: null,
    localNetwork: localNetworkOf(node, outputs, addresses, traffic),
    portNames: parsePortNames(optionalOutput(outputs, 'services', 'reading /etc/services')),
  }
  const nodeAddresses = traffic.addresses.filter(({ host }) => host !== null && !Object.hasOwn(traffic.guests, host))
  const ruleset = nodeRuleset(
    scope,
    own,
    nodeAddresses.map(({ ip }) => ip),
  )
  const interfacesAt = ({ ip, interface: inLab }: LabAddress): readonly string[] => [
    ...addresses.filter((address) => addressKey(address.ip) === addressKey(ip)).map((address) => address.interface),
    ...(inLab === null ? [] : [inLab]),
  ]
  const guests = Object.entries(traffic.guests)
    .filter(([, guest]) => guest.node === node)
    .flatMap(([host, { vmid }]): readonly FilteredHost[] => {
      const config = read(`/etc/pve/firewall/${vmid}.fw`)
      const rules = guestRuleset(scope, config)
      const nics = optionalOutput(outputs, `nics-${vmid}`, `reading the configuration of guest ${vmid}`) ?? ''
      return rules === null
        ? []
        : [{ host, node, file: config.path, ruleset: rules, interfacesAt: (address) => filteredNics(nics, address) }]
    })
  return [...(ruleset === null ? [] : [{ host: node, node, file: own.path, ruleset, interfacesAt }]), ...guests]
}

/** The subnet of the address that the node's name resolves to; if it does not resolve, that of the node's first address in the lab. */
function localNetworkOf(
  node: string,
  outputs: NamedOutputs,
  addresses: readonly InterfaceAddress[],
  traffic: LabTraffic,
): string | null {
  const candidates = [
    ...resolvedAddresses(outputs),
    ...traffic.addresses.filter(({ host }) => host === node).map(({ ip }) => ip),
  ]
  const subnets = [...addresses.map(({ subnet }) => subnet), ...Object.values(traffic.networks).flat()]
  return (
    candidates
      .filter((ip) => !ip.startsWith('127.'))
      .flatMap((ip) => subnets.find((subnet) => isWithin(ip, subnet)) ?? [])[0] ?? null
  )
}

function resolvedAddresses(outputs: NamedOutputs): readonly string[] {
  try {
    return optionalOutput(outputs, 'resolved', 'getent')?.match(/^\S+/gm) ?? []
  } catch (error) {
    if (error instanceof UnreadableError) return []
    throw error
  }
}

function parsePortNames(services: string | null): ReadonlyMap<string, number> | null {
  if (services === null) return null
  return new Map(
    Array.from(services.matchAll(/^([^#\s]+)\s+(\d+)\/(?:tcp|udp)/gm), ([, name = '', port]) => [name, Number(port)]),
  )
}

/** `nics`: the "netN:" lines of the guest's configuration. A VM's lines have no addresses, so there the bridge identifies the NIC. */
function filteredNics(nics: string, { ip, interface: bridge }: LabAddress): readonly string[] | null {
  const all = Array.from(nics.matchAll(/^(net\d+):\s*(\S+)/gm), ([, name = '', settings = '']) => ({
    name,
    settings: settings.split(','),
  }))
  const byAddress = all.filter(({ settings }) => settings.some((setting) => /^ip6?=([^/]+)/.exec(setting)?.[1] === ip))
  const onBridge = all.filter(({ settings }) => bridge === null || settings.includes(`bridge=${bridge}`))
  const found = byAddress.length > 0 ? byAddress : onBridge
  const isFiltered = found.length > 0 && found.every(({ settings }) => settings.includes('firewall=1'))
  return isFiltered ? found.map(({ name }) => name) : null
}

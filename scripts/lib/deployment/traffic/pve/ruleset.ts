/**
 * All rules that decide on a host's new connections, in their order, with the built-in ones. From pve-firewall(8), "Default firewall rules", and the
 * behaviour of pve-firewall 6.0 (iptables) and proxmox-firewall 1.2 (nftables).
 */
import { addressRange, type PortRange } from '../ranges.ts'
import { clusterIpset, type AddressSet } from './address-set.ts'
import { compileRules, type Direction, type PveRule, type RuleScope } from './compile-rules.ts'
import type { PveConfig } from './parse-config.ts'

/** The last rule of each direction matches everything. */
export type Ruleset = Readonly<Record<Direction, readonly PveRule[]>>

const corosyncPorts: readonly PortRange[] = [[5405, 5412]]
const managementPorts: readonly PortRange[] = [
  [22, 22],
  [3128, 3128],
  [5900, 5999],
  [8006, 8006],
]

/** Null if the node does not filter. `nodeAddresses`: those of the cluster's nodes. */
export function nodeRuleset(scope: RuleScope, host: PveConfig, nodeAddresses: readonly string[]): Ruleset | null {
  if (host.options.get('enable') === '0') return null
  const { cluster } = scope
  const configured = (direction: Direction): readonly PveRule[] =>
    [host, cluster].flatMap((config) => compileRules(scope, config, direction))
  const management = clusterIpset(scope, 'management')
  const builtIn = { accepts: true, origin: 'a built-in rule', overriddenIn: null }
  if (scope.variant === 'nftables') {
    const first: readonly PveRule[] = [
      { ...builtIn, protocol: 6, source: management, dport: managementPorts },
      { ...builtIn, protocol: 17, dport: corosyncPorts },
      {
        ...builtIn,
        accepts: false,
        protocol: 6,
        dport: [
          [135, 135],
          [139, 139],
          [445, 445],
        ],
      },
      {
        ...builtIn,
        accepts: false,
        protocol: 17,
        dport: [
          [135, 135],
          [137, 139],
          [445, 445],
          [1900, 1900],
        ],
      },
    ]
    return {
      in: [...first, ...configured('in'), policy(cluster, 'in')],
      out: [...configured('out'), policy(cluster, 'out')],
    }
  }
  // Only link 0 has a rule, but the other links pass too: both ends send from the port that they listen on, so each packet counts as a reply.
  const nodes = toAddressSet(nodeAddresses)
  const local = toAddressSet([cluster.aliases.get('local_network')?.address ?? scope.localNetwork ?? ''])
  return {
    in: [
      blacklist(scope),
      ...configured('in'),
      { ...builtIn, protocol: 6, source: management, dport: [...managementPorts, [60_000, 60_050]] },
      { ...builtIn, protocol: 17, source: nodes, dport: corosyncPorts },
      policy(cluster, 'in'),
    ],
    out: [
      ...configured('out'),
      { ...builtIn, protocol: 6, dest: local, dport: managementPorts },
      { ...builtIn, protocol: 17, dest: nodes, dport: corosyncPorts },
      policy(cluster, 'out'),
    ],
  }
}

/** Null if the guest's file does not enable its firewall. The rules apply to NICs with firewall=1. */
export function guestRuleset(node: RuleScope, guest: PveConfig): Ruleset | null {
  if (guest.options.get('enable') !== '1') return null
  const scope = { ...node, guest }
  return {
    in: [
      ...(scope.variant === 'iptables' ? [blacklist(scope)] : []),
      ...compileRules(scope, guest, 'in'),
      policy(guest, 'in'),
    ],
    out: [...compileRules(scope, guest, 'out'), policy(guest, 'out')],
  }
}

function policy({ options, path }: PveConfig, direction: Direction): PveRule {
  const written = options.get(`policy_${direction}`) ?? ''
  const action = /^[a-z]+$/.test(written) ? written : direction === 'in' ? 'drop' : 'accept'
  return {
    accepts: action === 'accept',
    origin: `policy_${direction} ${action.toUpperCase()} of ${path}`,
    overriddenIn: path,
  }
}

function blacklist(scope: RuleScope): PveRule {
  const origin = `the IP set "blacklist" in ${scope.cluster.path}`
  return { accepts: false, source: clusterIpset(scope, 'blacklist'), origin, overriddenIn: null }
}

function toAddressSet(addresses: readonly string[]): AddressSet {
  return addresses.flatMap((address) => addressRange(address) ?? []).map((range) => ({ range, isExcluded: false }))
}

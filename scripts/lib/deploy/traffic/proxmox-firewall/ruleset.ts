/**
 * Builds the ordered list of rules that apply to a host's new connections, including the built-in rules. Sources:
 * pve-firewall(8), "Default firewall rules", and the behaviour of pve-firewall 6.0 (iptables) and proxmox-firewall 1.2
 * (nftables).
 */
import { parseIpOrSubnetAsRange, type PortRange } from '../address-and-port-ranges.ts'
import { resolveClusterIpset, type PveFirewallAddressSet } from './address-set.ts'
import {
  compilePveFirewallRules,
  type FirewallDirection,
  type PveFirewallRule,
  type PveFirewallRuleScope,
} from './compile-rules.ts'
import type { PveFirewallFile } from './parse-firewall-file.ts'

/** The rules by direction. The last rule of each direction matches everything. */
export type PveFirewallRuleset = Readonly<Record<FirewallDirection, readonly PveFirewallRule[]>>

const corosyncPorts: readonly PortRange[] = [[5405, 5412]]
const managementPorts: readonly PortRange[] = [
  [22, 22],
  [3128, 3128],
  [5900, 5999],
  [8006, 8006],
]

/** Returns null if the node's firewall is disabled. `nodeAddresses` are the addresses of all cluster nodes. */
export function buildNodeFirewallRuleset(
  scope: PveFirewallRuleScope,
  host: PveFirewallFile,
  nodeAddresses: readonly string[],
): PveFirewallRuleset | null {
  if (host.options.get('enable') === '0') return null
  const { cluster } = scope
  const configured = (direction: FirewallDirection): readonly PveFirewallRule[] =>
    [host, cluster].flatMap((config) => compilePveFirewallRules(scope, config, direction))
  const management = resolveClusterIpset(scope, 'management')
  const builtIn = { accepts: true, origin: 'a built-in rule', overriddenIn: null }
  if (scope.variant === 'nftables') {
    const first: readonly PveFirewallRule[] = [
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
      in: [...first, ...configured('in'), defaultPolicyRule(cluster, 'in')],
      out: [...configured('out'), defaultPolicyRule(cluster, 'out')],
    }
  }
  // Proxmox VE has a rule only for corosync link 0, but the other links pass too. Both ends send from their listening
  // port, so connection tracking treats each packet as a reply.
  const nodes = toAddressSet(nodeAddresses)
  const local = toAddressSet([cluster.aliases.get('local_network')?.address ?? scope.localNetwork ?? ''])
  return {
    in: [
      blacklistRule(scope),
      ...configured('in'),
      { ...builtIn, protocol: 6, source: management, dport: [...managementPorts, [60_000, 60_050]] },
      { ...builtIn, protocol: 17, source: nodes, dport: corosyncPorts },
      defaultPolicyRule(cluster, 'in'),
    ],
    out: [
      ...configured('out'),
      { ...builtIn, protocol: 6, dest: local, dport: managementPorts },
      { ...builtIn, protocol: 17, dest: nodes, dport: corosyncPorts },
      defaultPolicyRule(cluster, 'out'),
    ],
  }
}

/** Returns null if the guest's file does not enable its firewall. The rules apply to NICs with firewall=1. */
export function buildGuestFirewallRuleset(
  node: PveFirewallRuleScope,
  guest: PveFirewallFile,
): PveFirewallRuleset | null {
  if (guest.options.get('enable') !== '1') return null
  const scope = { ...node, guest }
  return {
    in: [
      ...(scope.variant === 'iptables' ? [blacklistRule(scope)] : []),
      ...compilePveFirewallRules(scope, guest, 'in'),
      defaultPolicyRule(guest, 'in'),
    ],
    out: [...compilePveFirewallRules(scope, guest, 'out'), defaultPolicyRule(guest, 'out')],
  }
}

function defaultPolicyRule({ options, path }: PveFirewallFile, direction: FirewallDirection): PveFirewallRule {
  const written = options.get(`policy_${direction}`) ?? ''
  const action = /^[a-z]+$/.test(written) ? written : direction === 'in' ? 'drop' : 'accept'
  return {
    accepts: action === 'accept',
    origin: `policy_${direction} ${action.toUpperCase()} of ${path}`,
    overriddenIn: path,
  }
}

function blacklistRule(scope: PveFirewallRuleScope): PveFirewallRule {
  const origin = `the IP set "blacklist" in ${scope.cluster.path}`
  return { accepts: false, source: resolveClusterIpset(scope, 'blacklist'), origin, overriddenIn: null }
}

function toAddressSet(addresses: readonly string[]): PveFirewallAddressSet {
  return addresses
    .flatMap((address) => parseIpOrSubnetAsRange(address) ?? [])
    .map((range) => ({ range, isExcluded: false }))
}

/**
 * What a review says about ports and VPNs. Simulated hosts pass no packets, so these look at the rules that a host has
 * loaded. test/renderers/daemons/ sends traffic through such rules.
 */
import { BlockList } from 'node:net'
import * as assert from 'uvu/assert'
import { zerotierMacAddress } from '../../../renderers/zerotier/naming.ts'
import { assertBecomes, splitNames, type Claim, type DeployedChange } from './claim.ts'
import type { HostFolders } from './hosts.ts'

/** The loaded rules of a table, or of one of its chains. */
function listRules(hosts: HostFolders, host: string, table: string, chain?: string): readonly string[] {
  const text = new RegExp(`^table \\w+ quorate_${table} \\{$[^]*?^\\}`, 'm').exec(hosts.read(host, 'run/sim/nft'))?.[0]
  const rules = chain === undefined ? text : new RegExp(`chain ${chain} \\{[^]*?^  \\}`, 'm').exec(text ?? '')?.[0]
  return rules?.split('\n').map((line) => line.trim()) ?? []
}

function listAddresses({ labs }: DeployedChange, name: string): readonly string[] {
  const attachments = [labs.before, labs.after].flatMap(({ hosts }) => Object.values(hosts[name]?.addresses ?? {}))
  return attachments.flatMap(({ addresses }) => addresses.map(({ ip }) => ip))
}

/** Whether the set after `key` has the address. A rule without that key matches every address. */
function matchesAddress(rule: string, key: 'saddr' | 'daddr', address: string): boolean {
  const members = new RegExp(`ip ${key} \\{ (.*?) \\}`).exec(rule)?.[1]?.split(', ') ?? ['0.0.0.0/0']
  const list = new BlockList()
  for (const [ip = '', prefix = '32'] of members.map((member) => member.split('/'))) list.addSubnet(ip, Number(prefix))
  return list.check(address)
}

function matchesPort(rule: string, traffic: string): boolean {
  const [protocol, port] = traffic.split(' ')
  return new RegExp(`\\b${protocol} (?:dport|ct original proto-dst) (?:\\{[^}]* )?${port}\\b`).test(rule)
}

function findSourceAddress(change: DeployedChange, source: string): string {
  return source === 'anywhere' ? '198.51.100.7' : (listAddresses(change, source)[0] ?? source.split('/')[0]!)
}

const letsIn = (change: DeployedChange, host: string, source: string, traffic: string) => (hosts: HostFolders) => {
  const rules = listRules(hosts, host, 'filter', 'input')
  const address = findSourceAddress(change, source)
  const accepts = (rule: string) => matchesPort(rule, traffic) && matchesAddress(rule, 'saddr', address)
  return rules.length === 0 || rules.some((rule) => rule.includes(' accept') && accepts(rule))
}

/** A peer has a tunnel to each node, in which that node has an address of its own. */
const letsPeerReach = (peer: string, node: string, traffic: string) => (hosts: HostFolders) => {
  const own = /^Address = ([\d.]+)/m.exec(hosts.read(node, 'etc/wireguard/wg-peers.conf'))![1]!
  const rules = listRules(hosts, node, 'peers').filter((rule) => rule.includes(`comment "${peer}"`))
  return rules.some((rule) => matchesPort(rule, traffic) && matchesAddress(rule, 'daddr', own))
}

const listPeerKeys = (hosts: HostFolders) => hosts.read('pve1', 'etc/wireguard/wg-peers.conf').match(/PublicKey = .*/g)

export const networkClaims: readonly Claim[] = [
  [
    /^(Opens|Closes) ((?:tcp|udp) \d+) on (.*) for (.*)\.$/,
    (change, verb, traffic, targets, sources) => {
      for (const host of splitNames(targets))
        for (const source of splitNames(sources)) {
          const isOpen = source.startsWith('peer ')
            ? letsPeerReach(source.slice('peer '.length), host, traffic)
            : letsIn(change, host, source, traffic)
          assertBecomes(verb === 'Opens', change, isOpen)
        }
    },
  ],
  [
    /^(Forwards|No longer forwards) port (\d+) of (\S+) to (\w+) (\d+) on (\S+), for clients from (\S+)\.$/,
    (change, verb, port, node, protocol, inner, guest, source) => {
      const forwards = (rule: string) =>
        matchesPort(rule, `${protocol} ${port}`) &&
        rule.includes(`${listAddresses(change, guest)[0]}:${inner}`) &&
        matchesAddress(rule, 'saddr', findSourceAddress(change, source))
      assertBecomes(verb === 'Forwards', change, (hosts) => listRules(hosts, node, 'forward').some(forwards))
    },
  ],
  [
    /^(\S+) no longer filters any traffic\.$/,
    (change, host) => assertBecomes(false, change, (hosts) => /\bdrop\b/.test(hosts.read(host, 'run/sim/nft'))),
  ],
  [
    /^Every port that Docker or k3s publishes on (\S+) is open to everyone\.$/,
    (change, host) =>
      assertBecomes(false, change, (hosts) =>
        listRules(hosts, host, 'filter', 'forward').some((rule) => /\b(?:jump|drop)\b/.test(rule)),
      ),
  ],

  [
    /^(\S+) can reach (\S+) on (tcp \d+)\.$/,
    (change, peer, target, traffic) => assertBecomes(true, change, letsPeerReach(peer, target, traffic)),
  ],
  [
    /^(\S+) loses its access to (\S+) on (tcp \d+), including open connections\.$/,
    (change, peer, target, traffic) => {
      assertBecomes(false, change, letsPeerReach(peer, target, traffic))
      assert.match(listRules(change.now, 'pve1', 'peers', 'check').join('\n'), /^(?![^]*established)[^]* drop /)
    },
  ],
  [
    /^Another key gets the access of (\S+) to (\S+) on (tcp \d+)\.$/,
    (change, peer, target, traffic) => {
      assert.ok(letsPeerReach(peer, target, traffic)(change.now))
      assert.is(listPeerKeys(change.now)?.length, 1)
    },
  ],
  [
    /^The old key stops working\.$/,
    ({ old, now }) => assert.not.ok(listPeerKeys(now)?.includes(listPeerKeys(old)![0])),
  ],
  [
    /^(\S+) (can|can no longer) reach (.*) over the VPN (\S+)\.$/,
    (change, node, verb, others, vpn) => {
      const isPeer = (text: string) => listAddresses(change, node).some((ip) => text.includes(`AllowedIPs = ${ip}/32`))
      for (const other of splitNames(others))
        assertBecomes(verb === 'can', change, (hosts) => isPeer(hosts.read(other, `etc/wireguard/${vpn}.conf`)))
    },
  ],
  [
    /^\S+ (can|can no longer) reach (\S+) \((tcp \d+)\) over ZeroTier, with the device (\w+)\.$/,
    (change, verb, target, traffic, device) => {
      const { id } = change.labs.after.services['zerotier'] as { readonly id: string }
      const accepts = (rule: string) =>
        rule.includes(zerotierMacAddress(id, device)) &&
        matchesPort(rule, traffic) &&
        matchesAddress(rule, 'daddr', listAddresses(change, target)[0]!)
      assertBecomes(verb === 'can', change, (hosts) => listRules(hosts, 'pve1', 'visitors').some(accepts))
    },
  ],
]

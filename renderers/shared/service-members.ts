/** The hosts of a service that runs on several: their order, their addresses, and the group that they form. */
import type { Lab, Host } from '../renderer.ts'
import { unique } from './collections.ts'
import { selectServiceHosts, type Id } from './model/lab.ts'
import { firstIpInNetwork } from './network/attachments.ts'
import type { Reporter } from './model/findings.ts'
import { networkAttachmentId, type Probe, type GroupMember, type Group } from './model/group.ts'

/** In definition order, without duplicates. The hosts of a group are sorted by name. */
export function selectHostsInOrder(lab: Lab, names: readonly string[]): readonly Host[] {
  return unique(names.flatMap((name) => selectServiceHosts(lab, [name])))
}

/** Returns 4 unless a host has only IPv6, because hosts cannot reach each other across families. */
export function commonAddressFamily(hosts: readonly Host[], network: string): 4 | 6 {
  const attached = hosts.filter((host) => (host.addresses[network]?.addresses.length ?? 0) > 0)
  return attached.some((host) => firstIpInNetwork(host, network, 4) === null) ? 6 : 4
}

/** Returns the addresses of two hosts in a family that both have. IPv4 is preferred. */
export function findAddressPair(host: Host, peer: Host, network: string): { from: string; to: string } | null {
  for (const family of [4, 6] as const) {
    const from = firstIpInNetwork(host, network, family)
    const to = firstIpInNetwork(peer, network, family)
    if (from !== null && to !== null) return { from, to }
  }
  return null
}

/** For example "10.0.1.21:8080" or "[fd00:1::21]:8080". */
export function formatHostAndPort(address: string, port: number): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`
}

/** Reports each host that would fail together with an earlier one. `noun` is a plural, such as "servers". */
export function checkSeparateNodes(report: Reporter, rule: string, noun: string, hosts: readonly Host[]): void {
  const nodes = hosts.map((host) => host.guest?.node ?? host.name)
  for (const [index, node] of nodes.entries()) {
    const first = nodes.indexOf(node)
    if (first === index) continue
    const message = `if the node ${node} fails, two ${noun} are lost: ${hosts[first]!.name} and ${hosts[index]!.name}`
    report.error(rule, message, 'use hosts on different nodes')
  }
}

/** A member with one vote, which needs only its network. */
export function defineMember(id: Id, host: string, network: string, up: readonly Probe[]): GroupMember {
  return { id, host, votes: 1, needs: [[networkAttachmentId(network, host)]], provides: [], up }
}

/** A pool in which one member must stay up, unless it is the only one. */
export function definePool(id: Id, soakSeconds: number, members: readonly GroupMember[]): Group {
  return { id, kind: 'pool', minimum: Math.min(1, members.length - 1), soakSeconds, members, agree: [] }
}

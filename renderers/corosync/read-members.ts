/** Reads the nodes of a running cluster and matches them to lab hosts by address. */
import type { Host, Lab, RunningHost, HostFileLocation } from '../renderer.ts'
import { isIpAddress } from '../shared/network/subnet.ts'
import { findCorosyncConfEntry, type ParsedCorosyncConf } from './parse-corosync-conf.ts'

export interface CorosyncConfNode {
  readonly name: string
  readonly id: number
  readonly votes: number
  readonly at: HostFileLocation
  readonly votesAt: HostFileLocation
  /** The node's address on each ring. */
  readonly rings: readonly { readonly number: number; readonly ip: string; readonly written: string }[]
}

/**
 * A node without a name is named after its first address. An address may be a host name, which is resolved through
 * /etc/hosts (corosync.conf(5)).
 */
export function readCorosyncConfNodes(
  { host, nodes }: ParsedCorosyncConf,
  hosts: readonly RunningHost[],
): readonly CorosyncConfNode[] {
  const addressByName = parseHostsFile(
    hosts.find((candidate) => candidate.name === host)?.files['/etc/hosts']?.text ?? '',
  )
  return nodes.flatMap((node): readonly CorosyncConfNode[] => {
    const ringAddresses = node.flatMap(({ key, value }) => {
      const [, number] = /^nodelist\.node\.ring([0-7])_addr$/.exec(key) ?? []
      return number === undefined ? [] : [{ number: Number(number), value }]
    })
    const id = findCorosyncConfEntry(node, 'nodelist.node.nodeid')
    if (id === undefined || !/^\d+$/.test(id.value)) return []
    const votes = findCorosyncConfEntry(node, 'nodelist.node.quorum_votes')
    return [
      {
        name: findCorosyncConfEntry(node, 'nodelist.node.name')?.value ?? ringAddresses[0]?.value ?? `node ${id.value}`,
        id: Number(id.value),
        votes: Number(votes?.value ?? 1),
        at: id.at,
        votesAt: votes?.at ?? id.at,
        rings: ringAddresses.flatMap(({ number, value }) => {
          const ip = isIpAddress(value) ? value : addressByName.get(value.toLowerCase())
          return ip === undefined ? [] : [{ number, ip, written: value }]
        }),
      },
    ]
  })
}

/** Maps each name in a hosts(5) file to its address. */
function parseHostsFile(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/))
  // The first line that lists a name wins.
  const pairs = lines.flatMap(([ip = '', ...names]) =>
    isIpAddress(ip) ? names.map((name) => [name.toLowerCase(), ip] as const) : [],
  )
  return new Map(pairs.toReversed())
}

/**
 * Returns the name of the lab node that matches a corosync member, first by address and then by lower-case name. Null
 * if no node matches.
 */
export function findLabNodeForCorosyncMember(
  { name, rings }: Pick<CorosyncConfNode, 'name' | 'rings'>,
  lab: Lab,
): string | null {
  const ips = new Set(rings.map(({ ip }) => ip))
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const hasRingAddress = ({ addresses }: Host) =>
    Object.values(addresses).some((attachment) => attachment.addresses.some(({ ip }) => ips.has(ip)))
  return (
    (nodes.find(hasRingAddress) ?? nodes.find((node) => node.name === name.split('.')[0]?.toLowerCase()))?.name ?? null
  )
}

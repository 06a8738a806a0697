/** The nodes of a running cluster, by the addresses that they have. */
import type { Host, Lab, RunningHost, Spot } from '../renderer.ts'
import { isAddress } from '../shared/network/subnet.ts'
import { valueOf, type RunningCluster } from './running.ts'

export interface Member {
  readonly name: string
  readonly id: number
  readonly votes: number
  readonly at: Spot
  readonly votesAt: Spot
  /** Its addresses, by ring. */
  readonly rings: readonly { readonly number: number; readonly ip: string; readonly written: string }[]
}

/** A node without a name has its first address for one, and an address may be a name that the hosts know (corosync.conf(5)). */
export function membersOf({ host, nodes }: RunningCluster, hosts: readonly RunningHost[]): readonly Member[] {
  const known = namesIn(hosts.find((one) => one.name === host)?.files['/etc/hosts']?.text ?? '')
  return nodes.flatMap((node): readonly Member[] => {
    const ringed = node.flatMap(({ key, value }) => {
      const [, number] = /^nodelist\.node\.ring([0-7])_addr$/.exec(key) ?? []
      return number === undefined ? [] : [{ number: Number(number), value }]
    })
    const id = valueOf(node, 'nodelist.node.nodeid')
    if (id === undefined || !/^\d+$/.test(id.value)) return []
    const votes = valueOf(node, 'nodelist.node.quorum_votes')
    return [
      {
        name: valueOf(node, 'nodelist.node.name')?.value ?? ringed[0]?.value ?? `node ${id.value}`,
        id: Number(id.value),
        votes: Number(votes?.value ?? 1),
        at: id.at,
        votesAt: votes?.at ?? id.at,
        rings: ringed.flatMap(({ number, value }) => {
          const ip = isAddress(value) ? value : known.get(value.toLowerCase())
          return ip === undefined ? [] : [{ number, ip, written: value }]
        }),
      },
    ]
  })
}

/** hosts(5): an address and its names. */
function namesIn(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/))
  // The first line with a name says its address.
  const pairs = lines.flatMap(([ip = '', ...names]) =>
    isAddress(ip) ? names.map((name) => [name.toLowerCase(), ip] as const) : [],
  )
  return new Map(pairs.toReversed())
}

/** The lab's host with one of its addresses, or with its name in small letters; null for none. */
export function hostOf({ name, rings }: Pick<Member, 'name' | 'rings'>, lab: Lab): string | null {
  const ips = new Set(rings.map(({ ip }) => ip))
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const isHere = ({ addresses }: Host) =>
    Object.values(addresses).some((attachment) => attachment.addresses.some(({ ip }) => ips.has(ip)))
  return (nodes.find(isHere) ?? nodes.find((node) => node.name === name.split('.')[0]?.toLowerCase()))?.name ?? null
}

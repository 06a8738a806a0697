/** Where the guests of dead nodes are started again, and why some are not. Pure. */
import {
  doubt,
  hostPlace,
  netId,
  type Failover,
  type Finding,
  type Host,
  type Id,
  type Lab,
  type Refugee,
} from '../../../renderers/renderer.ts'
import { written } from '../definition/resolve/mebibytes.ts'

/** A guest that another node is to start. */
export interface Restart {
  readonly guest: string
  readonly from: string
  /** The node whose turn it is; null where there is none. */
  readonly to: string | null
  /** Whether it runs there. unknown: the lab does not say enough. */
  readonly runs: 'yes' | 'no' | 'unknown'
  /** So many minutes of what it wrote before are lost at most, for its disks there are copies. Absent: nothing is. */
  readonly lossMinutes?: number
  /** Why not, and the place in the lab where it can be fixed; null where it runs. */
  readonly fix: Finding | null
}

/** What is left after a failure. */
export interface Survivors {
  /** Nodes that take part. */
  readonly nodes: readonly string[]
  readonly away: ReadonlySet<Id>
}

/** Each guest of `failover` whose node is in `dead`, in the order in which a place is looked for. None where nobody is left to do it. */
export function restarts(
  lab: Lab,
  failover: Failover,
  dead: ReadonlySet<string>,
  survivors: Survivors,
): readonly Restart[] {
  if (survivors.nodes.length === 0) return []
  const homeOf = (name: string) => lab.hosts[name]?.guest?.node ?? ''
  const settled = new Map(failover.guests.map(({ guest }) => [guest, homeOf(guest)]))
  const found: Restart[] = []
  for (const refugee of failover.guests) {
    const from = homeOf(refugee.guest)
    if (!dead.has(from)) continue
    const to = targetOf(refugee, survivors.nodes, [...settled.values()])
    if (to !== null) settled.set(refugee.guest, to)
    const fix = hindrance(lab, failover, refugee, to, survivors, settled)
    const { guest, lossMinutes } = refugee
    found.push({
      guest,
      from,
      to,
      ...(lossMinutes === undefined || fix !== null ? {} : { lossMinutes }),
      ...(fix ?? { runs: 'yes', fix: null }),
    })
  }
  return found
}

function targetOf({ ranks }: Refugee, nodes: readonly string[], settled: readonly string[]): string | null {
  const rank = ranks.map((names) => names.filter((name) => nodes.includes(name))).find((names) => names.length > 0)
  const load = (name: string) => settled.filter((node) => node === name).length
  return rank?.toSorted((a, b) => load(a) - load(b) || (a < b ? -1 : 1))[0] ?? null
}

type Hindrance = Pick<Restart, 'runs' | 'fix'>

const rule = 'not-started-elsewhere'

function hindrance(
  lab: Lab,
  { ownMemoryMiB }: Failover,
  { guest, disks, at, disksAt }: Refugee,
  to: string | null,
  { away }: Survivors,
  settled: ReadonlyMap<string, string>,
): Hindrance | null {
  const no = (place: typeof at, message: string, help: string): Hindrance => ({
    runs: 'no',
    fix: doubt(rule, place, message, help),
  })
  const [host, node] = [lab.hosts[guest], to === null ? undefined : lab.hosts[to]]
  if (host === undefined) return null
  if (node === undefined) return no(at, `no other node may start ${guest}`, 'allow another node to start it')
  if (disks === null) {
    const message = `the lab does not say where the disks of ${guest} are, so it is not known whether ${node.name} can start it`
    return { runs: 'unknown', fix: doubt(rule, disksAt, message, 'name the storage that has them:  storage: …') }
  }
  if (!disks.includes(node.name)) {
    const help = 'move them to a storage that all nodes share'
    return no(disksAt, `${node.name} would have to start ${guest}, and does not have its disks`, help)
  }
  const cut = Object.keys(host.addresses).find(
    (name) => node.addresses[name] === undefined || away.has(netId(name, node.name)),
  )
  if (cut !== undefined) {
    const message = `${node.name} would have to start ${guest}, and is not in its network "${cut}"`
    return no(hostPlace(node, 'addresses'), message, `give ${node.name} an address in "${cut}"`)
  }
  const others = Object.values(lab.hosts).filter(
    ({ name, guest: facts }) => facts !== null && name !== guest && (settled.get(name) ?? facts.node) === node.name,
  )
  return lackOfMemory(host, node, others, ownMemoryMiB)
}

/** `others`: the guests that are on the node already. */
function lackOfMemory(guest: Host, node: Host, others: readonly Host[], ownMemoryMiB: number): Hindrance | null {
  const silent = [node, guest, ...others].find(({ memoryMiB }) => memoryMiB === undefined)
  if (silent !== undefined) {
    const what = silent.kind === 'node' ? `${silent.name} has` : `${silent.name} uses`
    const message = `the lab does not say how much memory ${what}, so it is not known whether ${guest.name} fits on ${node.name}`
    const help = `add  memory: ${silent.kind === 'node' ? '64GiB' : '4GiB'}`
    return { runs: 'unknown', fix: doubt(rule, hostPlace(silent, 'memory'), message, help) }
  }
  const taken = others.reduce((sum, { memoryMiB = 0 }) => sum + memoryMiB, ownMemoryMiB)
  const [left, needed] = [Math.max(0, (node.memoryMiB ?? 0) - taken), guest.memoryMiB ?? 0]
  if (left >= needed) return null
  const message = `${guest.name} needs ${written(needed)}, and ${node.name}, which would have to start it, has ${written(left)} left`
  const help = `give ${node.name} more memory or fewer guests, or let a node with more room start ${guest.name}`
  return { runs: 'no', fix: doubt(rule, hostPlace(node, 'memory'), message, help) }
}

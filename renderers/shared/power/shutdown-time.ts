/** How long a shutdown on battery takes if every guest needs its whole timeout. */
import { defaultDebianRelease, type Lab } from '../model/lab.ts'
import type { OrderedGuest } from '../model/ordered-guest.ts'
import { sumBy } from '../collections.ts'

/** Like pve-guests at a node's shutdown. */
const defaultTimeoutSeconds = 180
/** Cancelling backups, disarming HA, the last replication, and the node's own shutdown. */
const fixedSeconds = 180
/** As in program/stop_guests.py. */
const maxParallelGuests = 32
/** Proxmox VE 8 cannot disarm HA, which stops only four guests at a time. */
const haGuestWeight = maxParallelGuests / 4

type Rank = readonly [tier: number, order: number, depth: number]

/** Guests of a lower tier start earlier and stop later. */
export function findGuestTier({ role, serves }: OrderedGuest): number {
  if (role === 'router') return 0
  if (role === 'dns') return 1
  return serves === undefined ? 3 : 2
}

/** Needs `lab.guestOrder`. Guests with the same rank stop together; program/guests.py has the same rule. */
export function estimateShutdownSeconds(lab: Lab, nodes: readonly string[]): number {
  const guests = lab.guestOrder ?? []
  const createOptions = (name: string) => lab.hosts[name]?.guest?.create
  const ranks = new Map<string, Rank>(
    guests.map((guest) => [guest.name, [findGuestTier(guest), createOptions(guest.name)?.order ?? 2 ** 53, 0]]),
  )
  for (const { name, after = [] } of guests.toReversed()) {
    const [tier, order, depth] = ranks.get(name)!
    for (const needed of after) ranks.set(needed, lowerRank(ranks.get(needed)!, [tier, order, depth - 1]))
  }
  const stages = new Map<string, { seconds: number; readonly counts: Map<string, number> }>()
  for (const { name, node } of guests) {
    // HA may have moved the guest to one of the nodes.
    const isHa = lab.hosts[name]?.guest?.lossMinutes !== undefined
    if (!nodes.includes(node) && !isHa) continue
    const weight = isHa && (lab.hosts[node]?.debian ?? defaultDebianRelease) === 12 ? haGuestWeight : 1
    const key = ranks.get(name)!.join()
    const stage = stages.get(key) ?? { seconds: 0, counts: new Map<string, number>() }
    stage.seconds = Math.max(stage.seconds, createOptions(name)?.shutdownTimeout ?? defaultTimeoutSeconds)
    stage.counts.set(node, (stage.counts.get(node) ?? 0) + weight)
    stages.set(key, stage)
  }
  const countBatches = (counts: Map<string, number>) => Math.ceil(Math.max(...counts.values()) / maxParallelGuests)
  return fixedSeconds + sumBy(stages.values(), ({ seconds, counts }) => seconds * countBatches(counts))
}

function lowerRank(one: Rank, other: Rank): Rank {
  return (one[0] - other[0] || one[1] - other[1] || one[2] - other[2]) <= 0 ? one : other
}

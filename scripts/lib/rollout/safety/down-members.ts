/**
 * The rule for members that are already down when a run starts: a step may start if it makes nothing worse. The planner
 * and the gate both apply it.
 */
import type { Group, GroupMember, Id } from '../../../../renderers/renderer.ts'
import { layers, type RolloutLayer } from '../../../../renderers/shared/model/part.ts'
import { listStorageUsers, type StorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { isServicePool } from '../groups.ts'
import { createOutagePropagationModel } from './interruption.ts'

/**
 * Whether every member must be healthy before any step. A voter, a network or a storage server that fails its probe may
 * still carry others, so a failed probe does not show that interrupting it is harmless.
 */
export function needsAllMembers(group: Group, lab: StorageUsers): boolean {
  if (!isServicePool(group)) return true

  const { minimum, members } = group
  const guests = [...(lab.guestOrder ?? []), ...listStorageUsers(lab)]
  const servers = new Set(guests.flatMap(({ name, serves }) => (serves === undefined ? [] : [name])))
  const isOnServer = ({ host }: GroupMember) => servers.has(host)
  // Without a minimum, a service that also runs elsewhere is an agent, such as the node exporter.
  return minimum === 0 ? members.every(isOnServer) : members.some(isOnServer)
}

/** False for the layers of firewalls, networks and the cluster, whose steps must pass their probes at once. */
export function isServiceLayer(layer: RolloutLayer): boolean {
  return layer === layers.access || (layer > layers.allowing && layer < layers.vpn)
}

export interface PoolDemand {
  readonly group: Id
  readonly members: readonly GroupMember[]
  readonly needs: number
}

export interface PoolShortfall {
  readonly group: Id
  readonly remaining: number
  readonly needs: number
}

/** Returns the pools that would lose a healthy member, and be left with fewer than they need. */
export function findPoolShortfalls(
  pools: readonly PoolDemand[],
  down: ReadonlySet<Id>,
  interrupts: readonly Id[],
): readonly PoolShortfall[] {
  // A member may pass its probes although something that it needs is down. It may or may not work, so both are counted.
  const withDependents = createOutagePropagationModel(pools.flatMap(({ members }) => members))(down)

  const shortfalls = new Map<Id, PoolShortfall>()
  for (const { group, members, needs } of pools)
    for (const unavailable of [down, withDependents]) {
      const healthy = members.filter(({ id }) => !unavailable.has(id))
      const remaining = healthy.filter(({ id }) => !interrupts.includes(id)).length
      if (remaining < healthy.length && remaining < needs) shortfalls.set(group, { group, remaining, needs })
    }
  return [...shortfalls.values()]
}

/**
 * The rule for members that are already down when a run starts: a step may start if it makes nothing worse. The planner
 * and the gate both apply it.
 */
import type { Group, GroupMember, Id } from '../../../../renderers/renderer.ts'
import { listStorageUsers, type StorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { extractHostFromMemberId, createOutagePropagationModel } from './interruption.ts'
import { restartedGuestNames } from '../steps/guest-restarts.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { PlannerModel } from '../planner-model.ts'

/**
 * Whether every member must be healthy before any step. A voter, a network or a storage server that fails its probe may
 * still carry others, so a failed probe does not show that interrupting it is harmless.
 */
export function needsAllMembers({ kind, external, minimum, members }: Group, lab: StorageUsers): boolean {
  if (kind === 'quorum' || external !== undefined) return true
  if (members.some(({ provides }) => provides.some((id) => !id.startsWith('unit:')))) return true

  const guests = [...(lab.guestOrder ?? []), ...listStorageUsers(lab)]
  const servers = new Set(guests.flatMap(({ name, serves }) => (serves === undefined ? [] : [name])))
  const isOnServer = ({ host }: GroupMember) => servers.has(host)
  // Without a minimum, a service that also runs elsewhere is an agent, such as the node exporter.
  return minimum === 0 ? members.every(isOnServer) : members.some(isOnServer)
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

/** The members that are down and stay in the lab, and that get new files or a restart of their guest in this step. */
export function listRepairCandidates({ downMembers, after }: PlannerModel, draft: DraftStep): readonly Id[] {
  if (downMembers.size === 0) return []

  const guests = restartedGuestNames(draft.restarts)
  const isChanged = (id: Id) => draft.ownMembers.includes(id) || guests.includes(extractHostFromMemberId(id))
  return [...downMembers].filter((id) => isChanged(id) && after.deployed.has(id))
}

/** Maps each member that is down to the last step that may repair it. The member must be healthy after that step. */
export function findRepairSteps(model: PlannerModel, ordered: readonly DraftStep[]): ReadonlyMap<Id, DraftStep> {
  return new Map(ordered.flatMap((draft) => listRepairCandidates(model, draft).map((id) => [id, draft] as const)))
}

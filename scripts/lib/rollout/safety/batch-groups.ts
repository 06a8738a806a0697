/** Decides whether steps on different guests may put members of one group at risk together. */
import type { Group, Id } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { PlannerModel } from '../planner-model.ts'
import type { DraftStep } from '../steps/draft.ts'
import { groupsAffectedByStep } from './claims.ts'
import { indexIdsLostWithEachHost } from './interruption.ts'
import { isLowRiskStep } from './step-risk.ts'

/** The most members of one group that change together. */
const maxStepsPerGroup = 16

export interface BatchGroupRules {
  /** The groups that the step checks, or that it would weaken if the change were bad. */
  groupsAtRisk(draft: DraftStep): readonly Id[]
  /** Whether the group keeps its minimum and its spare even if all these steps fail. */
  canShareGroup(group: Id, drafts: readonly DraftStep[]): boolean
}

/** What goes down with a host. `possiblyDown` includes whatever loses one of several paths, because a step may cut the other. */
interface HostFailure {
  readonly certainlyDown: ReadonlySet<Id>
  readonly possiblyDown: ReadonlySet<Id>
}

interface PlainPool {
  readonly minimum: number
  /** Without those on lost hosts. */
  readonly members: ReadonlySet<Id>
  /** The members that go down with each host that has or carries several, such as a node. */
  readonly wideFailures: readonly HostFailure[]
}

export function createBatchGroupRules(model: PlannerModel, lost: readonly string[]): BatchGroupRules {
  const losses = indexIdsLostWithEachHost(model.members)
  // A bad low-risk change takes down its own service. Any other may cut off the whole guest.
  const worstCase = (draft: DraftStep) => [
    ...draft.ownMembers,
    ...draft.down,
    ...(isLowRiskStep(draft) ? [] : draft.writes.flatMap(({ host }) => [...(losses.get(host) ?? [])])),
  ]
  let failures: readonly HostFailure[] | undefined
  const listFailures = () => (failures ??= listHostFailures(model, losses, lost))
  const pools = new Map<Id, PlainPool | null>()
  return {
    groupsAtRisk(draft) {
      const weakened = model.interruption(worstCase(draft), 'degraded')
      const groups = [...model.index.memberships(weakened)]
        .filter(({ group, member }) => group.minimum > 0 && weakened.has(member.id))
        .map(({ group }) => group.id)
      return unique([...groups, ...groupsAffectedByStep(model, draft, false)])
    },
    canShareGroup(group, drafts) {
      if (!pools.has(group)) pools.set(group, describePlainPool(model, group, listFailures))
      const pool = pools.get(group) ?? null
      if (pool === null || drafts.length > maxStepsPerGroup) return false
      if (pool.minimum === 0) return true
      const takenBy = (steps: readonly DraftStep[]) =>
        [...model.interruption(steps.flatMap(worstCase))].filter((id) => pool.members.has(id))
      const survives = (taken: readonly Id[], failed: ReadonlySet<Id>) =>
        pool.members.size - failed.size - taken.filter((id) => !failed.has(id)).length >= pool.minimum
      const taken = takenBy(drafts)
      // One more member may always fail.
      if (pool.members.size - taken.length <= pool.minimum) return false
      if (pool.wideFailures.every(({ possiblyDown }) => survives(taken, possiblyDown))) return true
      const hasSpare = (draft: DraftStep) => {
        const own = takenBy([draft])
        return pool.wideFailures.every(({ certainlyDown }) => survives(own, certainlyDown))
      }
      return !drafts.some(hasSpare)
    },
  }
}

/** A node takes its guests with it, even if their members declare no dependency on it. */
function listHostFailures(
  { after: { rendering }, interruption }: PlannerModel,
  losses: ReadonlyMap<string, ReadonlySet<Id>>,
  lost: readonly string[],
): readonly HostFailure[] {
  const guests = Object.values(rendering.hosts).filter(({ kind }) => kind === 'guest')
  const nodes = new Map(rendering.guestOrder?.map(({ name, node }) => [name, node]))
  const guestsByNode = Map.groupBy(guests, ({ host, way }) => nodes.get(host) ?? way.via[0] ?? '')
  const hosts = unique([...losses.keys(), ...guestsByNode.keys()])
  return hosts
    .filter((host) => host !== '' && !lost.includes(host))
    .map((host) => {
      const failed = [host, ...(guestsByNode.get(host) ?? []).map((guest) => guest.host)]
      const ids = failed.flatMap((each) => [...(losses.get(each) ?? [])])
      return { certainlyDown: interruption(ids), possiblyDown: interruption(ids, 'degraded') }
    })
}

/**
 * Null unless the group is a pool of independent members that the rollout does not redefine. Members that vote, probe each
 * other or must agree would blame a step for what another one did.
 */
function describePlainPool(model: PlannerModel, id: Id, listFailures: () => readonly HostFailure[]): PlainPool | null {
  const { before, after, lostIds } = model
  const [old, next] = [before.groups.get(id), after.groups.get(id)]
  if (old === undefined || next === undefined || !isPlainPool(old) || !isPlainPool(next)) return null
  const shape = ({ minimum, members }: Group) => canonicalJson([minimum, members.map((member) => member.id)])
  const ids = old.members.map((member) => member.id)
  const isDeployed = ids.every((member) => before.deployed.has(member) && after.deployed.has(member))
  if (shape(old) !== shape(next) || !isDeployed) return null
  const members = new Set(ids.filter((member) => !lostIds.has(member)))
  const inPool = (down: ReadonlySet<Id>) => new Set([...down].filter((member) => members.has(member)))
  const wideFailures = (old.minimum === 0 ? [] : listFailures())
    .map((failure) => ({ certainlyDown: inPool(failure.certainlyDown), possiblyDown: inPool(failure.possiblyDown) }))
    .filter(({ possiblyDown }) => possiblyDown.size > 1)
  return { minimum: old.minimum, members, wideFailures }
}

function isPlainPool({ kind, agree, external, members }: Group): boolean {
  const hosts = new Set(members.map(({ host }) => host))
  const probesPeers = members.some(({ up }) => up.some(({ peers = [] }) => peers.some((peer) => hosts.has(peer))))
  return kind === 'pool' && agree.length === 0 && external === undefined && !probesPeers
}

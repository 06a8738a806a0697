/** The single dependency model, which works out what else is down while some members or networks are interrupted. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/**
 * Selects what counts as down. "lost" counts only what is certainly down. "degraded" also counts whatever has lost one
 * of several paths to a dependency.
 */
export type OutageMode = 'lost' | 'degraded'

/** Returns everything that is down if `start` is down, including `start`. */
export type OutageModel = (start: Iterable<Id>, mode?: OutageMode) => ReadonlySet<Id>

/**
 * Propagates outages by these rules:
 * - A member is down if one of its dependencies has no alternative left. Everything that it provides is then down too.
 * - An id that no member provides is up, unless it is in `start`.
 * - If a member has several definitions, all of them apply.
 * - Members that depend on each other stay up until something else takes one down (least fixed point).
 * - Conditional dependencies (`needsWhile`) are evaluated last, once it is known which members are up.
 */
export function createOutagePropagationModel(members: readonly GroupMember[]): OutageModel {
  const definitions = Map.groupBy(members, (member) => member.id)
  const uses = members.flatMap((member) => unique(member.needs.flat()).map((id) => ({ id, member })))
  const dependents = Map.groupBy(uses, (use) => use.id)
  const conditional = members.filter(({ needsWhile }) => needsWhile !== undefined)
  return (start, mode = 'lost') => {
    const down = new Set<Id>()
    propagate([...start], down, mode)
    const cut = conditional.filter((member) => !down.has(member.id) && lacksConditionalDependency(member, down, mode))
    const cutIds = cut.map(({ id }) => id)
    propagate(cutIds, down, mode)
    return down
  }

  function propagate(queue: Id[], down: Set<Id>, mode: OutageMode): void {
    for (let id = queue.pop(); id !== undefined; id = queue.pop()) {
      if (down.has(id)) continue
      down.add(id)
      for (const member of definitions.get(id) ?? []) queue.push(...member.provides)
      for (const { member } of dependents.get(id) ?? [])
        if (hasLostMemberDependency(member, down, mode)) queue.push(member.id)
    }
  }
}

/**
 * In "lost" mode, whether the member has no path left to a running peer. In "degraded" mode, whether it has lost any
 * path to a peer.
 */
function lacksConditionalDependency(
  { needsWhile = {} }: GroupMember,
  down: ReadonlySet<Id>,
  mode: OutageMode,
): boolean {
  return Object.entries(needsWhile).some(([other, alternatives]) => {
    if (mode === 'degraded') return alternatives.some((id) => down.has(id))
    return !down.has(other) && alternatives.every((id) => down.has(id))
  })
}

/**
 * Wraps a model for the case that `lostIds` are permanently down. They contribute to what else goes down, but are not
 * reported as interrupted.
 */
export function excludeAlreadyDownFromOutages(interruption: OutageModel, lostIds: ReadonlySet<Id>): OutageModel {
  if (lostIds.size === 0) return interruption
  return (start, mode = 'lost') => {
    const down = interruption(mode === 'lost' ? [...lostIds, ...start] : start, mode)
    return new Set([...down].filter((id) => !lostIds.has(id)))
  }
}

/**
 * Whether one of the member's dependencies has lost all its alternatives (lost) or at least one (degraded). The
 * degraded mode includes conditional dependencies.
 */
export function hasLostMemberDependency(member: GroupMember, down: ReadonlySet<Id>, mode: OutageMode): boolean {
  if (mode === 'degraded' && lacksConditionalDependency(member, down, mode)) return true
  return member.needs.some((alternatives) => {
    if (mode === 'degraded') return alternatives.some((id) => down.has(id))
    return alternatives.length > 0 && alternatives.every((id) => down.has(id))
  })
}

/**
 * For each host, the ids that go down directly when the host fails: its group members, everything that they provide,
 * and anything else on the host that a member needs.
 */
export function indexIdsLostWithEachHost(members: readonly GroupMember[]): ReadonlyMap<string, ReadonlySet<Id>> {
  const losses = new Map<string, Set<Id>>()
  const add = (host: string, id: Id) => losses.set(host, (losses.get(host) ?? new Set()).add(id))
  for (const member of members) {
    for (const id of [member.id, ...member.provides]) add(member.host, id)
    for (const id of member.needs.flat()) add(extractHostFromMemberId(id), id)
  }
  return losses
}

/** Returns "pve1" for "net:cluster@pve1", and an empty string if the id names no host. */
export function extractHostFromMemberId(id: Id): string {
  const at = id.lastIndexOf('@')
  return at === -1 ? '' : id.slice(at + 1)
}

/** The single dependency model, which works out what else is down while some members or networks are interrupted. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import { groupByKey } from '../group-by-key.ts'

/** lost: only what is certainly down. doubtful: also what has lost one of several paths to a dependency. */
export type InterruptionMode = 'lost' | 'doubtful'

/** Returns everything that is down if `start` is down, including `start`. */
export type InterruptionModel = (start: Iterable<Id>, mode?: InterruptionMode) => ReadonlySet<Id>

/**
 * A member is down if one of its dependencies has no alternative left, and everything that it provides is then down
 * too. An id that no member provides is always up, unless it is in `start`. If a member has several definitions, all of
 * them apply.
 * The result is the least fixed point, so members that depend on each other stay up until something else takes one
 * down. Conditional dependencies (`needsWhile`) are evaluated last, once it is known which members are up.
 */
export function createInterruptionModel(members: readonly GroupMember[]): InterruptionModel {
  const definitions = groupByKey(members, (member) => member.id)
  const uses = members.flatMap((member) => [...new Set(member.needs.flat())].map((id) => ({ id, member })))
  const dependents = groupByKey(uses, (use) => use.id)
  const conditional = members.filter(({ needsWhile }) => needsWhile !== undefined)
  return (start, mode = 'lost') => {
    const down = new Set<Id>()
    propagate([...start], down, mode)
    const cut = conditional.filter((member) => !down.has(member.id) && lacksConditionalDependency(member, down, mode))
    propagate(
      cut.map(({ id }) => id),
      down,
      mode,
    )
    return down
  }

  function propagate(queue: Id[], down: Set<Id>, mode: InterruptionMode): void {
    for (let id = queue.pop(); id !== undefined; id = queue.pop()) {
      if (down.has(id)) continue
      down.add(id)
      for (const member of definitions.get(id) ?? []) queue.push(...member.provides)
      for (const { member } of dependents.get(id) ?? []) if (lacksDependency(member, down, mode)) queue.push(member.id)
    }
  }
}

/** Whether this member has no path left to a peer that is up (lost), or has lost any path to a peer (doubtful). */
function lacksConditionalDependency(
  { needsWhile = {} }: GroupMember,
  down: ReadonlySet<Id>,
  mode: InterruptionMode,
): boolean {
  return Object.entries(needsWhile).some(([other, alternatives]) => {
    if (mode === 'doubtful') return alternatives.some((id) => down.has(id))
    return !down.has(other) && alternatives.every((id) => down.has(id))
  })
}

/**
 * Wraps a model for the case that `lostIds` are permanently down. They contribute to what else goes down, but are not
 * reported as interrupted.
 */
export function excludeLostIds(interruption: InterruptionModel, lostIds: ReadonlySet<Id>): InterruptionModel {
  if (lostIds.size === 0) return interruption
  return (start, mode = 'lost') => {
    const down = interruption(mode === 'lost' ? [...lostIds, ...start] : start, mode)
    return new Set([...down].filter((id) => !lostIds.has(id)))
  }
}

/**
 * Whether one of the member's dependencies has lost all its alternatives (lost) or at least one (doubtful). The
 * doubtful mode includes conditional dependencies.
 */
export function lacksDependency(member: GroupMember, down: ReadonlySet<Id>, mode: InterruptionMode): boolean {
  if (mode === 'doubtful' && lacksConditionalDependency(member, down, mode)) return true
  return member.needs.some((alternatives) => {
    if (mode === 'doubtful') return alternatives.some((id) => down.has(id))
    return alternatives.length > 0 && alternatives.every((id) => down.has(id))
  })
}

/**
 * For each host, the ids that go down directly when it fails: its members, what they provide, and the ids on that host
 * that any member needs.
 */
export function indexIdsByHost(members: readonly GroupMember[]): ReadonlyMap<string, ReadonlySet<Id>> {
  const losses = new Map<string, Set<Id>>()
  const add = (host: string, id: Id) => losses.set(host, (losses.get(host) ?? new Set()).add(id))
  for (const member of members) {
    for (const id of [member.id, ...member.provides]) add(member.host, id)
    for (const id of member.needs.flat()) add(extractHostFromId(id), id)
  }
  return losses
}

/** Returns "pve1" for "net:cluster@pve1", and an empty string if the id names no host. */
export function extractHostFromId(id: Id): string {
  const at = id.lastIndexOf('@')
  return at === -1 ? '' : id.slice(at + 1)
}

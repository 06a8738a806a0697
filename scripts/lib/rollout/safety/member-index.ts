/**
 * Indexes members by the ids that they involve, so that planning a step does not scan the members of every other cell.
 */
import type { Group, Id, GroupMember } from '../../../../renderers/renderer.ts'

/** A member as defined in one group, before or after the rollout. */
export interface GroupMembership {
  readonly group: Group
  readonly member: GroupMember
}

export interface MemberIndex {
  /** The members that are, provide or need one of the ids, including conditional needs. */
  members(ids: Iterable<Id>): ReadonlySet<GroupMember>
  /** The same members with their groups, on both sides. */
  memberships(ids: Iterable<Id>): ReadonlySet<GroupMembership>
}

/** `members` has every member definition, and `groups` the groups of both sides. */
export function buildMemberIndex(members: readonly GroupMember[], groups: readonly Group[]): MemberIndex {
  const memberships = groups.flatMap((group) => group.members.map((member): GroupMembership => ({ group, member })))
  return {
    members: createLookup(members, (member) => member),
    memberships: createLookup(memberships, ({ member }) => member),
  }
}

function createLookup<T>(
  items: readonly T[],
  getMember: (item: T) => GroupMember,
): (ids: Iterable<Id>) => ReadonlySet<T> {
  const index = new Map<Id, Set<T>>()
  for (const item of items) {
    const { id, provides, needs, needsWhile = {} } = getMember(item)
    for (const relatedId of [id, ...provides, ...needs.flat(), ...Object.values(needsWhile).flat()]) {
      const existing = index.get(relatedId)
      if (existing === undefined) index.set(relatedId, new Set([item]))
      else existing.add(item)
    }
  }
  return (ids) => new Set([...ids].flatMap((id) => [...(index.get(id) ?? [])]))
}

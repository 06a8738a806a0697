/**
 * Indexes group members by the ids that they provide or need, so that planning a step does not scan unrelated members.
 */
import type { Group, Id, GroupMember } from '../../../../renderers/renderer.ts'

/** A member as defined in one group, before or after the rollout. */
export interface AvailabilityGroupMembership {
  readonly group: Group
  readonly member: GroupMember
}

export interface GroupMemberLookupIndex {
  /** The members that are, provide or need one of the ids, including conditional needs. */
  members(ids: Iterable<Id>): ReadonlySet<GroupMember>
  /** Like `members`, but pairs each member with its groups before and after the rollout. */
  memberships(ids: Iterable<Id>): ReadonlySet<AvailabilityGroupMembership>
}

/** `members` has every member definition, and `groups` has the groups before and after the rollout. */
export function indexGroupMembersById(
  members: readonly GroupMember[],
  groups: readonly Group[],
): GroupMemberLookupIndex {
  const memberships = groups.flatMap((group) =>
    group.members.map((member): AvailabilityGroupMembership => ({ group, member })),
  )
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

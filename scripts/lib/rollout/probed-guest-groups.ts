/**
 * Handles the groups that no file defines: external groups, and those whose members are probed from their nodes. The
 * definition in the new lab applies from the first step, to the hosts that already exist.
 */
import type { Group, Id } from '../../../renderers/renderer.ts'

export function isProbedGuestGroup({ members }: Group): boolean {
  return members[0]?.endpoint !== undefined
}

/** `newGuests` are the guests that the rollout creates. */
export function omitNewGuestsFromGroup(group: Group, newGuests: readonly string[]): Group {
  return { ...group, members: group.members.filter(({ host }) => !newGuests.includes(host)) }
}

/** Whether the group is defined by the lab alone, and not by files on its hosts. */
export function isGroupWithoutFiles(group: Group): boolean {
  return group.external !== undefined || isProbedGuestGroup(group)
}

/** Returns the groups that exist before the first step. */
export function applyGroupsWithoutFiles(
  before: ReadonlyMap<Id, Group>,
  after: ReadonlyMap<Id, Group>,
  newGuests: readonly string[],
): ReadonlyMap<Id, Group> {
  const current = [...after.values()]
    .filter(isGroupWithoutFiles)
    .map((group) => omitNewGuestsFromGroup(group, newGuests))
  const others = [...before.values()].filter((group) => !isGroupWithoutFiles(group))
  if (current.length === 0 && others.length === before.size) return before
  const all = [...others, ...current.filter(({ members }) => members.length > 0)].toSorted((a, b) =>
    a.id < b.id ? -1 : 1,
  )
  return new Map(all.map((group) => [group.id, group]))
}

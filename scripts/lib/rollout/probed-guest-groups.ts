/**
 * Handles the groups whose members are probed from their nodes. No file defines such a group, so its definition in the
 * new lab applies from the first step, to the guests that already exist.
 */
import type { Group, Id } from '../../../renderers/renderer.ts'

export function isProbedGuestGroup({ members }: Group): boolean {
  return members[0]?.endpoint !== undefined
}

/** `newGuests` are the guests that the rollout creates. */
export function omitNewGuestsFromGroup(group: Group, newGuests: readonly string[]): Group {
  return { ...group, members: group.members.filter(({ host }) => !newGuests.includes(host)) }
}

/** Returns the groups that exist before the first step. */
export function applyProbedGuestGroups(
  before: ReadonlyMap<Id, Group>,
  after: ReadonlyMap<Id, Group>,
  newGuests: readonly string[],
): ReadonlyMap<Id, Group> {
  const current = [...after.values()]
    .filter(isProbedGuestGroup)
    .map((group) => omitNewGuestsFromGroup(group, newGuests))
  const others = [...before.values()].filter((group) => !isProbedGuestGroup(group))
  if (current.length === 0 && others.length === before.size) return before
  const all = [...others, ...current.filter(isProbedGuestGroup)].toSorted((a, b) => (a.id < b.id ? -1 : 1))
  return new Map(all.map((group) => [group.id, group]))
}

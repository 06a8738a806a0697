/** Collects the availability groups that the bundles declare, including the groups that no file defines. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { compareStrings } from '../../../renderers/shared/collections.ts'
import type { LabRendering } from '../bundle/rendering.ts'

export type GroupsById = ReadonlyMap<Id, Group>

/**
 * Returns the groups by id. After an interrupted rollout, hosts may declare different versions of a group. Each host is
 * then authoritative for its own members, and the largest minimum applies.
 */
export function collectAvailabilityGroups(rendering: LabRendering): GroupsById {
  const groups = new Map<Id, Group>()
  for (const host of Object.keys(rendering.hosts).toSorted()) {
    for (const group of rendering.hosts[host]?.groups ?? []) {
      const known = groups.get(group.id)
      // Skip the merge if this is the same object, as it is for all bundles of one rendering. Merging is slow for a
      // group with thousands of hosts that each list all members.
      if (known === group) continue
      groups.set(group.id, known === undefined ? group : mergeGroupVersions(known, group, host))
    }
  }
  return new Map([...groups].toSorted(([a], [b]) => compareStrings(a, b)))
}

function mergeGroupVersions(known: Group, reported: Group, host: string): Group {
  const hostMembers = new Map(
    reported.members.filter((member) => member.host === host).map((member) => [member.id, member]),
  )
  const members = known.members.map((member) => hostMembers.get(member.id) ?? member)
  const ids = new Set(known.members.map((member) => member.id))
  const added = reported.members.filter((member) => !ids.has(member.id))
  return { ...known, minimum: Math.max(known.minimum, reported.minimum), members: [...members, ...added] }
}

/**
 * Returns the groups that exist before the first step. A group without files has its new definition from then on, for
 * the hosts that already exist, but a higher minimum applies only after the run.
 */
export function applyGroupsWithoutFiles(
  before: GroupsById,
  after: GroupsById,
  newGuests: readonly string[],
): GroupsById {
  const current = [...after.values()]
    .filter(isGroupWithoutFiles)
    .map((group) => omitNewGuestsFromGroup(group, newGuests))
    .map((group) => ({ ...group, minimum: Math.min(group.minimum, findOldMinimum(group, before)) }))
  const others = [...before.values()].filter((group) => !isGroupWithoutFiles(group))
  if (current.length === 0 && others.length === before.size) return before
  const all = [...others, ...current.filter(({ members }) => members.length > 0)]
  return new Map(all.toSorted((a, b) => (a.id < b.id ? -1 : 1)).map((group) => [group.id, group]))
}

function findOldMinimum(group: Group, before: GroupsById): number {
  return (isServicePool(group) ? before.get(group.id)?.minimum : undefined) ?? group.minimum
}

/** False for a group that votes, for a network and for Ceph. */
export function isServicePool({ kind, external, members }: Group): boolean {
  if (kind === 'quorum' || external !== undefined) return false
  return members.every(({ provides }) => provides.every((id) => id.startsWith('unit:')))
}

/**
 * The minimum of `group` in a run that changes it into `other`, or back. For a service it is the lower one, so that
 * whatever deploys can also be reverted. A minimum that falls with the number of members waits for the first to leave.
 */
export function chooseMinimumDuringChange(group: Group, other: Group | undefined): number {
  const { minimum, members } = group
  if (other === undefined || other.minimum >= minimum || !isServicePool(group)) return minimum

  const keepsAllMembers = members.every(({ id }) => other.members.some((member) => member.id === id))
  return keepsAllMembers ? other.minimum : minimum
}

/** Gives the groups the minimums that apply while a run changes them into `others`, or back. */
export function applyMinimumsDuringChange<G extends Group>(
  groups: readonly G[],
  others: readonly Group[],
): readonly G[] {
  const byId = new Map(others.map((group) => [group.id, group]))
  return groups.map((group) => ({ ...group, minimum: chooseMinimumDuringChange(group, byId.get(group.id)) }))
}

/** Whether the group is defined by the lab alone, and not by files on its hosts. */
export function isGroupWithoutFiles(group: Group): boolean {
  return group.external !== undefined || isProbedGuestGroup(group)
}

/** Whether the members are probed from their nodes. */
export function isProbedGuestGroup({ members }: Group): boolean {
  return members[0]?.endpoint !== undefined
}

/** `newGuests` are the guests that the rollout creates. */
export function omitNewGuestsFromGroup(group: Group, newGuests: readonly string[]): Group {
  return { ...group, members: group.members.filter(({ host }) => !newGuests.includes(host)) }
}

/** The pools that count on the host for their minimum. */
export function listPoolsOfHost(groups: readonly Group[], name: string): readonly Id[] {
  const pools = groups.filter(({ kind, minimum }) => kind === 'pool' && minimum > 0)
  return pools.filter(({ members }) => members.some(({ host }) => host === name)).map(({ id }) => id)
}

/** Names a group whose servers are installed outside quorate, such as Ceph's. */
export interface ExternalGroupLabel {
  readonly service: string
  readonly title: string
  /** The number of members when all are up. */
  readonly total: number
}

/** Returns the property to add to a count of this group. Empty for other groups. */
export function labelExternalGroup(group: Group | undefined): { readonly external?: ExternalGroupLabel } {
  return group?.external === undefined ? {} : { external: { ...group.external, total: group.members.length } }
}

/** `accepted` are the values of --accept-outage. */
export function isGroupOutageAccepted(accepted: readonly Id[], group: Id, external: Group['external']): boolean {
  return accepted.includes(group) || (external !== undefined && accepted.includes(external.service))
}

/** Whether one member is the group's master. Otherwise all members are interchangeable. */
export function hasSingleMaster({ agree }: Group): boolean {
  return agree.some(({ across }) => across === 'one')
}

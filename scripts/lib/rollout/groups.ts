/** Merges the availability groups that the hosts' rendered bundles declare. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit } from '../../../renderers/shared/collections.ts'
import type { LabRendering } from '../bundle/rendering.ts'

/**
 * Returns the groups by id. After an interrupted rollout, hosts may declare different versions of a group. Each host is
 * then authoritative for its own members, and the largest minimum applies.
 */
export function collectAvailabilityGroups(rendering: LabRendering): ReadonlyMap<Id, Group> {
  const groups = new Map<Id, Group>()
  const hosts = Object.keys(rendering.hosts).toSorted(compareStringsByCodeUnit)
  for (const host of hosts) {
    for (const group of rendering.hosts[host]?.groups ?? []) {
      const known = groups.get(group.id)
      // Skip the merge if this is the same object, as it is for all bundles of one rendering. Merging is slow for a
      // group with thousands of hosts that each list all members.
      if (known === group) continue
      groups.set(group.id, known === undefined ? group : mergeGroupVersions(known, group, host))
    }
  }
  return new Map([...groups].toSorted(([a], [b]) => compareStringsByCodeUnit(a, b)))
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

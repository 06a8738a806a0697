/** Merges the groups that the bundles of a rendering declare. */
import type { Group, Id } from '../../../renderers/renderer.ts'
import { compareCodeUnits } from '../bundle/canonical.ts'
import type { Rendering } from '../bundle/rendering.ts'

/**
 * Returns the groups by id. After an interrupted rollout, hosts may declare different versions of a group. Each host is
 * then authoritative for its own members, and the largest minimum applies.
 */
export function collectGroups(rendering: Rendering): ReadonlyMap<Id, Group> {
  const groups = new Map<Id, Group>()
  const hosts = Object.keys(rendering.hosts).toSorted(compareCodeUnits)
  for (const host of hosts) {
    for (const group of rendering.hosts[host]?.groups ?? []) {
      const known = groups.get(group.id)
      // Fast path: the bundles of one rendering share the same object, and a group may have thousands of hosts that
      // each list all members.
      if (known === group) continue
      groups.set(group.id, known === undefined ? group : mergeGroupVersions(known, group, host))
    }
  }
  return new Map([...groups].toSorted(([a], [b]) => compareCodeUnits(a, b)))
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

/** Removes the members that are known to be absent from a group's health check. */
import type { Id } from '../../../../renderers/renderer.ts'
import type { GroupHealthCheckSpec } from '../../hosts/groups/group-health.ts'
import type { RemovedGroupMember } from './removed-members.ts'

export interface AbsentGroupMembers {
  readonly missing: readonly Id[]
  readonly removedMembers: readonly RemovedGroupMember[]
  /** The hosts that are considered down. */
  readonly lost: ReadonlySet<string>
}

/**
 * Omits missing and removed members, and the other members' probes that depend on them. Members on lost hosts stay in
 * the check and count as down.
 */
export function omitAbsentGroupMembers(
  spec: GroupHealthCheckSpec,
  { missing, removedMembers, lost }: AbsentGroupMembers,
): GroupHealthCheckSpec {
  const removed = removedMembers.filter(({ group }) => group === spec.group.id)
  const all = [...spec.group.members, ...spec.members, ...removed]
  const ids = new Set([...missing, ...removed.map(({ id }) => id)])
  // A lost host that is being removed may no longer be a member but still appear in the other members' old probes.
  const absentHosts = new Set([...all.filter(({ id }) => ids.has(id)).map(({ host }) => host), ...lost])
  if (absentHosts.size === 0) return spec
  const members = spec.members
    .filter(({ id, host }) => lost.has(host) || !ids.has(id))
    .map((member) => ({
      ...member,
      up: member.up.filter(({ peers = [] }) => !peers.some((peer) => absentHosts.has(peer))),
    }))
  return { ...spec, members }
}

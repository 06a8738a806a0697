/**
 * The planner assumes that each guest is on its node in the lab. These functions account for probed guests that HA or
 * an administrator has moved. Pure.
 */
import { networkAttachmentId, type Group, type Id, type GroupMember } from '../../../../renderers/renderer.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'

function isCutOffOnNode({ endpoint }: GroupMember, node: string, interrupts: readonly Id[]): boolean {
  return endpoint !== undefined && interrupts.includes(networkAttachmentId(endpoint.uplink ?? endpoint.network, node))
}

/** Returns the groups that lose a member if that member is on a node whose network the step interrupts. */
export function findGroupsAtRiskOnAnyNode(target: LabRendering, interrupts: readonly Id[]): readonly Group[] {
  if (!interrupts.some((id) => id.startsWith('net:'))) return []
  return listRenderedGroups(target).filter(({ members }) =>
    members.some((member) => member.endpoint?.nodes.some((node) => isCutOffOnNode(member, node, interrupts))),
  )
}

/** `node` is where the member is now, and `restarts` are the guests that the step restarts. */
export function isProbedMemberInterrupted(
  member: GroupMember,
  node: string,
  { interrupts, restarts = [] }: { readonly interrupts: readonly Id[]; readonly restarts?: readonly string[] },
): boolean {
  return restarts.includes(member.host) || isCutOffOnNode(member, node, interrupts)
}

export function probedMembersOnGuests(target: LabRendering, guests: readonly string[]): readonly Id[] {
  if (guests.length === 0) return []
  const members = listRenderedGroups(target).flatMap((group) => group.members)
  return members.flatMap(({ id, host, endpoint }) => (endpoint !== undefined && guests.includes(host) ? [id] : []))
}

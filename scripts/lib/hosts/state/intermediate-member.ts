/** The state of a group member whose own step is confirmed while its host still has other steps to run. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'

/**
 * Whether a service part belongs to a group member. For example, the parts "corosync" and "corosync.unit" belong to
 * corosync@pve1, and the part "keepalived" belongs to each of its routers, such as keepalived.web@pve1.
 */
export function isServicePartOfGroupMember(part: string, member: Id): boolean {
  const name = member.slice(0, member.indexOf('@'))
  return part === name || part.startsWith(`${name}.`) || name.startsWith(`${part}.`)
}

/**
 * Keeps only the probes that exist both before and after the change, because removed ones no longer pass and new ones
 * may depend on later steps. A departing member keeps all its probes until it has left.
 */
export function buildMidRolloutGroupMember(before: GroupMember, after: GroupMember | undefined): GroupMember {
  if (after === undefined) return before
  const remainingProbes = new Set(after.up.map((probe) => canonicalJson(probe)))
  return { ...before, up: before.up.filter((probe) => remainingProbes.has(canonicalJson(probe))) }
}

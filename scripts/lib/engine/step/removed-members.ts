/** Tracks the members that a rollout removes from their group. */
import type { Id, GroupMember } from '../../../../renderers/renderer.ts'
import type { GroupHealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { isServicePartOfGroupMember } from '../../hosts/state/mid-rollout.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import type { RolloutState } from './rollout-state.ts'

export interface RemovedGroupMember extends Pick<GroupMember, 'id' | 'host'> {
  readonly group: Id
}

/**
 * Finds the group members that have left the lab and can no longer be probed, directly or through their peers. That is
 * the case once a confirmed step has removed a member from its host or disconnected it from another host, even if the
 * peers' files still list the member.
 */
export function findRemovedGroupMembers({
  rollout,
  assumed,
  target,
  confirmedParts,
}: RolloutState): readonly RemovedGroupMember[] {
  const remaining = new Set(listMembers(target.hosts).map(memberKey))
  const steps = rollout.waves
    .flat()
    .filter(({ part, writes }) => writes.every(({ host }) => confirmedParts.get(host)?.has(part) === true))
  const isShutDown = ({ id, host }: RemovedGroupMember) =>
    steps.some(({ interrupts, part, writes }) => {
      const hostWrites = writes.filter((write) => write.host === host)
      // If one of several routers is removed, the service part that runs them remains on the host.
      return (
        interrupts.includes(id) &&
        (isServicePartOfGroupMember(part, id) || hostWrites.every(() => !hasPart(host, part)))
      )
    })
  return listMembers(assumed).filter((member) => !remaining.has(memberKey(member)) && isShutDown(member))

  function hasPart(host: string, part: string): boolean {
    return target.hosts[host]?.parts.some(({ id }) => id === part) ?? false
  }
}

/**
 * Whether a group that is being removed from the lab has already ceased to work, because it has no members left or its
 * quorum has no majority.
 */
export function isAvailabilityGroupDissolved(
  { group: { id, kind, minimum }, members }: GroupHealthCheckSpec,
  { target }: Pick<RolloutState, 'target'>,
  removed: readonly RemovedGroupMember[],
): boolean {
  const isInTarget = Object.values(target.hosts).some(({ groups }) => groups.some((group) => group.id === id))
  if (isInTarget) return false
  const remaining = members.filter((member) => !removed.some((entry) => entry.group === id && entry.id === member.id))
  return remaining.length === 0 || (kind === 'quorum' && sumBy(remaining, ({ votes }) => votes) < minimum)
}

function listMembers(bundles: RolloutState['assumed']): readonly RemovedGroupMember[] {
  const groups = Object.values(bundles).flatMap((bundle) => bundle.groups)
  return groups.flatMap(({ id: group, members }) => members.map(({ id, host }) => ({ group, id, host })))
}

function memberKey({ group, id }: RemovedGroupMember): string {
  return `${group} ${id}`
}

/** Decides which members of a group are probed, and how, at the current point of a rollout. */
import type { Id, Group, GroupMember } from '../../../../renderers/renderer.ts'
import { buildGroupHealthCheckSpec } from '../../hosts/groups/rollout-checks.ts'
import type { HealthCheckSpec } from '../../hosts/groups/group-health.ts'
import { isServicePartOfGroupMember } from '../../hosts/state/mid-rollout.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { findBundlePart } from '../../hosts/state/bundle-lookup.ts'
import { hasGuestSshAddressBeenRemoved } from '../../bundle/ssh-route.ts'
import { guestsLosingAddress } from '../../rollout/rollout.ts'
import { needsAllMembers } from '../../rollout/safety/down-members.ts'
import { addNewProbes, excuseMembers } from '../../hosts/groups/find-down-members.ts'
import { currentRolloutPosition, isStepConfirmed, listUnrepairedMembers, type RolloutState } from './rollout-state.ts'

/** Builds the health checks of the groups, without removed members and without the `missing` ones. */
export function buildGroupSpecs(
  state: RolloutState,
  ids: readonly Id[],
  missing: (group: Group) => readonly Id[] = () => [],
): readonly HealthCheckSpec[] {
  const position = currentRolloutPosition(state)
  const removedMembers = findRemovedGroupMembers(state)
  const down = new Set(listUnrepairedMembers(state))
  return ids
    .flatMap((id) => buildGroupHealthCheckSpec(id, position) ?? [])
    .filter((spec) => !isAvailabilityGroupDissolved(spec, state, removedMembers))
    .map((spec) => omitAbsentGroupMembers(spec, { missing: missing(spec.group), removedMembers, lost: state.lost }))
    .filter((spec) => spec.members.length > 0 || !isAvailabilityGroupDissolved(spec, state, removedMembers))
    .map((spec): HealthCheckSpec => (isInTarget(state, spec.group.id) ? spec : { ...spec, mayBeVacant: true }))
    .map((spec) => omitProbesOfReaddressedGuests(spec, state))
    .map((spec) => (needsAllMembers(spec.group, state.target) ? spec : excuseMembers(addNewProbes(spec), down)))
}

export interface RemovedGroupMember extends Pick<GroupMember, 'id' | 'host'> {
  readonly group: Id
}

/**
 * Finds the group members that have left the lab and can no longer be probed, directly or through their peers. That is
 * the case once a confirmed step has removed a member from its host or disconnected it from another host, even if the
 * peers' files still list the member.
 */
function findRemovedGroupMembers(state: RolloutState): readonly RemovedGroupMember[] {
  const { rollout, assumed, target } = state
  const memberKey = ({ group, id }: RemovedGroupMember) => `${group} ${id}`
  const remaining = new Set(listMembers(target.hosts).map(memberKey))
  const steps = rollout.waves.flat().filter((step) => isStepConfirmed(state, step))
  const isShutDown = ({ id, host }: RemovedGroupMember) =>
    steps.some(({ interrupts, part, writes }) => {
      if (!interrupts.includes(id)) return false
      // If one of several routers is removed, the service part that runs them remains on the host.
      if (isServicePartOfGroupMember(part, id) || writes.every((write) => write.host !== host)) return true
      return findBundlePart(target.hosts[host], part) === undefined
    })
  return listMembers(assumed).filter((member) => !remaining.has(memberKey(member)) && isShutDown(member))
}

/**
 * Whether a group that is being removed from the lab has already ceased to work, because it has no members left or its
 * quorum has no majority.
 */
function isAvailabilityGroupDissolved(
  { group: { id, kind, minimum }, members }: HealthCheckSpec,
  state: RolloutState,
  removed: readonly RemovedGroupMember[],
): boolean {
  if (isInTarget(state, id)) return false
  const remaining = members.filter((member) => !removed.some((entry) => entry.group === id && entry.id === member.id))
  return remaining.length === 0 || (kind === 'quorum' && sumBy(remaining, ({ votes }) => votes) < minimum)
}

function isInTarget({ target }: RolloutState, id: Id): boolean {
  return Object.values(target.hosts).some(({ groups }) => groups.some((group) => group.id === id))
}

function listMembers(bundles: RolloutState['assumed']): readonly RemovedGroupMember[] {
  const groups = Object.values(bundles).flatMap((bundle) => bundle.groups)
  return groups.flatMap(({ id: group, members }) => members.map(({ id, host }) => ({ group, id, host })))
}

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
export function omitAbsentGroupMembers(spec: HealthCheckSpec, absent: AbsentGroupMembers): HealthCheckSpec {
  const { missing, removedMembers, lost } = absent
  const removed = removedMembers.filter(({ group }) => group === spec.group.id)
  const all = [...spec.group.members, ...spec.members, ...removed]
  const ids = new Set([...missing, ...removed.map(({ id }) => id)])
  // A lost host that is being removed may no longer be a member but still appear in the other members' old probes.
  const absentHosts = new Set([...all.filter(({ id }) => ids.has(id)).map(({ host }) => host), ...lost])
  if (absentHosts.size === 0) return spec
  const members = spec.members
    .filter(({ id, host }) => lost.has(host) || !ids.has(id))
    .map((member) => omitPeerProbes(member, (peer) => absentHosts.has(peer)))
  return { ...spec, members }
}

function omitPeerProbes(member: GroupMember, isAbsent: (peer: string) => boolean): GroupMember {
  return { ...member, up: member.up.filter(({ peers = [] }) => !peers.some(isAbsent)) }
}

/**
 * Omits the probes that depend on a guest whose address changes, until both that guest and the member have their new
 * files.
 */
function omitProbesOfReaddressedGuests(spec: HealthCheckSpec, state: RolloutState): HealthCheckSpec {
  const { before, target, previousRoutes = {}, rollout } = state
  const planned = rollout.waves.flat().flatMap(guestsLosingAddress)
  const hasMoved = (guest: string) =>
    planned.includes(guest) ||
    hasGuestSshAddressBeenRemoved(before[guest]?.way ?? previousRoutes[guest], target.hosts[guest]?.way)
  if (!spec.members.some(({ up }) => up.some(({ peers = [] }) => peers.some(hasMoved)))) return spec
  const position = currentRolloutPosition(state)
  const members = spec.members.map((member) => {
    const isReady = position.isUpdated(member.host) || position.hasChangeStarted(member)
    return omitPeerProbes(member, (peer) => hasMoved(peer) && !(isReady && position.isUpdated(peer)))
  })
  return { ...spec, members }
}

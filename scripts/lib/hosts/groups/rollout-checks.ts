/** Chooses the members and probes with which a group is checked while a rollout is under way. Pure. */
import type {
  Id,
  GroupMember,
  PerHost,
  AgreementCheck,
  Group,
  GuestEndpoint,
  Probe,
} from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { isGroupWithoutFiles, omitNewGuestsFromGroup } from '../../rollout/groups.ts'
import { buildMidRolloutGroupMember } from '../state/mid-rollout.ts'
import type { HealthCheckSpec } from './group-health.ts'

/** How far a rollout has progressed between the old and the new state of the lab. */
export interface RolloutProgressLookup {
  readonly before: PerHost<HostConfigBundle>
  readonly after: PerHost<HostConfigBundle>
  /** The guests that the rollout creates. */
  readonly newGuests?: readonly string[]
  /** Whether every change to this host is confirmed, so that the new lab (`after`) defines its group members. */
  isUpdated(host: string): boolean
  /** Whether at least one change to this host is confirmed. */
  isTouched(host: string): boolean
  /** Whether a change to the member itself is confirmed or about to be. */
  hasChangeStarted(member: Pick<GroupMember, 'id' | 'host'>): boolean
  /**
   * Whether all new members of the group are present, so that the group's definition in the new lab (`after`) applies.
   */
  isCompleted(group: Id): boolean
}

/**
 * Returns the group with the members to probe at this point of the rollout. Until all new members are present, only the
 * remaining old members are probed, because a new member cannot be up before its peers know it. After that, the members
 * of the new definition are probed.
 * A probe that only one host's manifest defines runs on that host alone, so that one host cannot make another run a
 * command.
 */
export function buildGroupHealthCheckSpec(id: Id, position: RolloutProgressLookup): HealthCheckSpec | null {
  const next = findGroup(position.after, id)
  const old = findGroup(position.before, id)
  const group = next ?? old
  if (group === null) return null
  if (isGroupWithoutFiles(group))
    return buildProbedGuestGroupSpec(omitNewGuestsFromGroup(group, position.newGuests ?? []), old)
  if (next !== null && position.isCompleted(id)) {
    const update = (member: GroupMember) =>
      updatePeerAddressProbes(member, findMember(position.before[member.host], id, member.id), member, position)
    return { group, members: next.members.map(update) }
  }
  const grows = next?.members.some((member) => !old?.members.some((each) => each.id === member.id)) ?? false
  const hosts = [...(next?.members ?? []), ...(old?.members ?? [])].map((member) => [member.id, member.host] as const)
  const members = [...new Map(hosts)].flatMap(([member, host]) => {
    const after = next?.members.find((each) => each.id === member)
    if (host === '') return after ?? old?.members.find((each) => each.id === member) ?? []
    const before = findMember(position.before[host], id, member)
    if (before === undefined) return []
    const current = currentMemberDefinition(before, after, grows, position)
    return current === null ? [] : updatePeerAddressProbes(current, before, after, position)
  })
  // Hosts that have not changed yet keep their old agreement checks. For example, they are checked for a router's old
  // address until the router has moved.
  const oldAgreementChecks: Record<string, readonly AgreementCheck[]> = {}
  for (const member of members) {
    if (member.host === '' || position.isUpdated(member.host) || position.hasChangeStarted(member)) continue
    const previous = position.before[member.host]?.groups.find((each) => each.id === id)
    if (previous !== undefined) oldAgreementChecks[member.host] = previous.agree
  }
  return { group, members, oldAgreementChecks }
}

function buildProbedGuestGroupSpec(group: Group, old: Group | null): HealthCheckSpec {
  const target = (endpoint?: GuestEndpoint) => `${endpoint?.address} ${endpoint?.port}`
  const oldEndpoints = new Map<Id, GuestEndpoint>()
  for (const { id, endpoint } of old?.members ?? []) {
    const next = group.members.find((member) => member.id === id)?.endpoint
    if (endpoint !== undefined && target(endpoint) !== target(next)) oldEndpoints.set(id, endpoint)
  }
  return { group, members: group.members, oldEndpoints }
}

/**
 * The member's definition for the current state of its host, or null if it has left. `grows` is true if more members
 * are still to join.
 */
function currentMemberDefinition(
  before: GroupMember,
  after: GroupMember | undefined,
  grows: boolean,
  position: RolloutProgressLookup,
): GroupMember | null {
  if (!position.isUpdated(before.host))
    return position.hasChangeStarted(before) ? buildMidRolloutGroupMember(before, after) : before
  if (after === undefined) return null
  if (!grows) return after
  // Until all have joined, only the probes that the old and new definitions share are run, with the old results.
  const commands = new Set(after.up.map(({ run }) => JSON.stringify(run)))
  return { ...after, up: before.up.filter(({ run }) => commands.has(JSON.stringify(run))) }
}

function findGroup(bundles: PerHost<HostConfigBundle>, id: Id): Group | null {
  return Object.values(bundles).flatMap((bundle) => bundle.groups.filter((group) => group.id === id))[0] ?? null
}

function findMember(bundle: HostConfigBundle | undefined, group: Id, member: Id): GroupMember | undefined {
  return bundle?.groups.find((each) => each.id === group)?.members.find((each) => each.id === member)
}

/**
 * Returns `member` with the probes that match its peers' current addresses, because hosts change one after another.
 * `before` and `after` are the member's old and new definitions. The member does not probe a peer that is partly
 * updated or was updated first, because that peer probes the member instead.
 */
function updatePeerAddressProbes(
  member: GroupMember,
  before: GroupMember | undefined,
  after: GroupMember | undefined,
  position: RolloutProgressLookup,
): GroupMember {
  const next = addressProbesByPeer(after)
  const moved = [...addressProbesByPeer(before)].filter(
    ([peer, { run }]) => next.get(peer)?.run.every((arg, index) => arg === run[index]) === false,
  )
  if (moved.length === 0) return member
  const probes = moved.flatMap(([peer, probe]) => {
    if (position.isUpdated(peer)) return position.isUpdated(member.host) ? (next.get(peer) ?? []) : []
    return position.isTouched(peer) ? [] : probe
  })
  const peers = new Set(moved.map(([peer]) => peer))
  return { ...member, up: [...member.up.filter((probe) => !peers.has(addressedPeer(probe) ?? '')), ...probes] }
}

function addressProbesByPeer(member: GroupMember | undefined): ReadonlyMap<string, Probe> {
  const probes = new Map<string, Probe>()
  for (const probe of member?.up ?? []) {
    const peer = addressedPeer(probe)
    if (peer !== null) probes.set(peer, probe)
  }
  return probes
}

/** The peer whose address the probe contains, or null if it contains none. */
function addressedPeer({ addressed, peers = [] }: Probe): string | null {
  return addressed === true ? (peers[0] ?? null) : null
}

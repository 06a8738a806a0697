/**
 * The planner's model of the lab before and after a rollout: the merged groups, and each member with the parts that
 * define it.
 */
import type { Group, Id, GroupMember } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { canonicalJson } from '../bundle/canonical.ts'
import type { PartManifest, LabRendering } from '../bundle/rendering.ts'
import { collectAvailabilityGroups, applyGroupsWithoutFiles, type GroupsById } from './groups.ts'
import {
  indexIdsLostWithEachHost,
  createOutagePropagationModel,
  excludeAlreadyDownFromOutages,
  extractHostFromMemberId,
  type OutageModel,
} from './safety/interruption.ts'
import {
  findIpsDroppedByRollout,
  findRemovedButReferencedIps,
  type RemovedButReferencedIps,
} from './address-references.ts'

export interface PlannerModel {
  readonly before: PlannerRevision
  readonly after: PlannerRevision
  /** The groups of `before`, followed by those of `after`. */
  readonly groups: readonly Group[]
  /**
   * The group members as defined before and after the change. During the rollout, the dependencies of both definitions
   * apply.
   */
  readonly members: readonly GroupMember[]
  /** Member ids by the host and part that define them. Read this map with `partMemberIds`. */
  readonly membersByPart: ReadonlyMap<string, ReadonlySet<Id>>
  readonly index: GroupMemberLookupIndex
  readonly interruption: OutageModel
  /** For each group, the addresses that no host has after the rollout. */
  readonly abandonedAddresses: ReadonlyMap<Id, readonly string[]>
  /** Removed groups whose addresses disappear although files of the lab still refer to them. */
  readonly danglingAddresses: ReadonlyMap<Id, RemovedButReferencedIps>
  /** Everything that is down because of the lost hosts. */
  readonly lostIds: ReadonlySet<Id>
  /**
   * The deployed members that fail their probes before the first step. A part without a group counts as the member
   * "PART@HOST". Only a deployment knows them.
   */
  readonly downMembers: ReadonlySet<Id>
}

export interface PlannerRevision {
  readonly rendering: LabRendering
  /** Keyed and sorted by id. */
  readonly groups: ReadonlyMap<Id, Group>
  /** The members whose host has the parts that define them. */
  readonly deployed: ReadonlySet<Id>
}

/** Finds members by id, so that planning a step does not scan unrelated members. */
interface GroupMemberLookupIndex {
  /** The members that are, provide or need one of the ids, including conditional needs. */
  members(ids: Iterable<Id>): ReadonlySet<GroupMember>
  /** Like `members`, but pairs each member with its groups before and after the rollout. */
  memberships(ids: Iterable<Id>): ReadonlySet<{ readonly group: Group; readonly member: GroupMember }>
}

/** `lost` lists hosts that are treated as failed, and `newGuests` the guests that the rollout creates. */
export function buildPlannerModel(
  before: LabRendering,
  after: LabRendering,
  lost: readonly string[] = [],
  newGuests: readonly string[] = [],
  downMembers: readonly Id[] = [],
): PlannerModel {
  const memberParts = indexMemberParts(before, after)
  const nextGroups = collectAvailabilityGroups(after)
  const oldGroups = applyGroupsWithoutFiles(collectAvailabilityGroups(before), nextGroups, newGuests)
  const groups = [...oldGroups.values(), ...nextGroups.values()]
  const members = uniqueMembers(groups)
  const memberships = groups.flatMap((group) => group.members.map((member) => ({ group, member })))
  const definedByParts = new Set(members.filter(memberParts.isDefinedByParts).map(({ id }) => id))
  const deployedIds = (side: GroupsById, isDeployed: (member: GroupMember) => boolean) => {
    const deployed = membersOfGroups(side).filter((member) => !definedByParts.has(member.id) || isDeployed(member))
    return new Set(deployed.map(({ id }) => id))
  }
  const wasDeployed = (member: GroupMember) =>
    memberParts.before(member).length > 0 && !isUnfinished(before, after, member, memberParts)
  const willBeDeployed = (member: GroupMember) => memberParts.after(member).length > 0
  const interruption = createOutagePropagationModel(members)
  const losses = indexIdsLostWithEachHost(members)
  const abandonedAddresses = findIpsDroppedByRollout(oldGroups, nextGroups)
  const lostIds = interruption(lost.flatMap((host) => [...(losses.get(host) ?? [])]))
  const deployedBefore = deployedIds(oldGroups, wasDeployed)
  return {
    before: { rendering: before, groups: oldGroups, deployed: deployedBefore },
    after: { rendering: after, groups: nextGroups, deployed: deployedIds(nextGroups, willBeDeployed) },
    groups,
    members,
    membersByPart: indexMembersByPart(members, memberParts),
    index: {
      members: createLookup(members, (member) => member),
      memberships: createLookup(memberships, ({ member }) => member),
    },
    interruption: excludeAlreadyDownFromOutages(interruption, lostIds),
    abandonedAddresses,
    danglingAddresses: findRemovedButReferencedIps(abandonedAddresses, nextGroups, after),
    lostIds,
    downMembers: new Set(downMembers.filter((id) => deployedBefore.has(id) || isPartOfRendering(before, id))),
  }
}

/** Removes duplicates, because most members have the same dependencies before and after the change. */
function uniqueMembers(groups: readonly Group[]): readonly GroupMember[] {
  const byDefinition = new Map<string, GroupMember>()
  for (const member of groups.flatMap(({ members }) => members))
    byDefinition.set(JSON.stringify([member.id, member.host, member.needs, member.needsWhile, member.provides]), member)
  return [...byDefinition.values()]
}

function createLookup<T>(items: readonly T[], getMember: (item: T) => GroupMember): (ids: Iterable<Id>) => Set<T> {
  const index = new Map<Id, Set<T>>()
  for (const item of items) {
    const { id, provides, needs, needsWhile = {} } = getMember(item)
    for (const relatedId of [id, ...provides, ...needs.flat(), ...Object.values(needsWhile).flat()])
      index.set(relatedId, (index.get(relatedId) ?? new Set<T>()).add(item))
  }
  return (ids) => new Set([...ids].flatMap((id) => [...(index.get(id) ?? [])]))
}

interface MemberParts {
  /** Whether any host has parts that define the member. False for a guest's attachment to its node, for example. */
  isDefinedByParts(member: GroupMember): boolean
  before(member: GroupMember): readonly PartManifest[]
  after(member: GroupMember): readonly PartManifest[]
}

function indexMemberParts(before: LabRendering, after: LabRendering): MemberParts {
  const bundles = [before, after].flatMap((rendering) => Object.values(rendering.hosts))
  const names = new Set(bundles.flatMap((bundle) => bundle.parts.map((part) => part.id)))
  const services = new Set(bundles.flatMap((bundle) => bundle.parts.map((part) => part.service)))
  return {
    isDefinedByParts: ({ id }) => names.has(memberName(id)) || services.has(memberName(id).split('.')[0] ?? ''),
    before: (member) => definingParts(before, member, names),
    after: (member) => definingParts(after, member, names),
  }
}

/** Maps each host and part to the group members that the part defines before or after the change. */
function indexMembersByPart(members: readonly GroupMember[], memberParts: MemberParts): Map<string, Set<Id>> {
  const byPart = new Map<string, Set<Id>>()
  for (const member of members) {
    for (const part of [...memberParts.before(member), ...memberParts.after(member)]) {
      const key = partKey(member.host, part.id)
      byPart.set(key, (byPart.get(key) ?? new Set()).add(member.id))
    }
  }
  return byPart
}

function partKey(host: string, part: string): string {
  return `${host} ${part}`
}

/**
 * Whether an earlier rollout did not finish. Equal settings always render the same parts, so a part that is missing
 * although its settings are unchanged was never deployed.
 */
function isUnfinished(
  before: LabRendering,
  after: LabRendering,
  member: GroupMember,
  memberParts: MemberParts,
): boolean {
  const old = memberParts.before(member)
  const service = old[0]?.service ?? ''
  // Check for missing parts first, because they are rare and settings are expensive to compare.
  if (!memberParts.after(member).some((part) => !old.some(({ id }) => id === part.id))) return false
  const [oldSettings, newSettings] = [before, after].map((side) =>
    canonicalJson(findHostBundle(side, member.host)?.services[service] ?? null),
  )
  return oldSettings === newSettings
}

/**
 * Returns the service parts that define a group member. These are the parts that share its name, such as "corosync" and
 * "corosync.unit" for corosync@pve1. If there are none, all parts of the service named in its id count. Empty for a
 * member that no file defines, such as a guest's attachment to its node.
 */
function definingParts(
  rendering: LabRendering,
  member: GroupMember,
  names: ReadonlySet<string>,
): readonly PartManifest[] {
  const name = memberName(member.id)
  const parts = findHostBundle(rendering, member.host)?.parts ?? []
  if (names.has(name)) return parts.filter((part) => part.id === name || part.id.startsWith(`${name}.`))
  return parts.filter((part) => part.service === name.split('.')[0])
}

function memberName(id: Id): string {
  return id.slice(0, id.indexOf('@'))
}

/** The group members that a host's part defines before or after the change. Sorted. */
export function partMemberIds(model: PlannerModel, host: string, part: string): readonly Id[] {
  return [...(model.membersByPart.get(partKey(host, part)) ?? [])].toSorted()
}

/** Uses Object.hasOwn, so that a host name cannot match an inherited property. */
export function findHostBundle(rendering: LabRendering, host: string) {
  return Object.hasOwn(rendering.hosts, host) ? rendering.hosts[host] : undefined
}

/** A guest without files has a bundle in its commit, but no manifest. Both must give the same plan. */
export function hasDeployedFiles({ before }: PlannerModel, host: string): boolean {
  return (findHostBundle(before.rendering, host)?.parts.length ?? 0) > 0
}

export function findServicePartOnHost(rendering: LabRendering, host: string, part: string): PartManifest | undefined {
  return findHostBundle(rendering, host)?.parts.find(({ id }) => id === part)
}

/** `id` has the form "PART@HOST". */
export function isPartOfRendering(rendering: LabRendering, id: Id): boolean {
  return findServicePartOnHost(rendering, extractHostFromMemberId(id), memberName(id)) !== undefined
}

/** Whether none of the group's members was deployed before, so that nothing relies on the group yet. */
export function isNewAvailabilityGroup({ before }: PlannerModel, group: Id): boolean {
  return before.groups.get(group)?.members.some(({ id }) => before.deployed.has(id)) !== true
}

/** The ids of the groups that exist before or after the change, sorted. */
export function allAvailabilityGroupIds({ groups }: PlannerModel): readonly Id[] {
  return unique(groups.map(({ id }) => id)).toSorted()
}

export function membersOfGroups(groups: GroupsById): readonly GroupMember[] {
  return [...groups.values()].flatMap(({ members }) => members)
}

/** The groups that the members belong to, before or after the change. A group may be listed several times. */
export function groupsOfMembers({ index }: PlannerModel, ids: readonly Id[]): readonly Group[] {
  return [...index.memberships(ids)].filter(({ member }) => ids.includes(member.id)).map(({ group }) => group)
}

/**
 * Maps each master to its group. The master is the last member of a pool with a minimum of 1, not counting members on
 * lost hosts. Steps that interrupt the master or its network come after steps that interrupt the other members.
 */
export function findFailoverGroupMasters(model: PlannerModel): ReadonlyMap<Id, Group> {
  const masters = new Map<Id, Group>()
  for (const group of model.before.groups.values()) {
    if (group.kind !== 'pool' || group.minimum !== 1 || group.members.length < 2) continue
    const last = group.members.findLast(({ id }) => !model.lostIds.has(id))
    if (last !== undefined) masters.set(last.id, group)
  }
  return masters
}

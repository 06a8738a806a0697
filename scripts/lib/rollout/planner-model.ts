/**
 * The planner's model of the lab before and after a rollout: the merged groups, and each member with the parts that
 * define it.
 */
import type { Group, Id, GroupMember } from '../../../renderers/renderer.ts'
import { compareCodeUnits, canonicalJson } from '../bundle/canonical.ts'
import type { PartManifest, Rendering } from '../bundle/rendering.ts'
import { collectGroups } from './groups.ts'
import {
  indexIdsByHost,
  type InterruptionModel,
  createInterruptionModel,
  excludeLostIds,
} from './safety/interruption.ts'
import { findAbandonedAddresses, type DanglingAddresses, findDanglingAddresses } from './dangling-addresses.ts'
import { type MemberIndex, buildMemberIndex } from './safety/member-index.ts'

export interface PlannerModel {
  readonly before: PlannerSide
  readonly after: PlannerSide
  /** The member definitions of both sides. During the rollout, the dependencies of both apply. */
  readonly members: readonly GroupMember[]
  /** Member ids by the host and part that define them. Use `partMemberIds` to read it. */
  readonly membersByPart: ReadonlyMap<string, ReadonlySet<Id>>
  readonly index: MemberIndex
  readonly interruption: InterruptionModel
  /** For each group, the addresses that no host has after the rollout. */
  readonly abandoned: ReadonlyMap<Id, readonly string[]>
  /** Removed groups whose abandoned addresses the lab still refers to. */
  readonly dangling: ReadonlyMap<Id, DanglingAddresses>
  /** Everything that is down because of the lost hosts. */
  readonly lostIds: ReadonlySet<Id>
}

export interface PlannerSide {
  readonly rendering: Rendering
  /** Keyed and sorted by id. */
  readonly groups: ReadonlyMap<Id, Group>
  /** The members whose host has the parts that define them. */
  readonly deployed: ReadonlySet<Id>
}

/** `lost` lists hosts that are treated as failed. */
export function buildPlannerModel(before: Rendering, after: Rendering, lost: readonly string[] = []): PlannerModel {
  const memberParts = indexMemberParts(before, after)
  const pair = [buildSide(before), buildSide(after)] as const
  const groups = pair.flatMap((side) => [...side.groups.values()])
  const members = uniqueMembers(groups)
  const isIncomplete = (member: GroupMember) => isUnfinished(before, after, member, memberParts)
  const definedByParts = new Set(members.filter((member) => memberParts.isDefinedByParts(member)).map(({ id }) => id))
  const deployedIds = (side: Omit<PlannerSide, 'deployed'>, isDeployed: (member: GroupMember) => boolean) => {
    const sideMembers = [...side.groups.values()].flatMap((group) => group.members)
    return new Set(
      sideMembers.filter((member) => !definedByParts.has(member.id) || isDeployed(member)).map(({ id }) => id),
    )
  }
  const wasDeployed = (member: GroupMember) => memberParts.before(member).length > 0 && !isIncomplete(member)
  const interruption = createInterruptionModel(members)
  const losses = indexIdsByHost(members)
  const abandoned = findAbandonedAddresses(pair[0].groups, pair[1].groups)
  const lostIds = interruption(lost.flatMap((host) => [...(losses.get(host) ?? [])]))
  return {
    before: { ...pair[0], deployed: deployedIds(pair[0], wasDeployed) },
    after: { ...pair[1], deployed: deployedIds(pair[1], (member) => memberParts.after(member).length > 0) },
    members,
    membersByPart: indexMembersByPart(members, memberParts),
    index: buildMemberIndex(members, groups),
    interruption: excludeLostIds(interruption, lostIds),
    abandoned,
    dangling: findDanglingAddresses(abandoned, pair[1].groups, after),
    lostIds,
  }
}

/** Removes duplicates, because most members have the same dependencies on both sides. */
function uniqueMembers(groups: readonly Group[]): readonly GroupMember[] {
  const all = groups.flatMap(({ members }) => members)
  return [
    ...new Map(
      all.map((member) => [
        JSON.stringify([member.id, member.host, member.needs, member.needsWhile, member.provides]),
        member,
      ]),
    ).values(),
  ]
}

interface MemberParts {
  /** Whether any host has parts that define the member. False for a guest's attachment to its node, for example. */
  isDefinedByParts(member: GroupMember): boolean
  before(member: GroupMember): readonly PartManifest[]
  after(member: GroupMember): readonly PartManifest[]
}

function indexMemberParts(before: Rendering, after: Rendering): MemberParts {
  const bundles = [before, after].flatMap((rendering) => Object.values(rendering.hosts))
  const names = new Set(bundles.flatMap((bundle) => bundle.parts.map((part) => part.id)))
  const services = new Set(bundles.flatMap((bundle) => bundle.parts.map((part) => part.service)))
  return {
    isDefinedByParts: ({ id }) => names.has(memberName(id)) || services.has(memberName(id).split('.')[0] ?? ''),
    before: (member) => definingParts(before, member, names),
    after: (member) => definingParts(after, member, names),
  }
}

function buildSide(rendering: Rendering): Omit<PlannerSide, 'deployed'> {
  return { rendering, groups: collectGroups(rendering) }
}

/** Maps each host and part to the members that the part defines on either side. */
function indexMembersByPart(
  members: readonly GroupMember[],
  memberParts: MemberParts,
): ReadonlyMap<string, ReadonlySet<Id>> {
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
 * Equal settings render equal parts, so a part that is missing on the old side means that an earlier rollout did not
 * finish.
 */
function isUnfinished(before: Rendering, after: Rendering, member: GroupMember, memberParts: MemberParts): boolean {
  const old = memberParts.before(member)
  const service = old[0]?.service ?? ''
  // Check this first, because parts are rarely missing and settings are expensive to compare.
  if (!memberParts.after(member).some((part) => !old.some(({ id }) => id === part.id))) return false
  const [oldSettings, newSettings] = [before, after].map((side) =>
    canonicalJson(findHostBundle(side, member.host)?.services[service] ?? null),
  )
  return oldSettings === newSettings
}

/**
 * The parts that define a member: those that share its name ("corosync" and "corosync.unit" for corosync@pve1) or, if
 * no part does, all parts of the service that its id starts with. Empty for a member that no file defines, such as a
 * guest's attachment to its node.
 */
function definingParts(rendering: Rendering, member: GroupMember, names: ReadonlySet<string>): readonly PartManifest[] {
  const name = memberName(member.id)
  const parts = findHostBundle(rendering, member.host)?.parts ?? []
  if (names.has(name)) return parts.filter((part) => part.id === name || part.id.startsWith(`${name}.`))
  return parts.filter((part) => part.service === name.split('.')[0])
}

function memberName(id: Id): string {
  return id.slice(0, id.indexOf('@'))
}

/** The members that a host's part defines on either side. Sorted. */
export function partMemberIds(model: PlannerModel, host: string, part: string): readonly Id[] {
  return [...(model.membersByPart.get(partKey(host, part)) ?? [])].toSorted(compareCodeUnits)
}

/** Uses Object.hasOwn, so that a host name cannot match an inherited property. */
export function findHostBundle(rendering: Rendering, host: string) {
  return Object.hasOwn(rendering.hosts, host) ? rendering.hosts[host] : undefined
}

export function findHostPart(rendering: Rendering, host: string, part: string): PartManifest | undefined {
  return findHostBundle(rendering, host)?.parts.find(({ id }) => id === part)
}

/** Whether none of the group's members was deployed before, so that nothing relies on the group yet. */
export function isNewGroup({ before }: PlannerModel, group: Id): boolean {
  return before.groups.get(group)?.members.some(({ id }) => before.deployed.has(id)) !== true
}

/** The ids of the groups on either side, sorted. */
export function allGroupIds(model: PlannerModel): readonly Id[] {
  return [...new Set(sides(model).flatMap((side) => [...side.groups.keys()]))].toSorted(compareCodeUnits)
}

function sides(model: PlannerModel): readonly PlannerSide[] {
  return [model.before, model.after]
}

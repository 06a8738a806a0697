/** Selects the groups whose failure users would notice, and computes what each has left during a failure. */
import { networkAttachmentId, type Group, type Id, type Lab, type Renderer } from '../../../renderers/renderer.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import { enabledRenderers } from '../definition/service-settings.ts'

/**
 * Returns the groups that users rely on:
 * - The given groups, with two exceptions. A pool that only supports other groups is left out, because its failure
 * shows in those groups. A pool with a minimum of 0 is left out, because each member serves only its own host.
 * - The pools that the services declare.
 * - A group for each remaining guest, whose workload is unknown to the lab. Guests with the same `work` value share one
 * group.
 */
export function userFacingGroups(lab: Lab, groups: readonly Group[], renderers: readonly Renderer[]): readonly Group[] {
  const serviceGroups = groups.filter(({ kind, minimum, members }) => {
    const isCarrier = kind === 'pool' && members.every(({ provides }) => provides.length > 0)
    return !isCarrier && (minimum > 0 || members.length === 1)
  })
  const pools = enabledRenderers(lab, renderers)
    .flatMap((renderer) => Object.entries(renderer.pools?.(lab) ?? {}))
    .map(([id, names]) => workloadPool(lab, id, names))
  const all = [...serviceGroups, ...pools]
  const coveredHosts = new Set(all.flatMap(({ members }) => members.map(({ host }) => host)))
  const otherGuests = Object.values(lab.hosts).filter(({ name, guest }) => guest !== null && !coveredHosts.has(name))
  const byWorkload = Map.groupBy(otherGuests, ({ name, guest }) =>
    guest?.work === undefined ? `guest@${name}` : `guests.${guest.work}`,
  )
  for (const [id, guests] of byWorkload) {
    const names = guests.map(({ name }) => name)
    all.push(workloadPool(lab, id, names))
  }
  return all
}

/** Any member of a pool without failover may be the one that its clients use. */
export function requireIrreplaceableMembers(group: Group): Group {
  return group.noFailover === undefined ? group : { ...group, minimum: group.members.length }
}

/**
 * A pool that needs one of `hosts`. A host counts as up while one of its networks is up. A host outside the lab always
 * counts as up.
 */
function workloadPool(lab: Lab, id: Id, hosts: readonly string[]): Group {
  const members = hosts.map((name) => {
    const host = Object.hasOwn(lab.hosts, name) ? lab.hosts[name] : undefined
    const attachments = Object.keys(host?.addresses ?? {}).map((network) => networkAttachmentId(network, name))
    const needs = host === undefined ? [] : [attachments]
    return { id: `${id.split('@')[0]}@${name}`, host: host?.name ?? '', votes: 1, needs, provides: [], up: [] }
  })
  return { id, kind: 'pool', minimum: 1, soakSeconds: 0, members, agree: [] }
}

export interface GroupCapacity {
  /** For example "corosync", or "guest@web1" for a guest whose workload is unknown to the lab. */
  readonly group: Id
  readonly kind: Group['kind']
  /** Counted in votes for a quorum and in members for a pool. */
  readonly before: number
  readonly left: number
  readonly needs: number
  /** `left` minus `needs`. The group has failed if this is negative. */
  readonly margin: number
  /**
   * What is left after other nodes have started the failed node's guests, which takes minutes. Absent if failover
   * changes nothing.
   */
  readonly later?: number
}

/** Returns the capacity of each group that loses a member, in group order. */
export type CapacityCalculator = (
  down: ReadonlySet<Id>,
  downAfterFailover: ReadonlySet<Id>,
) => readonly { readonly group: Group; readonly capacity: GroupCapacity }[]

/**
 * Indexes the groups once, so that the cost of each call depends on how much is down and not on the size of the lab.
 */
export function createGroupCapacityCalculator(groups: readonly Group[]): CapacityCalculator {
  const totals = groups.map(({ kind, members }) => sumBy(members, (member) => memberWeight(kind, member)))
  const weights = groups.flatMap(({ kind, members }, place) =>
    members.map((member) => ({ id: member.id, place, weight: memberWeight(kind, member) })),
  )
  const byMember = Map.groupBy(weights, ({ id }) => id)
  const lossesByGroup = (downIds: ReadonlySet<Id>): ReadonlyMap<number, number> => {
    const lost = new Map<number, number>()
    for (const id of downIds) {
      for (const { place, weight } of byMember.get(id) ?? []) lost.set(place, (lost.get(place) ?? 0) + weight)
    }
    return lost
  }
  return (down, downAfterFailover) => {
    const lost = lossesByGroup(down)
    const lostAfterFailover = downAfterFailover === down ? lost : lossesByGroup(downAfterFailover)
    const affected = [...lost.keys()].toSorted((a, b) => a - b)
    return affected.map((place) => {
      const group = groups[place]!
      const before = totals[place]!
      const left = before - lost.get(place)!
      const later = before - (lostAfterFailover.get(place) ?? 0)
      const needs = effectiveMinimum(group.minimum)
      const capacity = { group: group.id, kind: group.kind, before, left, needs, margin: left - needs }
      return { group, capacity: later === left ? capacity : { ...capacity, later } }
    })
  }
}

function memberWeight(kind: Group['kind'], { votes }: Group['members'][number]): number {
  return kind === 'quorum' ? votes : 1
}

/**
 * For failure analysis, a pool needs at least one member. This holds even if the pool's minimum is 0, which lets a
 * rollout briefly interrupt its only member.
 */
function effectiveMinimum(minimum: number): number {
  return Math.max(1, minimum)
}

/** Whether the group keeps its minimum while the ids in `down` are unavailable. */
export function hasGroupMinimumAvailable({ kind, minimum, members }: Group, down: ReadonlySet<Id>): boolean {
  const left = sumBy(members, (member) => (down.has(member.id) ? 0 : memberWeight(kind, member)))
  return left >= effectiveMinimum(minimum)
}

/** Whether the group fails at first but recovers once guests have been started on other nodes. */
export function recoversAfterFailover({ margin, later, needs }: GroupCapacity): boolean {
  return margin < 0 && later !== undefined && later >= needs
}

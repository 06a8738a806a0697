/** The simulator's view of a lab before and after a change, derived naively from the two renderings alone. */
import type { Group, Id, GroupMember } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { type SimulatedCascade, createSimulatedCascade, idsLostWithHost } from './cascade.ts'
import { type CreatesMember, type GroupPair, type SimulatorJob, deriveJobs } from './job.ts'
import type { PlannerCase } from './lab-case.ts'

export interface SimulatorFacts extends PlannerCase {
  readonly groups: readonly GroupPair[]
  /** Every definition of every member, before and after. */
  readonly members: readonly GroupMember[]
  /** The hosts that a member runs on or depends on, except lost hosts. */
  readonly hosts: readonly string[]
  /** The ids that are down because of the lost hosts. */
  readonly gone: ReadonlySet<Id>
  /** Returns the ids that are down once `start` is, not counting `gone`. */
  readonly fall: SimulatedCascade
  /** Returns the ids that fail directly with a host. */
  loss(host: string): readonly Id[]
  readonly jobs: readonly SimulatorJob[]
  /** Whether the member is present on that side, judging by the parts on its host. */
  isIn(side: 'before' | 'after', id: Id): boolean
}

export function deriveSimulatorFacts(lab: PlannerCase): SimulatorFacts {
  const sides = { before: groupsById(lab.before), after: groupsById(lab.after) }
  const members = uniqueMemberDefinitions([...sides.before.values(), ...sides.after.values()])
  const baseCascade = createSimulatedCascade(members, new Set())
  const gone = baseCascade(lab.lost.flatMap((host) => idsLostWithHost(members, host)))
  const fall = gone.size === 0 ? baseCascade : createSimulatedCascade(members, gone)
  const makes = createMemberMatcher(lab)
  const present = {
    before: presentMemberIds(lab, sides.before, makes, 'before'),
    after: presentMemberIds(lab, sides.after, makes, 'after'),
  }
  const isIn = (side: 'before' | 'after', id: Id) => present[side].has(id)
  const names = members.flatMap(({ host, needs }) => [host, ...needs.flat().map((id) => id.split('@')[1] ?? '')])
  const hosts = [...new Set(names)].filter((host) => host !== '' && !lab.lost.includes(host)).toSorted()
  const ids = [...new Set([...sides.before.keys(), ...sides.after.keys()])].toSorted()
  const groups = ids.map((id): GroupPair => {
    const [before, after] = [sides.before.get(id), sides.after.get(id)]
    const all = new Set([...(before?.members ?? []), ...(after?.members ?? [])].map((member) => member.id))
    const presentMembers = before?.members.filter((member) => isIn('before', member.id)) ?? []
    const kind = (before ?? after)?.kind ?? 'pool'
    const sum = presentMembers.reduce((total, member) => total + (kind === 'quorum' ? member.votes : 1), 0)
    return { id, kind, before, after, ids: all, worked: presentMembers.length > 0 && sum >= (before?.minimum ?? 0) }
  })
  const losses = new Map(hosts.map((host) => [host, idsLostWithHost(members, host)]))
  const loss = (host: string) => losses.get(host) ?? []
  const jobs = deriveJobs(lab, members, groups, fall, makes)
  return { ...lab, groups, members, hosts, gone, fall, loss, jobs, isIn }
}

function uniqueMemberDefinitions(groups: readonly Group[]): readonly GroupMember[] {
  const members = groups.flatMap((group) => group.members)
  return [
    ...new Map(
      members.map((entry) => [`${entry.id} ${entry.needs.join(';')} ${entry.provides.join()}`, entry]),
    ).values(),
  ]
}

function groupsById({ hosts }: LabRendering): ReadonlyMap<Id, Group> {
  return new Map(Object.values(hosts).flatMap((bundle) => bundle.groups.map((group) => [group.id, group] as const)))
}

/**
 * A member is created by the parts with its name ("vote" and "vote.unit"), or by its service's parts if there are none.
 */
function createMemberMatcher({ before, after }: PlannerCase): CreatesMember {
  const parts = [before, after].flatMap(({ hosts }) => Object.values(hosts).flatMap((bundle) => bundle.parts))
  const ids = new Set(parts.map(({ id }) => id))
  const makers = new Map<string, ReadonlySet<string>>()
  const makersNamed = (name: string) => {
    const [service] = name.split('.')
    const isMaker = (id: string) =>
      ids.has(name) ? id === name || id.startsWith(`${name}.`) : id.split('.')[0] === service
    return new Set([...ids].filter(isMaker))
  }
  return (part, member) => {
    const name = member.slice(0, member.indexOf('@'))
    const cached = makers.get(name) ?? makersNamed(name)
    makers.set(name, cached)
    return cached.has(part)
  }
}

function presentMemberIds(
  lab: PlannerCase,
  groups: ReadonlyMap<Id, Group>,
  makes: CreatesMember,
  side: 'before' | 'after',
): ReadonlySet<Id> {
  const all = [lab.before, lab.after].flatMap(({ hosts }) => Object.values(hosts).flatMap(({ parts }) => parts))
  const kinds = [...new Set(all.map(({ id }) => id))]
  const isPresent = ({ id, host }: GroupMember) => {
    if (!kinds.some((part) => makes(part, id))) return true
    const makers = (rendering: LabRendering) =>
      (rendering.hosts[host]?.parts ?? []).filter((part) => makes(part.id, id))
    const current = makers(lab[side])
    if (side === 'after' || current.length === 0) return current.length > 0
    const next = makers(lab.after)
    if (next.every((part) => current.some((entry) => entry.id === part.id))) return true
    // The same settings produce the same parts, so missing parts mean that an earlier rollout did not finish.
    const service = current[0]?.service ?? ''
    const [had, has] = [lab.before, lab.after].map(({ hosts }) => JSON.stringify(hosts[host]?.services[service]))
    return had !== has
  }
  const members = [...groups.values()].flatMap((group) => group.members)
  return new Set(members.filter(isPresent).map(({ id }) => id))
}

/**
 * Partitions hosts into cells. Hosts are connected by groups with a minimum above zero, and by the dependencies of
 * members. The returned function gives the cell of a host, named after one of the cell's hosts.
 */
export function createCellLookup(facts: SimulatorFacts): (host: string) => string {
  const cells = new Map<string, string>()
  const join = (hosts: readonly string[]) => {
    const [first = '', ...others] = hosts.map((host) => cells.get(host) ?? host)
    for (const host of hosts) if (!cells.has(host)) cells.set(host, host)
    for (const other of others) for (const [host, cell] of cells) if (cell === other) cells.set(host, first)
  }
  for (const { before, after } of facts.groups) {
    for (const group of [before, after]) {
      if (group !== undefined && group.minimum > 0) join(group.members.map(({ host }) => host))
    }
  }
  for (const { host, needs } of facts.members) join([host, ...needs.flat().map((id) => id.split('@')[1] ?? host)])
  return (host) => cells.get(host) ?? host
}

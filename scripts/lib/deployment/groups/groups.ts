/** Whether a group is healthy, asked of every member's own host. */
import type { Agreement, Group, Id, Member, PerHost } from '../../../../renderers/renderer.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import { FailureError } from '../../failure.ts'
import { byAddress } from './by-address.ts'
import { memberBetween } from '../state/member-between.ts'
import { matched } from '../host/pattern.ts'
import { runOn } from '../host/probe.ts'
import { fault, type Answered } from '../host/probe-fault.ts'
import type { Session } from '../host/session.ts'

/** Between which two states of the lab a rollout stands. */
export interface World {
  readonly before: PerHost<Bundle>
  readonly after: PerHost<Bundle>
  /** Every change of this host is confirmed: its members are those of `after`. */
  updated(host: string): boolean
  /** Any change of this host is confirmed. */
  touched(host: string): boolean
  /** A change of the member's own is confirmed, or about to be. */
  begun(member: Pick<Member, 'id' | 'host'>): boolean
  /** The group is as `after` has it from here on: all its new members are there. */
  completed(group: Id): boolean
}

export interface GroupView {
  readonly group: Group
  readonly members: readonly Member[]
  /** By host: on what its members agree with the others as long as it has not changed; all other hosts are asked what the group says. */
  readonly agree?: PerHost<readonly Agreement[]>
  /** Whether what all agree on shows that nothing runs which could still fail: then there is nothing to watch. */
  isOver?(common: GroupHealth['common']): boolean
  /** Told of every answer, in the order in which they come. */
  answered?(health: GroupHealth): void
}

export interface GroupHealth {
  /** Members that are not well, with the reason. */
  readonly down: ReadonlyMap<Id, string>
  /** Hosts of members that did not answer, with the reason. */
  readonly away: ReadonlyMap<string, string>
  /** On what the members do not agree. */
  readonly disagree: readonly string[]
  /** By title, what they agree on: it has to hold still during a soak. */
  readonly common: ReadonlyMap<string, string>
  /** Seconds for which all that is unwell may be so while the group is watched. Absent: not at all. */
  readonly pausesSeconds?: number
}

/**
 * A group with the members that are to be asked now: all new ones once it is completed, and until then the old ones that are still there, for
 * a new one cannot be up before its peers know it.
 * What is known only from a host's own manifest is asked of that host alone: no host's word makes another one run something.
 */
export function viewOf(id: Id, world: World): GroupView | null {
  const young = groupIn(world.after, id)
  const old = groupIn(world.before, id)
  const group = young ?? old
  if (group === null) return null
  const oldOf = ({ id: member, host }: Member) => memberIn(world.before[host], id, member)
  if (young !== null && world.completed(id))
    return { group, members: young.members.map((member) => byAddress(member, oldOf(member), member, world)) }
  const grows = young?.members.some((member) => !old?.members.some((each) => each.id === member.id)) ?? false
  const hosts = [...(young?.members ?? []), ...(old?.members ?? [])].map((member) => [member.id, member.host] as const)
  const members = [...new Map(hosts)].flatMap(([member, host]) => {
    const after = young?.members.find((each) => each.id === member)
    if (host === '') return after ?? old?.members.find((each) => each.id === member) ?? []
    const before = memberIn(world.before[host], id, member)
    if (before === undefined) return []
    const asked = askedOf(before, after, grows, world)
    return asked === null ? [] : byAddress(asked, before, after, world)
  })
  return { group, members, agree: agreedBefore(id, world, members) }
}

/** A member as its host stands; null where it has left. `grows`: others are still to come. */
function askedOf(before: Member, after: Member | undefined, grows: boolean, world: World): Member | null {
  if (!world.updated(before.host)) return world.begun(before) ? memberBetween(before, after) : before
  if (after === undefined) return null
  return grows ? withOldProbes(after, before) : after
}

/** The address of a router is another one only once the router has moved: until then its hosts are asked for the one that they know. */
function agreedBefore(id: Id, world: World, members: readonly Member[]): PerHost<readonly Agreement[]> {
  const waiting = members.filter((member) => member.host !== '' && !world.updated(member.host) && !world.begun(member))
  return Object.fromEntries(
    waiting.flatMap(({ host }) => {
      const own = world.before[host]?.groups.find((group) => group.id === id)
      return own === undefined ? [] : [[host, own.agree]]
    }),
  )
}

/** Where members are still to come, only what both definitions ask is asked, and the answer is the one without them. */
function withOldProbes(after: Member, before: Member): Member {
  const asked = new Set(after.up.map(({ run }) => JSON.stringify(run)))
  return { ...after, up: before.up.filter(({ run }) => asked.has(JSON.stringify(run))) }
}

function groupIn(bundles: PerHost<Bundle>, id: Id): Group | null {
  return Object.values(bundles).flatMap((bundle) => bundle.groups.filter((group) => group.id === id))[0] ?? null
}

function memberIn(bundle: Bundle | undefined, group: Id, member: Id): Member | undefined {
  return bundle?.groups.find((each) => each.id === group)?.members.find((each) => each.id === member)
}

/**
 * Asks every member and every agreement. A host that does not answer is down; those in `lost` are not asked. A member on no host of ours is asked
 * about by the others' probes.
 */
export async function healthOf(view: GroupView, session: Session, lost: ReadonlySet<string>): Promise<GroupHealth> {
  const agreementsOf = ({ host }: Member) => view.agree?.[host] ?? view.group.agree
  const members = view.members.filter(({ host }) => host !== '')
  const asked = await Promise.all(
    members.map(async (member) => {
      const agreements = agreementsOf(member)
      if (lost.has(member.host)) return { member, fault: 'counted as lost', picks: null }
      try {
        const answers = await runOn(
          member.host,
          session,
          [...member.up, ...agreements].map((each) => each.run),
        )
        const unwell = member.up.flatMap((probe, index) => {
          const why = fault(probe, answers[index] as Answered)
          return why === null ? [] : [{ why, pauses: probe.pausesSeconds ?? 0 }]
        })
        const faults = unwell.map(({ why }) => why)
        const pauses = unwell.map((each) => each.pauses)
        const picks = new Map(
          agreements.map((agreement, index) => [
            agreement.title,
            pick(agreement, answers[member.up.length + index] as Answered),
          ]),
        )
        return { member, fault: faults.length > 0 ? faults.join('; ') : null, picks, pauses }
      } catch (error) {
        if (!(error instanceof FailureError)) throw error
        return { member, fault: error.failure.what, picks: null, away: error.failure.what }
      }
    }),
  )
  const away = new Map(
    asked.flatMap(({ member, away: why }) => (why === undefined ? [] : [[member.host, why] as const])),
  )
  const down = new Map(asked.flatMap(({ member, fault: why }) => (why === null ? [] : [[member.id, why] as const])))
  const answering = asked.flatMap(({ member, picks }) => (picks === null ? [] : [{ member, picks }]))
  const picked = (title: string) =>
    answering.flatMap(({ member, picks }) => {
      const found = picks.get(title)
      return found === undefined ? [] : [{ host: member.host, picked: found }]
    })
  const agreements = [
    ...new Map((members.length > 0 ? members.flatMap(agreementsOf) : view.group.agree).map((one) => [one.title, one])),
  ].map(([, one]) => one)
  const disagree = agreements.flatMap((agreement) => disagreement(agreement, picked(agreement.title)) ?? [])
  const common = new Map(
    agreements.flatMap(({ title, across }) =>
      across === 'same' ? [[title, picked(title)[0]?.picked ?? ''] as const] : [],
    ),
  )
  const isOnlyPausing = away.size === 0 && disagree.length === 0 && down.size > 0
  const pausesSeconds = isOnlyPausing
    ? Math.min(...asked.flatMap(({ pauses = [0], fault: why }) => (why === null ? [] : pauses)))
    : 0
  const health = { down, away, disagree, common, ...(pausesSeconds > 0 ? { pausesSeconds } : {}) }
  view.answered?.(health)
  return health
}

/** Why the group is not healthy; null where it is. Members on lost hosts do not count against it. */
export function whyUnhealthy(view: GroupView, health: GroupHealth, lost: ReadonlySet<string>): string | null {
  const down = view.members.filter((member) => !lost.has(member.host) && health.down.has(member.id))
  const reasons = [...down.map((member) => `${member.id}: ${health.down.get(member.id)}`), ...health.disagree]
  return reasons.length === 0 ? null : reasons.join('; ')
}

/** Why the group would fall below its minimum when `away` were away too; null where it would not. */
export function belowMinimum(view: GroupView, health: GroupHealth, away: readonly Id[]): string | null {
  const there = view.members.filter((member) => !health.down.has(member.id) && !away.includes(member.id))
  const count = view.group.kind === 'quorum' ? there.reduce((sum, member) => sum + member.votes, 0) : there.length
  if (count >= view.group.minimum) return null
  return `${view.group.id} would be left with ${count}, and needs ${view.group.minimum}`
}

/** Empty where nothing is found, or not in time. */
export function pick(agreement: Agreement, answered: Answered): string {
  const found = (expression: RegExp, text: string) =>
    [...text.matchAll(expression)].map((match) => match[1] ?? match[0]).join(' ')
  return matched(agreement.pick, 'gm', answered.stdout, found) ?? ''
}

function disagreement(
  agreement: Agreement,
  picks: readonly { readonly host: string; readonly picked: string }[],
): string | null {
  const list = picks.map(({ host, picked }) => `${host}: ${picked === '' ? 'nothing' : picked}`).join(', ')
  if (agreement.across === 'one') {
    return picks.filter(({ picked }) => picked !== '').length === 1
      ? null
      : `${agreement.title}: not exactly one (${list})`
  }
  return picks.every(({ picked }) => picked === picks[0]?.picked && picked !== '')
    ? null
    : `${agreement.title}: not the same everywhere (${list})`
}

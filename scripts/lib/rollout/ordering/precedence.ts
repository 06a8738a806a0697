/** Which step should come before which other one, and which has to. */
import type { Id } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { announced } from './announced.ts'
import { costOf } from '../safety/cost.ts'
import type { Draft } from '../steps/draft.ts'
import { grouped } from '../grouped.ts'
import { inCharge } from '../safety/in-charge.ts'
import { foundations } from '../steps/new-guests.ts'
import { needsAddress, readdressedIn, refersToAddress } from './readdressed.ts'
import { restarted } from '../steps/restarts.ts'
import type { World } from '../world.ts'

/** All steps of one part that come or stay, or all that leave. */
export interface Class {
  readonly drafts: readonly Draft[]
  readonly name: string
  /** What it costs at the worst. */
  readonly layer: number
  readonly leaves: boolean
}

export interface Precedence {
  readonly classes: readonly Class[]
  /**
   * Whether a part has to wait for another one: what is new comes before its users, and what leaves after them; a member that leaves is stopped
   * before the others no longer count it, and is not counted any more before it is cut off.
   */
  waits(each: Class, other: Class): boolean
  /** The same of two single steps. */
  stands(draft: Draft, other: Draft): boolean
  /** The order of two steps of one class; 0 where it makes no difference. */
  compare(a: Draft, b: Draft): number
}

/** `last`: hosts that come last in their part. */
export function precedenceOf(world: World, drafts: readonly Draft[], last: readonly string[]): Precedence {
  const foundation = foundations(world)
  const found = new Map(drafts.map((draft) => [draft, foundation(draft)]))
  const under = (draft: Draft) => found.get(draft) ?? new Set<Id>()
  const byPart = grouped(drafts, (draft) =>
    canonicalJson([draft.service, draft.part, draft.kind === 'removed', under(draft).size > 0]),
  )
  const classes = [...byPart.values()].map((own) => classOf(world, own))
  const readdressed = readdressedIn(world, drafts)
  const isRestartedBy = readied(drafts)
  const isReadiedBy = (steps: readonly Draft[], others: readonly Draft[]) =>
    isRestartedBy(steps, others) || needsAddress(readdressed, steps, others)
  const brought = broughtIn(world)
  const carried = new Map(
    drafts.map((draft) => [draft, draft.kind === 'changed' ? brought(draft) : carriedBy(world, draft)]),
  )
  const bears = (draft: Draft, other: Draft) =>
    under(other).size > 0 &&
    [...under(other)].some((id) => draft.own.includes(id) || carried.get(draft)?.has(id) === true)
  const stands = (draft: Draft, other: Draft) => {
    if (bears(other, draft)) return true
    if (draft === other || isBefore(draft, other) || bears(draft, other) || isReadiedBy([other], [draft])) return false
    if (isBefore(other, draft) || isReadiedBy([draft], [other])) return true
    if (draft.kind === 'removed') return uses(other, carried.get(draft))
    return other.kind !== 'removed' && uses(draft, carried.get(other))
  }
  const all = new Map(
    classes.map((each) => [each, new Set(each.drafts.flatMap((draft) => [...(carried.get(draft) ?? [])]))]),
  )
  const bids = farewells(world, classes)
  const sent = announced(world, drafts)
  const isSent = (each: Class, other: Class) =>
    sent.some(
      ({ naming, holding }) =>
        each.drafts.some((draft) => naming.has(draft)) && other.drafts.some((draft) => holding.has(draft)),
    )
  const grounds = new Map(classes.map((each) => [each, new Set(each.drafts.flatMap((draft) => [...under(draft)]))]))
  const made = new Map(classes.map((each) => [each, new Set(each.drafts.flatMap(({ own }) => own))]))
  const bearsAny = (each: Class, other: Class) =>
    [...(grounds.get(other) ?? [])].some((id) => made.get(each)?.has(id) === true || all.get(each)?.has(id) === true)
  const waits = (each: Class, other: Class) => {
    if (bearsAny(other, each)) return true
    if (each === other || isBefore(each, other) || bearsAny(each, other)) return false
    if (isReadiedBy(other.drafts, each.drafts)) return false
    if (isBefore(other, each) || isReadiedBy(each.drafts, other.drafts) || bids(each, other) || isSent(each, other))
      return true
    if (refersToAddress(readdressed, each.drafts, other.drafts)) return true
    const [user, carrier] = each.leaves ? [other, each] : [each, other]
    if (each.leaves && !other.leaves && each.name === other.name) return !bids(other, each)
    return (each.leaves || !other.leaves) && user.drafts.some((draft) => uses(draft, all.get(carrier)))
  }
  const keys = keysOf(world, drafts, last)
  const compare = (a: Draft, b: Draft) => compareKeys(keys.get(a) ?? [], keys.get(b) ?? [])
  return { classes, waits, stands, compare }
}

/** Whether some of the steps write on a guest that others start anew: what it gets by that, more memory or a feature, its services may need. */
function readied(drafts: readonly Draft[]): (steps: readonly Draft[], others: readonly Draft[]) => boolean {
  const starts = new Map(
    drafts.map((draft) => [draft, restarted(draft.restarts)] as const).filter(([, { length }]) => length > 0),
  )
  if (starts.size === 0) return () => false
  return (steps, others) => {
    const guests = new Set(others.flatMap((other) => starts.get(other) ?? []))
    return guests.size > 0 && steps.some(({ writes }) => writes.some(({ host }) => guests.has(host)))
  }
}

/** What only lets more in goes before all else, and what shuts out after it, whoever needs whom. */
function isBefore(a: Pick<Class, 'layer'>, b: Pick<Class, 'layer'>): boolean {
  return a.layer !== b.layer && (a.layer === 0 || b.layer === 9)
}

/**
 * Whether a class takes a leaving member away from another host than its own, and the other one makes that member: to a maker itself only the
 * one that takes it off its host is prior.
 */
function farewells(world: World, classes: readonly Class[]): (each: Class, other: Class) => boolean {
  const stay = new Set([...world.after.groups.values()].flatMap(({ members }) => members.map(({ id }) => id)))
  const leaving = world.members.filter(({ id }) => !stay.has(id))
  // Where several hosts move together, what goes on the member's own host goes by that host's doing.
  const isCutBy = ({ away, writes, move }: Draft, { id, host }: World['members'][number]) =>
    away.has(id) && writes.some((write) => write.host !== host) && move?.effects[host] === undefined
  const cutBy = (draft: Draft) => leaving.filter((member) => isCutBy(draft, member)).map(({ id }) => id)
  const made = new Map(classes.map((each) => [each, new Set(each.drafts.flatMap(({ own }) => own))]))
  const cut = new Map(classes.map((each) => [each, each.leaves ? [] : each.drafts.flatMap(cutBy)]))
  return (each, other) =>
    (cut.get(each) ?? []).some(
      (id) => made.get(other)?.has(id) === true && (other.leaves || made.get(each)?.has(id) !== true),
    )
}

function classOf(world: World, drafts: readonly Draft[]): Class {
  const [first] = drafts
  const layer = Math.max(...drafts.map((draft) => costOf(world, draft)))
  return { drafts, name: `${first?.service} ${first?.part}`, layer, leaves: first?.kind === 'removed' }
}

/** Members that come to stand on what a step brings that only changes: a VPN, new or not, on a new bridge. */
function broughtIn(world: World): (draft: Draft) => ReadonlySet<Id> {
  const membersIn = ({ groups }: World['before']) => [...groups.values()].flatMap(({ members }) => members)
  const providedBy = (side: World['before']) =>
    new Map(membersIn(side).map(({ id, provides }) => [id, provides] as const))
  const [before, after] = [providedBy(world.before), providedBy(world.after)]
  return ({ own }) => {
    const young = own.flatMap((id) => {
      const old = before.get(id)
      return old === undefined ? [] : (after.get(id) ?? []).filter((each) => !old.includes(each))
    })
    if (young.length === 0) return new Set()
    const onThem = membersIn(world.after).filter(({ needs }) => needs.flat().some((need) => young.includes(need)))
    const come = [...world.interruption(young, 'doubtful')].filter((id) => !world.before.inPlace.has(id))
    return new Set([...come, ...onThem.map(({ id }) => id)])
  }
}

/** What stands on members that come or go with the step, which themselves stand on nothing of their own. */
function carriedBy(world: World, draft: Draft): ReadonlySet<Id> {
  const own = new Set(draft.own)
  return new Set([...world.interruption(draft.own, 'doubtful')].filter((id) => !own.has(id)))
}

function uses(user: Draft, carried: ReadonlySet<Id> | undefined): boolean {
  return user.own.some((id) => carried?.has(id))
}

type Key = readonly number[]

function keysOf(world: World, drafts: readonly Draft[], last: readonly string[]): ReadonlyMap<Draft, Key> {
  const groups = [world.before, world.after].flatMap((side) => [...side.groups.values()])
  const ranks = new Map(groups.flatMap((group) => group.members.map((member, index) => [member.id, index] as const)))
  const masters = [...inCharge(world).keys()]
  const kinds = { new: 0, changed: 1, removed: 2 }
  return new Map(
    drafts.map((draft) => {
      const isLast = draft.writes.some(({ host }) => last.includes(host))
      const isMaster = masters.some((id) => draft.away.has(id))
      const rank = Math.min(...draft.own.map((id) => ranks.get(id) ?? 0), Number.MAX_SAFE_INTEGER)
      return [draft, [kinds[draft.kind], Number(isLast), Number(isMaster), rank]]
    }),
  )
}

function compareKeys(a: Key, b: Key): number {
  const at = a.findIndex((each, index) => each !== b[index])
  return at === -1 ? 0 : (a[at] as number) - (b[at] as number)
}

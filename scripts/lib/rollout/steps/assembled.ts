/** Drafts in waves → steps with their numbers: margins, gates and what has to be healthy afterwards. */
import type { Id, Move } from '../../../../renderers/renderer.ts'
import { byCodeUnits } from '../../bundle/canonical.ts'
import { canaries, canaryReason } from '../ordering/canary.ts'
import { hostsOf, touchedGroups } from '../safety/claims.ts'
import type { Draft } from './draft.ts'
import { grouped } from '../grouped.ts'
import { secondsOf } from '../duration.ts'
import { lockOuts, waysIn } from '../safety/management-path.ts'
import { type Margin, marginIn } from '../safety/margin.ts'
import type { Order } from '../planner-options.ts'
import { isEstablished, type Progress, progress } from '../safety/progress.ts'
import { reasons } from '../ordering/reasons.ts'
import { missedOutage, outage } from '../refusal.ts'
import { restarted } from './restarts.ts'
import type { GroupMargin, Lockstep, Refusal, Step } from '../rollout.ts'
import { groupIds, type World } from '../world.ts'

export interface Assembled {
  readonly waves: readonly (readonly Step[])[]
  readonly refusals: readonly Refusal[]
}

export function assembled(world: World, waves: readonly (readonly Draft[])[], order: Order): Assembled {
  const all = waves.flat()
  const ids = new Map(all.map((draft, index) => [draft, index + 1]))
  const completed = completions(world, waves.flatMap(inTurn))
  const margins = marginIn(world, order.lost ?? [])
  const ways = waysIn(world, all)
  const behind = canaries(all, ways)
  const refusals: Refusal[] = [...lockOuts(ways, order)]
  const done = new Set<Draft>()
  const steps = waves.map((wave) => {
    const now = progress(world, all, done)
    const made = wave.map((draft): Step => {
      const told = marginsOf(world, now, margins(draft.away), draft)
      const groups = told.map(({ margin }) => margin)
      refusals.push(...refused(world, draft, told, order))
      // What is below its minimum already, and accepted, cannot be asked to be healthy.
      const below = groups.filter((margin) => margin.before < margin.needs).map((margin) => margin.group)
      const gate = groups.map((margin) => margin.group).filter((group) => !below.includes(group))
      const completes = (completed.get(draft) ?? []).filter((group) => !below.includes(group))
      return {
        id: ids.get(draft) ?? 0,
        service: draft.service,
        part: draft.part,
        layer: draft.layer,
        writes: draft.writes,
        ...reach(world, now, draft),
        maxSeconds: draft.maxSeconds,
        seconds: secondsOf(world, draft, [...gate, ...completes]),
        groups,
        gate,
        missing: sorted(gate.flatMap((group) => now.missing(group, draft))),
        whole: sorted([...gate, ...completes]),
        completes: sorted(completes),
        ways: ways.get(draft) ?? [],
        because: [...reasons(world, draft, all, order.last), ...canaryReason(draft, behind)],
        ...(restarted(draft.restarts).length === 0 ? {} : { restarts: restarted(draft.restarts) }),
        ...(draft.readdresses.length === 0 ? {} : { readdresses: draft.readdresses }),
        ...(draft.move === null ? {} : { lockstep: lockstepOf(draft.move, draft) }),
      }
    })
    for (const draft of wave) done.add(draft)
    return made
  })
  return { waves: steps, refusals }
}

/** Whoever has nothing to write is not stopped either. */
function lockstepOf({ inCharge, isLast, stop, apartSeconds }: Move, { writes }: Draft): Lockstep {
  const stopped = Object.entries(stop).filter(([host]) => writes.some((write) => write.host === host))
  return { inCharge, ...(isLast === undefined ? {} : { isLast }), stop: Object.fromEntries(stopped), apartSeconds }
}

/** `total`: votes or members that the group has when all are there. */
interface Demanded {
  readonly margin: GroupMargin
  readonly total: number
}

function marginsOf(world: World, now: Progress, margin: Margin, draft: Draft): readonly Demanded[] {
  const touched = touchedGroups(world, draft, false).filter((group) => isEstablished(world, group))
  return touched.map((group) => {
    const kind = world.before.groups.get(group)?.kind ?? 'pool'
    const told = now.demands(group, draft).map(({ standing, needs, total }): Demanded => {
      const before = [...standing.values()].reduce((sum, each) => sum + each, 0)
      return { margin: { group, kind, before, needs, ...margin(standing, needs) }, total }
    })
    // Of two demands that both hold, the tighter one is told.
    return told.toSorted(
      (a, b) => a.margin.margin - b.margin.margin || spare(a.margin) - spare(b.margin),
    )[0] as Demanded
  })
}

function spare({ during, needs }: GroupMargin): number {
  return during - needs
}

function refused(world: World, draft: Draft, told: readonly Demanded[], order: Order): readonly Refusal[] {
  return told
    .filter(({ margin }) => margin.during < margin.needs && !order.acceptOutage?.includes(margin.group))
    .map(({ margin, total }) => {
      const missed = world.missed.get(margin.group)
      if (missed !== undefined) return missedOutage(draft, margin.group, missed)
      const { waysOut = [], members = [] } = world.before.groups.get(margin.group) ?? {}
      const isCarried = members.every(({ id }) => !draft.own.includes(id))
      return outage(draft, margin, total, { waysOut, isCarried })
    })
}

/** What is interrupted of that which is there by then: what is still to come has nothing to lose. */
function reach(world: World, now: Progress, draft: Draft): Pick<Step, 'affects' | 'interrupts'> {
  const near = [...world.near.members(draft.away)]
  const touched = near.filter(({ id, provides }) => [id, ...provides].some((each) => draft.away.has(each)))
  const there = touched.filter(({ id }) => world.before.inPlace.has(id) || now.isThere(id))
  const known = new Set(touched.flatMap((member) => [member.id, ...member.provides]))
  const today = new Set(there.flatMap((member) => [member.id, ...member.provides]))
  const interrupts = [...draft.away].filter((id) => today.has(id) || !known.has(id))
  return { affects: hostsOf(world, draft, new Set(interrupts)), interrupts: sorted(interrupts) }
}

/** The steps of a wave in the order in which they begin: what is one on a host begins together (see joint.ts). */
function inTurn(wave: readonly Draft[]): readonly Draft[] {
  return [...grouped(wave, ({ writes }) => writes[0]?.host).values()].flat()
}

/** The groups of the new side by the step after which none of their members changes any more. `all`: in the order in which they begin. */
function completions(world: World, all: readonly Draft[]): ReadonlyMap<Draft, readonly Id[]> {
  const completed = new Map<Draft, Id[]>()
  const lastAt = new Map(all.flatMap(({ own }, index) => own.map((id) => [id, index] as const)))
  for (const id of groupIds(world)) {
    const after = world.after.groups.get(id)
    if (after === undefined) continue
    const members = [...after.members, ...(world.before.groups.get(id)?.members ?? [])]
    const final = all[Math.max(-1, ...members.map((member) => lastAt.get(member.id) ?? -1))]
    if (final !== undefined) completed.set(final, [...(completed.get(final) ?? []), id])
  }
  return completed
}

function sorted(ids: readonly Id[]): readonly Id[] {
  return [...new Set(ids)].toSorted(byCodeUnits)
}

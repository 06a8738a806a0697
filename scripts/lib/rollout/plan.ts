/** Changes → rollout, or the reasons why there is none. Pure. */
import type { NewGuest, PerHost, Renderer } from '../../../renderers/renderer.ts'
import { canonicalDigest, byCodeUnits } from '../bundle/canonical.ts'
import type { Change } from '../bundle/change.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { announced, announcedClaims } from './ordering/announced.ts'
import { canaries, canaryClaims, passageClaims } from './ordering/canary.ts'
import { cells } from './ordering/cells.ts'
import { claimsOf, type Claims } from './safety/claims.ts'
import { companyOf } from './steps/company.ts'
import { deferred } from './ordering/deferred.ts'
import { type Draft, drafts } from './steps/draft.ts'
import { grouped } from './grouped.ts'
import { waysIn } from './safety/management-path.ts'
import { foundations, isOfNewGuest, newGuestsIn } from './steps/new-guests.ts'
import { newcomerClaims } from './ordering/newcomers.ts'
import type { Order } from './planner-options.ts'
import { otherCarriers } from './steps/other-carrier.ts'
import { precedenceOf } from './ordering/precedence.ts'
import { readdressedClaims, readdressedIn } from './ordering/readdressed.ts'
import { noWay, sortedRefusals } from './refusal.ts'
import type { ByHand, Made, Plan, Refusal, Step } from './rollout.ts'
import { type Assembled, assembled } from './steps/assembled.ts'
import { orderOfSteps } from './ordering/order-of-steps.ts'
import { withRollbacks } from './steps/rollback.ts'
import { refusePostponed } from './steps/restarts.ts'
import { sharedSecret } from './steps/shared-secret.ts'
import { strandsOf, type Strand } from './ordering/strands.ts'
import { transitionOf, type Way } from './steps/transition.ts'
import { packIntoWaves } from './ordering/pack-into-waves.ts'
import { withheld } from './steps/withheld.ts'
import { bundleOf, type World, worldOf } from './world.ts'

export type Planned =
  | Extract<Plan, { readonly kind: 'refused' }>
  /** `strands`: the same steps, by what has to keep its order. */
  | (Extract<Plan, { readonly kind: 'rollout' }> & { readonly strands: readonly Strand[] })

/**
 * The order in which the hosts get from one rendering to the other such that no group that works falls below its minimum.
 * `changes`: what differs between the two; `renderers`: asked how their services pass from old to new settings.
 */
export function plan(
  before: Rendering,
  after: Rendering,
  changes: readonly Change[],
  renderers: readonly Renderer[],
  order: Order,
): Planned {
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  const moved = otherCarriers(before, after, carriers)
  if (moved.length > 0) return { kind: 'refused', refusals: moved }
  const ways = waysOf(before, after, changes, renderers, order.lost)
  const byHand = toDoFirst(ways, order)
  const later = byHand.map(({ service }) => service)
  const both = worldOf(before, withheld(before, after, later), order.lost)
  const guests = toMake(before, after, order)
  const now = changes.filter((change) => !later.includes(change.service) && !isOfNewGuest(change, guests))
  const { refusals, steps } = draftAll(both, now, ways, order)
  if (refusals.length > 0) return { kind: 'refused', refusals: sortedRefusals(refusals) }
  const precedence = precedenceOf(both, steps, order.last)
  const usual = orderOfSteps(precedence)
  const { claims, ...result } = inWaves(both, deferred(both, usual, precedence, order) ?? usual, order)
  if (result.refusals.length > 0) return { kind: 'refused', refusals: sortedRefusals(result.refusals) }
  const waves = withRollbacks(result.waves, { before, after }, renderers)
  return { kind: 'rollout', rollout: signed(after.lab, waves, byHand, guests), strands: strandsOf(waves, claims) }
}

/** How every service that changes gets from the old settings to the new ones, sorted by service. */
function waysOf(
  before: Rendering,
  after: Rendering,
  changes: readonly Change[],
  renderers: readonly Renderer[],
  lost: readonly string[] = [],
): ReadonlyMap<string, Way> {
  const services = [...new Set(changes.map(({ service }) => service))].toSorted(byCodeUnits)
  return new Map(services.map((service) => [service, transitionOf(before, after, service, renderers, lost)]))
}

/** What a person has to do before these services can follow, while all others go on. */
function toDoFirst(ways: ReadonlyMap<string, Way>, { settled = [] }: Order): readonly ByHand[] {
  return [...ways].flatMap(([service, way]) => {
    if (way.kind !== 'by-hand' || way.rest === 'waits' || settled.includes(service)) return []
    return [{ service, why: way.why, manual: way.manual }]
  })
}

/** Steps in order, put into waves and counted; `claims`: in the order of the waves. */
function inWaves(
  both: World,
  inOrder: readonly Draft[],
  order: Order,
): Assembled & { readonly claims: readonly Claims[] } {
  const hosts = cells(both)
  const ways = waysIn(both, inOrder)
  const behind = canaries(inOrder, ways)
  const viaOf = (host: string) =>
    [both.before, both.after].flatMap(({ rendering }) => bundleOf(rendering, host)?.way.via ?? [])
  const joining = newcomerClaims(both, inOrder)
  const under = foundations(both)
  const sent = announced(both, inOrder)
  const readdressed = readdressedIn(both, inOrder)
  const claims = new Map(
    inOrder.map((draft) => {
      const touched = ways.get(draft) ?? []
      const company = companyOf(both, draft, touched.length > 0)
      return [
        draft,
        new Map([
          ...claimsOf(both, hosts, draft, company, under(draft)),
          ...joining(draft),
          ...canaryClaims(draft, behind),
          ...passageClaims(touched, viaOf),
          ...announcedClaims(draft, sent),
          ...readdressedClaims(draft, readdressed),
        ]),
      ]
    }),
  )
  const numbers = packIntoWaves([...claims.values()])
  const byWave = [
    ...grouped(
      inOrder.map((draft, index) => ({ draft, wave: numbers[index] ?? 0 })),
      ({ wave }) => wave,
    ),
  ]
  const ordered = byWave.toSorted(([a], [b]) => a - b).map(([, each]) => each.map(({ draft }) => draft))
  return { ...assembled(both, ordered, order), claims: ordered.flat().map((draft) => claims.get(draft)!) }
}

/** The steps, and the services that know no way from old to new. */
function draftAll(both: World, changes: readonly Change[], ways: ReadonlyMap<string, Way>, order: Order) {
  const sorted = changes.toSorted((a, b) => byCodeUnits(a.host, b.host) || byCodeUnits(a.path, b.path))
  const refusals: Refusal[] = []
  const steps: Draft[] = []
  const byService = grouped(sorted, (change) => change.service)
  for (const [service, way] of ways) {
    const own = byService.get(service)
    if (own === undefined) continue
    const { part, host } = own[0] as Change
    if (way.kind === 'refuse' || (way.kind === 'by-hand' && order.settled?.includes(service) !== true)) {
      refusals.push(noWay(service, part, host, way.why, way.manual))
      continue
    }
    const moves = way.kind === 'lockstep' ? way.moves : []
    const shared = sharedSecret(both.before.rendering, both.after.rendering, service, moves)
    if (shared !== null) {
      refusals.push(shared)
      continue
    }
    const told = way.kind === 'rolling' ? (way.effects ?? {}) : {}
    const first = way.kind === 'rolling' ? (way.first ?? null) : null
    const more = {
      moves,
      first,
      spared: order.postponeRestarts === true,
      ...(order.stores === undefined ? {} : { stores: order.stores }),
    }
    const made = drafts(both, own, order.last, told, way.kind === 'unlike' ? way.because : null, more)
    refusals.push(...made.filter(isUnknown).map((draft) => unknownWay(draft)))
    refusals.push(...made.flatMap(refusePostponed))
    steps.push(...made)
  }
  return { refusals, steps }
}

/** What a whole cluster shares cannot go one host at a time, and nobody can say what the old settings meant. */
function isUnknown(draft: Draft): boolean {
  return draft.unlike !== null && draft.reach === 'cluster' && draft.kind === 'changed'
}

function unknownWay(draft: Draft): Refusal {
  const host = draft.writes[0]?.host ?? ''
  const why = `${draft.unlike}, and the files of ${draft.part} change on all hosts at once`
  return noWay(
    draft.service,
    draft.part,
    host,
    why,
    'deploy the unchanged definition with the older version, or make the change by hand',
  )
}

/** Guests that do not exist yet, as far as anybody said. */
function toMake(before: Rendering, after: Rendering, { existing = [], lost = [] }: Order): PerHost<NewGuest> {
  const known = new Set([...existing, ...lost])
  return Object.fromEntries(Object.entries(newGuestsIn(before, after)).filter(([host]) => !known.has(host)))
}

function signed(
  lab: string,
  steps: readonly (readonly Step[])[],
  byHand: readonly ByHand[],
  guests: PerHost<NewGuest>,
) {
  const makes = Object.entries(guests).map(([host, { title }]): Made => ({ host, what: title }))
  const rollout = {
    format: 1,
    lab,
    waves: steps,
    ...(byHand.length > 0 ? { byHand } : {}),
    ...(makes.length > 0 ? { makes } : {}),
  } as const
  return { ...rollout, digest: canonicalDigest(rollout) }
}

/** From what the hosts say to the rollout that will be carried out, or the reason why none may be. */
import { compare } from '../../bundle/compare.ts'
import type { Change } from '../../bundle/change.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { refusedRun } from '../../failure.ts'
import type { Order } from '../../rollout/planner-options.ts'
import { plan, type Planned } from '../../rollout/plan.ts'
import { acceptedTogether } from '../../rollout/refusal.ts'
import type { Refusal, Rollout } from '../../rollout/rollout.ts'
import { withheld } from '../../rollout/steps/withheld.ts'
import { adoptedOf } from '../state/adopted.ts'
import { withEquivalent } from '../state/equivalent-files.ts'
import { assess, liveSerials, noSecrets, type Assessment } from '../state/assess.ts'
import { asJoined } from '../cluster/as-joined.ts'
import { formationOf, membersAreThere, refuseHalf } from '../cluster/formation.ts'
import { existingGuests } from '../guests/unmade.ts'
import { storesOf } from '../state/stores.ts'
import { refuseDisabled } from '../state/disabled.ts'
import { heldRendering } from '../state/held.ts'
import { markedAnew } from '../state/marked-anew.ts'
import type { Facts } from '../state/facts.ts'
import { refuseBlockedTraffic } from './refusals/refuse-blocked-traffic.ts'
import { refuseDamage } from './refusals/refuse-damage.ts'
import { refuseOtherHostName, refuseOtherNodeAddress } from './refusals/refuse-wrong-identity.ts'
import { refuseOtherStorage } from './refusals/refuse-other-storage.ts'
import { refuseRisks } from './refusals/refuse-risks.ts'
import { refuseWithoutKey } from './refusals/refuse-without-key.ts'
import { assumed, withDone, withKept } from '../state/assumed-state.ts'
import { onlyAsked } from '../only.ts'
import type { DeployRequest } from '../request.ts'
import { refuseWithoutSystemd } from './refusals/refuse-without-systemd.ts'
import type { Run } from './run.ts'
import { refuseOutside, refuseUnmanaged } from './refusals/refuse-unmanaged-files.ts'
import { runningParts } from '../state/running.ts'
import { serialPaths } from '../state/survey.ts'
import { settledByHand } from '../step/done-by-hand.ts'
import type { Course } from '../step/course.ts'

/** Throws a FailureError: foreign or edited files, no safe order, or not the rollout that was reviewed. */
export async function agree(run: Run, said: ReadonlyMap<string, Facts>): Promise<Course> {
  const { session, renderers, without, progress, secrets } = run
  const written = heldRendering(run.target.lab, said.values())
  const target = onlyAsked(run, written, said.keys())
  const before = markedAnew(written, target, renderers)
  const formation = formationOf(before, target, renderers, said)
  refuseHalf(formation, run.only)
  await refuseOtherHostName(run, formation)
  const facts = asJoined(said, formation)
  refuseOutside(run)
  const paths = serialPaths(target)
  const serials = liveSerials(facts, Object.fromEntries(Object.entries(paths).map(([path, { id }]) => [path, id])))
  const all = compare(before, target).filter(({ host }) => facts.has(host))
  const live = Object.fromEntries(Object.entries(serials).map(([id, number]) => [id, Math.max(1, number)]))
  const assessed = assess(facts, target, all, secrets, live, run.override)
  const found = await withEquivalent(session, facts, target, assessed, secrets, live)
  progress.adopted = adoptedOf(facts, found)
  const settled = [
    ...(await settledByHand(session, before, target, run)),
    ...membersAreThere(before, target, renderers, said),
  ]
  // A run that was killed on the way has changed its file already.
  const touched = formation === null ? settled : [...settled, formation.service]
  const ours = withoutLeft(withoutSettled(found, target, touched), all)
  await refuseUnmanaged(run, { facts, target, found: ours, isForming: formation !== null })
  const running = await runningParts(session, facts, run.target)
  const side = (held: Rendering) => assumed(held, run.target, running, without)
  const sides = { before: withDone(side(before), run.target, settled), after: side(target) }
  const answering = [...facts.values()].filter(({ unmade }) => unmade !== true).map(({ host }) => host)
  const existing = [...answering, ...existingGuests(facts, target)]
  const known = { settled, stores: storesOf(facts), existing }
  const kept = { ...sides, before: withKept(sides.before, found.kept) }
  const { rollout, strands } = planned({ ...run, last: orderLast(run, facts) }, kept, found.changes, known)
  refuseWithoutSystemd(facts, rollout)
  refuseUnreviewed(run, rollout, sides, all, known)
  await refuseDisabled(session, target, rollout, progress.adopted)
  await refuseWithoutKey(session, target, rollout)
  await refuseRisks(run, written, target)
  const later = (rollout.byHand ?? []).map(({ service }) => service)
  const course: Course = {
    rollout,
    strands,
    formation,
    before: before.hosts,
    formerWays: run.formerWays ?? {},
    running,
    assumed: sides.before.hosts,
    target: withheld(before, target, later),
    secrets: secrets ?? noSecrets,
    serials,
    serialPaths: paths,
    facts,
    kept: found.kept,
    lost: new Set(without),
    oldBytes: null,
    // Where something is left to do nobody is at the commit yet.
    done: new Map(),
    commit: later.length > 0 ? null : run.commit,
    at: new Date(run.clock.now()).toISOString(),
  }
  refuseOtherStorage(course)
  await refuseOtherNodeAddress(run, course)
  const checked = await refuseDamage(run, course)
  await refuseBlockedTraffic(run, checked)
  progress.rollout = rollout
  return checked
}

/** A host whose update has stopped comes first, because its groups are unhealthy until it has the corrected files. */
function orderLast({ last }: Run, facts: ReadonlyMap<string, Facts>): readonly string[] {
  const others = [...facts.values()].filter(({ isUpkeepOpen }) => isUpkeepOpen !== true).map(({ host }) => host)
  return others.length === facts.size ? last : others
}

/** What a person did by hand, as they were told, is no drift: the file is about to be written anew. */
function withoutSettled(found: Assessment, target: Rendering, settled: readonly string[]): Assessment {
  const isSettled = (host: string, path: string) =>
    target.hosts[host]?.parts.some(
      ({ service, files }) => settled.includes(service) && files.some((file) => file.path === path),
    ) === true
  return { ...found, drifted: found.drifted.filter(({ host, path }) => !isSettled(host, path)) }
}

/** What stays on its host as it is may have been edited there. */
function withoutLeft(found: Assessment, changes: readonly Change[]): Assessment {
  const left = new Set(changes.flatMap(({ host, path, stays }) => (stays === true ? [`${host}:${path}`] : [])))
  return { ...found, drifted: found.drifted.filter(({ host, path }) => !left.has(`${host}:${path}`)) }
}

/** Both sides, with what counts as being there. */
interface Sides {
  readonly before: Rendering
  readonly after: Rendering
}

/** What only the hosts can tell the planner. */
type Known = Pick<Order, 'settled' | 'stores' | 'existing'>

function planned(
  request: DeployRequest,
  { before, after }: Sides,
  changes: readonly Change[],
  known: Known,
): Extract<Planned, { readonly kind: 'rollout' }> {
  const { renderers, last, acceptOutage, without: lost, postponeRestarts = false } = request
  const result = plan(before, after, changes, renderers, { last, acceptOutage, lost, postponeRestarts, ...known })
  if (result.kind === 'rollout') return result
  throw refusedRun(
    `no safe order exists: ${result.refusals.map(({ why }) => why).join('; ')}`,
    result.refusals.map(({ part, host }) => `${part} on ${host}`).join(', '),
    nextFor(result.refusals),
  )
}

/** Each outage has to be accepted, not one of them. */
function nextFor(refusals: readonly Refusal[]): string {
  const ways = [...new Set(refusals.flatMap(({ waysOut }) => waysOut))]
  const together = acceptedTogether(refusals)
  if (together === null) return ways.join('; or ')
  return [...ways.filter((way) => !way.includes('--accept-outage')), together].join('; or ')
}

/** Steps that turned out to be nothing to do may be missing: the reviewed rollout is the one of all changes. */
function refuseUnreviewed(
  request: DeployRequest,
  rollout: Rollout,
  sides: Sides,
  all: readonly Change[],
  known: Known,
): void {
  const { reviewed } = request
  if (reviewed === null || reviewed === rollout.digest) return
  const asReviewed = { ...request, postponeRestarts: false }
  // Whoever reviewed it could not ask the nodes whether they share /etc/pve, nor which guests exist.
  const { stores, existing, settled } = known
  const orders = [known, { settled, existing }, { settled, stores }, { settled }] as readonly Known[]
  if (orders.some((order) => planned(asReviewed, sides, all, order).rollout.digest === reviewed)) return
  const steps = rollout.waves
    .flat()
    .map(({ id, part, writes }) => `${id} ${part} on ${writes.map(({ host }) => host).join(', ')}`)
  throw refusedRun(
    `this is not the rollout that was reviewed: ${rollout.digest.slice(0, 12)} instead of ${reviewed.slice(0, 12)}; it would do ${steps.join('; ') || 'nothing'}`,
    '--reviewed',
    'look at "quorate plan" again, and deploy with its digest',
  )
}

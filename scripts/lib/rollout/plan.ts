/** The planner turns changes into a rollout, or into the reasons why no safe rollout exists. Pure. */
import type { GuestCreationPlan, PerHost, Renderer } from '../../../renderers/renderer.ts'
import { canonicalSha256, compareCodeUnits } from '../bundle/canonical.ts'
import type { FileChange } from '../bundle/file-change.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { findNewVipSteps, newVipClaims } from './ordering/new-virtual-ips.ts'
import { findCanarySteps, canaryClaims, jumpHostClaims } from './ordering/canary.ts'
import { computeHostCells } from './ordering/cells.ts'
import { computeStepClaims, type StepClaims } from './safety/claims.ts'
import { stepMergeKey } from './steps/merge-key.ts'
import { findSafeStepOrder } from './ordering/find-safe-order.ts'
import { type DraftStep, draftServiceSteps } from './steps/draft.ts'
import { groupByKey } from './group-by-key.ts'
import { findSshAccessChanges } from './safety/ssh-access.ts'
import { createGuestPrerequisiteLookup, isNewGuestConfig, findNewGuests } from './steps/new-guests.ts'
import { newGroupClaims } from './ordering/new-groups.ts'
import type { PlannerOptions } from './planner-options.ts'
import { findCarrierChangeRefusals } from './steps/carrier-change.ts'
import { buildStepPrecedence } from './ordering/precedence.ts'
import { guestReaddressClaims, findGuestReaddressSteps } from './ordering/guest-address-changes.ts'
import { unsafeChangeRefusal, sortRefusals } from './refusals.ts'
import type { RolloutManualTask, GuestToCreate, RolloutPlan, PlanRefusal, Step } from './rollout.ts'
import { type FinalizedWaves, finalizeSteps } from './steps/finalize-steps.ts'
import { sortStepsByPrecedence } from './ordering/sort-steps.ts'
import { addRollbackInfo } from './steps/rollback.ts'
import { refusePostponedRestarts } from './steps/guest-restarts.ts'
import { findSharedSecretRefusal } from './steps/shared-secret.ts'
import { splitIntoIndependentStrands, type StepStrand } from './ordering/strands.ts'
import { resolveServiceTransition, type PlannedTransition } from './steps/transition.ts'
import { packIntoWaves } from './ordering/pack-into-waves.ts'
import { withholdServiceChanges } from './steps/withhold-services.ts'
import { findHostBundle, type PlannerModel, buildPlannerModel } from './planner-model.ts'

export type PlannerResult =
  | Extract<RolloutPlan, { readonly kind: 'refused' }>
  /** `strands` has the same steps, grouped into sequences that are independent of each other. */
  | (Extract<RolloutPlan, { readonly kind: 'rollout' }> & { readonly strands: readonly StepStrand[] })

/**
 * Orders the steps from one rendering to the other so that no working group falls below its minimum. `changes` is the
 * difference between the two. The `renderers` define how each service moves from its old settings to its new ones.
 */
export function planRollout(
  before: Rendering,
  after: Rendering,
  changes: readonly FileChange[],
  renderers: readonly Renderer[],
  options: PlannerOptions,
): PlannerResult {
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  const carrierRefusals = findCarrierChangeRefusals(before, after, carriers)
  if (carrierRefusals.length > 0) return { kind: 'refused', refusals: carrierRefusals }
  const transitions = serviceTransitions(before, after, changes, renderers, options.lost)
  const byHand = pendingManualTasks(transitions, options)
  const postponed = byHand.map(({ service }) => service)
  const model = buildPlannerModel(before, withholdServiceChanges(before, after, postponed), options.lost)
  const guests = guestsToCreate(before, after, options)
  const currentChanges = changes.filter(
    (change) => !postponed.includes(change.service) && !isNewGuestConfig(change, guests),
  )
  const { refusals, steps } = draftAllSteps(model, currentChanges, transitions, options)
  if (refusals.length > 0) return { kind: 'refused', refusals: sortRefusals(refusals) }
  const precedence = buildStepPrecedence(model, steps, options.last)
  const defaultOrder = sortStepsByPrecedence(precedence)
  const { claims, ...result } = buildWaves(
    model,
    findSafeStepOrder(model, defaultOrder, precedence, options) ?? defaultOrder,
    options,
  )
  if (result.refusals.length > 0) return { kind: 'refused', refusals: sortRefusals(result.refusals) }
  const waves = addRollbackInfo(result.waves, { before, after }, renderers)
  return {
    kind: 'rollout',
    rollout: buildRollout(after.lab, waves, byHand, guests),
    strands: splitIntoIndependentStrands(waves, claims),
  }
}

/** The transition of every changed service, sorted by service. */
function serviceTransitions(
  before: Rendering,
  after: Rendering,
  changes: readonly FileChange[],
  renderers: readonly Renderer[],
  lost: readonly string[] = [],
): ReadonlyMap<string, PlannedTransition> {
  const services = [...new Set(changes.map(({ service }) => service))].toSorted(compareCodeUnits)
  return new Map(
    services.map((service) => [service, resolveServiceTransition(before, after, service, renderers, lost)]),
  )
}

/** The manual tasks that some services wait for while all other services are deployed. */
function pendingManualTasks(
  transitions: ReadonlyMap<string, PlannedTransition>,
  { settled = [] }: PlannerOptions,
): readonly RolloutManualTask[] {
  return [...transitions].flatMap(([service, transition]) => {
    if (transition.kind !== 'by-hand' || transition.rest === 'waits' || settled.includes(service)) return []
    return [{ service, why: transition.why, manual: transition.manual }]
  })
}

/** Packs ordered steps into waves and numbers them. `claims` in the result is in wave order. */
function buildWaves(
  model: PlannerModel,
  ordered: readonly DraftStep[],
  options: PlannerOptions,
): FinalizedWaves & { readonly claims: readonly StepClaims[] } {
  const cellMap = computeHostCells(model)
  const accessChanges = findSshAccessChanges(model, ordered)
  const canaryByStep = findCanarySteps(ordered, accessChanges)
  const jumpHostsFor = (host: string) =>
    [model.before, model.after].flatMap(({ rendering }) => findHostBundle(rendering, host)?.way.via ?? [])
  const joinClaims = newGroupClaims(model, ordered)
  const prerequisites = createGuestPrerequisiteLookup(model)
  const newVips = findNewVipSteps(model, ordered)
  const readdressed = findGuestReaddressSteps(model, ordered)
  const claims = new Map(
    ordered.map((draft) => {
      const touched = accessChanges.get(draft) ?? []
      const claimMode = stepMergeKey(model, draft, touched.length > 0)
      return [
        draft,
        new Map([
          ...computeStepClaims(model, cellMap, draft, claimMode, prerequisites(draft)),
          ...joinClaims(draft),
          ...canaryClaims(draft, canaryByStep),
          ...jumpHostClaims(touched, jumpHostsFor),
          ...newVipClaims(draft, newVips),
          ...guestReaddressClaims(draft, readdressed),
        ]),
      ]
    }),
  )
  const waveIndexes = packIntoWaves([...claims.values()])
  const byWave = [
    ...groupByKey(
      ordered.map((draft, index) => ({ draft, wave: waveIndexes[index] ?? 0 })),
      ({ wave }) => wave,
    ),
  ]
  const waveDrafts = byWave.toSorted(([a], [b]) => a - b).map(([, entries]) => entries.map(({ draft }) => draft))
  return { ...finalizeSteps(model, waveDrafts, options), claims: waveDrafts.flat().map((draft) => claims.get(draft)!) }
}

/** Returns the draft steps, and a refusal for each service that has no safe transition. */
function draftAllSteps(
  model: PlannerModel,
  changes: readonly FileChange[],
  transitions: ReadonlyMap<string, PlannedTransition>,
  options: PlannerOptions,
) {
  const sorted = changes.toSorted((a, b) => compareCodeUnits(a.host, b.host) || compareCodeUnits(a.path, b.path))
  const refusals: PlanRefusal[] = []
  const steps: DraftStep[] = []
  const byService = groupByKey(sorted, (change) => change.service)
  for (const [service, transition] of transitions) {
    const serviceChanges = byService.get(service)
    if (serviceChanges === undefined) continue
    const { part, host } = serviceChanges[0] as FileChange
    if (
      transition.kind === 'refuse' ||
      (transition.kind === 'by-hand' && options.settled?.includes(service) !== true)
    ) {
      refusals.push(unsafeChangeRefusal(service, part, host, transition.why, transition.manual))
      continue
    }
    const moves = transition.kind === 'lockstep' ? transition.moves : []
    const shared = findSharedSecretRefusal(model.before.rendering, model.after.rendering, service, moves)
    if (shared !== null) {
      refusals.push(shared)
      continue
    }
    const overrides = transition.kind === 'rolling' ? (transition.effects ?? {}) : {}
    const first = transition.kind === 'rolling' ? (transition.first ?? null) : null
    const extra = {
      moves,
      first,
      spared: options.postponeRestarts === true,
      ...(options.stores === undefined ? {} : { stores: options.stores }),
    }
    const drafted = draftServiceSteps(
      model,
      serviceChanges,
      options.last,
      overrides,
      transition.kind === 'unlike' ? transition.because : null,
      extra,
    )
    refusals.push(...drafted.filter(hasUnknownTransition).map((draft) => unknownTransitionRefusal(draft)))
    refusals.push(...drafted.flatMap(refusePostponedRestarts))
    steps.push(...drafted)
  }
  return { refusals, steps }
}

/**
 * A cluster-wide part cannot change one host at a time, which would be required because its old settings cannot be
 * interpreted.
 */
function hasUnknownTransition(draft: DraftStep): boolean {
  return draft.unlike !== null && draft.reach === 'cluster' && draft.kind === 'changed'
}

function unknownTransitionRefusal(draft: DraftStep): PlanRefusal {
  const host = draft.writes[0]?.host ?? ''
  const why = `${draft.unlike}, and the files of ${draft.part} change on all hosts at once`
  return unsafeChangeRefusal(
    draft.service,
    draft.part,
    host,
    why,
    'deploy the unchanged lab with the older version of quorate, or make the change manually',
  )
}

/** The guests that are not known to exist yet. */
function guestsToCreate(
  before: Rendering,
  after: Rendering,
  { existing = [], lost = [] }: PlannerOptions,
): PerHost<GuestCreationPlan> {
  const known = new Set([...existing, ...lost])
  return Object.fromEntries(Object.entries(findNewGuests(before, after)).filter(([host]) => !known.has(host)))
}

function buildRollout(
  lab: string,
  steps: readonly (readonly Step[])[],
  byHand: readonly RolloutManualTask[],
  guests: PerHost<GuestCreationPlan>,
) {
  const makes = Object.entries(guests).map(([host, { title }]): GuestToCreate => ({ host, what: title }))
  const rollout = {
    format: 1,
    lab,
    waves: steps,
    ...(byHand.length > 0 ? { byHand } : {}),
    ...(makes.length > 0 ? { makes } : {}),
  } as const
  return { ...rollout, digest: canonicalSha256(rollout) }
}

/** The planner turns changes into a rollout, or into the reasons why no safe rollout exists. Pure. */
import type { GuestCreationPlan, PerHost, Renderer } from '../../../renderers/renderer.ts'
import { sha256OfCanonicalJson } from '../bundle/canonical.ts'
import { compareStringsByCodeUnit, groupByKey, unique } from '../../../renderers/shared/collections.ts'
import type { FileChange } from '../bundle/file-change.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { findNewVirtualIpSteps, newVirtualIpOrderingLocks } from './ordering/new-virtual-ips.ts'
import { batchGuestSteps } from './ordering/batches.ts'
import { canaryOrderingLocks, jumpHostOrderingLocks } from './ordering/canary.ts'
import { computeIndependentHostCells } from './ordering/cells.ts'
import { relatedGuestOrderingLocks } from './ordering/related-guests.ts'
import { computeStepResourceLocks, relaxLocksForBatch, type StepLocks } from './safety/claims.ts'
import { rolloutStepMergeKey } from './steps/merge-key.ts'
import { findSafeStepOrder } from './ordering/find-safe-order.ts'
import { draftRolloutStepsForService, type DraftStep } from './steps/draft.ts'
import { findSshAccessChanges } from './safety/ssh-access.ts'
import { createNewGuestPrerequisiteLookup, isNewGuestConfig, findNewGuests } from './steps/new-guests.ts'
import { newQuorumOrderingLocks } from './ordering/new-groups.ts'
import type { PlannerOptions } from './planner-options.ts'
import { findNetworkCarrierChangeRefusals } from './steps/carrier-change.ts'
import { buildStepOrderingRules } from './ordering/precedence.ts'
import { guestIpChangeOrderingLocks, findGuestIpChangeSteps } from './ordering/guest-address-changes.ts'
import { sortRolloutRefusals } from './refusals.ts'
import type { RolloutManualTask, GuestToCreate, RolloutPlan, RolloutPlanRefusal, Step } from './rollout.ts'
import { finalizeDraftRolloutSteps, type FinalizedRolloutWaves } from './steps/finalize-steps.ts'
import { assignRetryPhases } from './ordering/retried-steps.ts'
import { sortStepsByOrderingRules } from './ordering/sort-steps.ts'
import { findReloadChecks } from './steps/reload-checks.ts'
import { addRollbackScopesToSteps } from './steps/rollback.ts'
import { refusePostponingVitalGuestRestart } from './steps/guest-restarts.ts'
import { findMultiHostSecretChangeRefusal } from './steps/shared-secret.ts'
import { splitIntoIndependentStepSequences, type StepSequence } from './ordering/step-sequences.ts'
import { assumeGuestsWithoutCloudInit, resolveTransition, type PlannedTransition } from './steps/transition.ts'
import { packStepsIntoParallelWaves } from './ordering/pack-into-waves.ts'
import { keepServicesAtOldRevision } from './steps/withhold-services.ts'
import { findRenderedHostBundle, buildRolloutPlannerModel, type PlannerModel } from './planner-model.ts'
import { omitFilesOfOtherGuests } from './steps/other-guests.ts'
import { unsafeChangeRefusal } from './unsafe-change-refusal.ts'

export type RolloutPlannerResult =
  | Extract<RolloutPlan, { readonly kind: 'refused' }>
  /** `sequences` has the same steps, grouped into sequences that are independent of each other. */
  | (Extract<RolloutPlan, { readonly kind: 'rollout' }> & { readonly sequences: readonly StepSequence[] })

/**
 * Orders the steps from one rendering to the other so that no working group falls below its minimum. `changes` is the
 * difference between the two. The `renderers` define how each service moves from its old settings to its new ones.
 */
export function planRollout(
  deployed: LabRendering,
  after: LabRendering,
  allChanges: readonly FileChange[],
  renderers: readonly Renderer[],
  options: PlannerOptions,
): RolloutPlannerResult {
  const { before, changes } = omitFilesOfOtherGuests(deployed, after, allChanges)
  const carriers = renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service)
  const carrierRefusals = findNetworkCarrierChangeRefusals(before, after, carriers)
  if (carrierRefusals.length > 0) return { kind: 'refused', refusals: carrierRefusals }
  const transitions = serviceTransitions(before, after, changes, renderers, options)
  const byHand = pendingManualTasks(transitions, options)
  const postponed = byHand.map(({ service }) => service)
  const guests = guestsToCreate(before, after, options)
  const model = buildRolloutPlannerModel(
    before,
    keepServicesAtOldRevision(before, after, postponed),
    options.lost,
    Object.keys(guests),
  )
  const currentChanges = changes.filter(
    (change) => !postponed.includes(change.service) && !isNewGuestConfig(change, guests),
  )
  const { refusals, steps } = draftAllSteps(model, currentChanges, transitions, renderers, options)
  if (refusals.length > 0) return { kind: 'refused', refusals: sortRolloutRefusals(refusals) }
  const precedence = buildStepOrderingRules(model, steps, options.last)
  const byRisk = sortStepsByOrderingRules(precedence)
  const phases = assignRetryPhases(model, byRisk, precedence, options)
  const defaultOrder = byRisk.toSorted((a, b) => (phases.get(a) ?? 0) - (phases.get(b) ?? 0))
  const { claims, ...result } = buildWaves(
    model,
    findSafeStepOrder(model, defaultOrder, precedence, options) ?? defaultOrder,
    phases,
    renderers,
    options,
  )
  if (result.refusals.length > 0) return { kind: 'refused', refusals: sortRolloutRefusals(result.refusals) }
  const waves = addRollbackScopesToSteps(result.waves, { before, after }, renderers)
  return {
    kind: 'rollout',
    rollout: buildRollout(after.lab, waves, byHand, guests),
    sequences: splitIntoIndependentStepSequences(waves, claims),
  }
}

/** Returns how each changed service moves from its old settings to its new ones, sorted by service. */
function serviceTransitions(
  before: LabRendering,
  after: LabRendering,
  changes: readonly FileChange[],
  renderers: readonly Renderer[],
  { lost = [], undoneSteps, liveGuestSettings }: PlannerOptions,
): ReadonlyMap<string, PlannedTransition> {
  const services = unique(changes.map(({ service }) => service)).toSorted(compareStringsByCodeUnit)
  const live = liveGuestSettings ?? (undoneSteps === undefined ? assumeGuestsWithoutCloudInit(before, after) : {})
  return new Map(
    services.map((service) => {
      const transition = resolveTransition(before, after, service, renderers, lost, live)
      const replacement = undoneSteps !== undefined && transition.kind === 'refuse' ? transition.inRollback : undefined
      return [service, replacement ?? transition]
    }),
  )
}

/** Returns the manual tasks that block some services. All other services are deployed in the meantime. */
function pendingManualTasks(
  transitions: ReadonlyMap<string, PlannedTransition>,
  { completedManualServices = [] }: PlannerOptions,
): readonly RolloutManualTask[] {
  return [...transitions].flatMap(([service, transition]) => {
    if (transition.kind !== 'by-hand' || transition.rest === 'waits' || completedManualServices.includes(service))
      return []
    const { why, manual, automatic } = transition
    return [{ service, why, manual, ...(automatic && { automatic }) }]
  })
}

/** Packs ordered steps into waves and numbers them. `claims` in the result is in wave order. */
function buildWaves(
  model: PlannerModel,
  safeOrder: readonly DraftStep[],
  retryPhases: ReadonlyMap<DraftStep, number>,
  renderers: readonly Renderer[],
  options: PlannerOptions,
): FinalizedRolloutWaves & { readonly claims: readonly StepLocks[] } {
  const cellMap = computeIndependentHostCells(model)
  const relatedGuestLocks = relatedGuestOrderingLocks(model)
  const { ordered, batchByStep } = batchGuestSteps({ model, cells: cellMap, relatedGuestLocks }, safeOrder, options)
  const accessChanges = findSshAccessChanges(model, ordered)
  const canaryLocks = canaryOrderingLocks(model, ordered, accessChanges)
  const jumpHostsFor = (host: string) =>
    [model.before, model.after].flatMap(({ rendering }) => findRenderedHostBundle(rendering, host)?.way.via ?? [])
  const joinClaims = newQuorumOrderingLocks(model, ordered)
  const prerequisites = createNewGuestPrerequisiteLookup(model)
  const newVips = findNewVirtualIpSteps(model, ordered)
  const readdressed = findGuestIpChangeSteps(model, ordered)
  const claims = new Map(
    ordered.map((draft) => {
      const touched = accessChanges.get(draft) ?? []
      const claimMode = rolloutStepMergeKey(model, draft, touched.length > 0)
      const own = computeStepResourceLocks(model, cellMap, draft, claimMode, prerequisites(draft))
      return [
        draft,
        new Map([
          ...relaxLocksForBatch(own, draft, batchByStep.get(draft)),
          ...joinClaims(draft),
          ...canaryLocks(draft),
          ...relatedGuestLocks(draft),
          ...jumpHostOrderingLocks(touched, jumpHostsFor),
          ...newVirtualIpOrderingLocks(draft, newVips),
          ...guestIpChangeOrderingLocks(draft, readdressed),
          ...(retryPhases.has(draft) ? [['retry', `phase ${retryPhases.get(draft)}`] as const] : []),
        ]),
      ]
    }),
  )
  const waveIndexes = packStepsIntoParallelWaves([...claims.values()])
  const byWave = [
    ...groupByKey(
      ordered.map((draft, index) => ({ draft, wave: waveIndexes[index] ?? 0 })),
      ({ wave }) => wave,
    ),
  ]
  const waveDrafts = byWave.toSorted(([a], [b]) => a - b).map(([, entries]) => entries.map(({ draft }) => draft))
  const reloadChecks = findReloadChecks(model, waveDrafts, renderers)
  return {
    ...finalizeDraftRolloutSteps(model, waveDrafts, options, { batchByStep, reloadChecks }),
    claims: waveDrafts.flat().map((draft) => claims.get(draft)!),
  }
}

/** Returns the draft steps, and a refusal for each service that has no safe transition. */
function draftAllSteps(
  model: PlannerModel,
  changes: readonly FileChange[],
  transitions: ReadonlyMap<string, PlannedTransition>,
  renderers: readonly Renderer[],
  options: PlannerOptions,
) {
  const sorted = changes.toSorted(
    (a, b) => compareStringsByCodeUnit(a.host, b.host) || compareStringsByCodeUnit(a.path, b.path),
  )
  const refusals: RolloutPlanRefusal[] = []
  const steps: DraftStep[] = []
  const byService = groupByKey(sorted, (change) => change.service)
  for (const [service, transition] of transitions) {
    const serviceChanges = byService.get(service)
    if (serviceChanges === undefined) continue
    const { part, host } = serviceChanges[0] as FileChange
    if (
      transition.kind === 'refuse' ||
      (transition.kind === 'by-hand' && options.completedManualServices?.includes(service) !== true)
    ) {
      refusals.push(unsafeChangeRefusal(service, part, host, transition.why, transition.manual))
      continue
    }
    const moves = transition.kind === 'lockstep' ? transition.moves : []
    const shared = findMultiHostSecretChangeRefusal(model.before.rendering, model.after.rendering, service, moves)
    if (shared !== null && renderers.find((renderer) => renderer.service === service)?.hasIndependentSecrets !== true) {
      refusals.push(shared)
      continue
    }
    const overrides = transition.kind === 'rolling' ? (transition.effects ?? {}) : {}
    const preparation = transition.kind === 'rolling' ? (transition.first ?? null) : null
    const extra = {
      moves,
      preparation,
      postponeRestarts: options.postponeRestarts === true,
      stoppedGuests: options.stoppedGuests ?? [],
      undoneSteps: options.undoneSteps ?? [],
      ...(options.pmxcfsByHost === undefined ? {} : { pmxcfsByHost: options.pmxcfsByHost }),
    }
    const drafted = draftRolloutStepsForService(
      model,
      serviceChanges,
      options.last,
      overrides,
      transition.kind === 'unexplained' ? transition.reason : null,
      extra,
    )
    refusals.push(...drafted.filter(hasUnknownTransition).map((draft) => unknownTransitionRefusal(draft)))
    refusals.push(...drafted.flatMap(refusePostponingVitalGuestRestart))
    steps.push(...drafted)
  }
  return { refusals, steps }
}

/**
 * Whether the step changes a cluster-wide part whose old settings cannot be interpreted. Such a change is safe only one
 * host at a time, but cluster-wide files change on all hosts at once.
 */
function hasUnknownTransition(draft: DraftStep): boolean {
  return draft.unknownTransition !== null && draft.reach === 'cluster' && draft.kind === 'changed'
}

function unknownTransitionRefusal(draft: DraftStep): RolloutPlanRefusal {
  const host = draft.writes[0]?.host ?? ''
  const why = `${draft.unknownTransition}, and the files of ${draft.part} change on all hosts at once`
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
  before: LabRendering,
  after: LabRendering,
  { existingHosts = [], lost = [] }: PlannerOptions,
): PerHost<GuestCreationPlan> {
  const known = new Set([...existingHosts, ...lost])
  return Object.fromEntries(Object.entries(findNewGuests(before, after)).filter(([host]) => !known.has(host)))
}

function buildRollout(
  lab: string,
  steps: readonly (readonly Step[])[],
  byHand: readonly RolloutManualTask[],
  guests: PerHost<GuestCreationPlan>,
) {
  const newGuests = Object.entries(guests).map(([host, { title }]): GuestToCreate => ({ host, what: title }))
  const rollout = {
    format: 1,
    lab,
    waves: steps,
    ...(byHand.length > 0 ? { byHand } : {}),
    ...(newGuests.length > 0 ? { makes: newGuests } : {}),
  } as const
  return { ...rollout, digest: sha256OfCanonicalJson(rollout) }
}

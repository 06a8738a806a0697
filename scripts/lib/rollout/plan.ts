/** The planner turns changes into a rollout, or into the reasons why no safe rollout exists. Pure. */
import type { GuestCreationPlan, PerHost, Renderer } from '../../../renderers/renderer.ts'
import { sha256OfCanonicalJson } from '../bundle/canonical.ts'
import {
  compareStrings,
  unique,
  unlessEmpty,
  omitUndefined,
  filterValues,
} from '../../../renderers/shared/collections.ts'
import type { FileChange } from '../bundle/compare.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { orderApplications } from './ordering/applications/order.ts'
import { scheduleCreations } from './ordering/creation-overlap.ts'
import { findSafeStepOrder } from './ordering/find-safe-order.ts'
import { displaceContainers } from './steps/displaced-containers.ts'
import { draftRolloutStepsForService, type DraftStep, type PlannedTransition } from './steps/draft.ts'
import { isNewGuestConfig, findNewGuests } from './steps/new-guests.ts'
import type { PlannerOptions } from './planner-options.ts'
import {
  findNetworkCarrierChangeRefusals,
  unsafeChangeRefusal,
  findUnknownTransitionRefusals,
  findPostponedRestartRefusals,
} from './refusals.ts'
import { buildStepOrderingRules, sortStepsByOrderingRules } from './ordering/precedence.ts'
import type { RolloutManualTask, RolloutPlan, PlanRefusal } from './rollout.ts'
import { finalizeDraftRolloutSteps } from './steps/finalize-steps.ts'
import { assignRetryPhases } from './ordering/retried-steps.ts'
import { addRollbackScopes } from './steps/rollback.ts'
import { findMultiHostSecretChangeRefusal } from './steps/shared-secret.ts'
import { splitIntoSequences, type StepSequence } from './ordering/step-sequences.ts'
import { assumeGuestsWithoutCloudInit, resolveTransition } from './steps/transition.ts'
import { keepServicesAtOldRevision, omitFilesOfOtherGuests } from './steps/withheld-changes.ts'
import { buildPlannerModel, type PlannerModel } from './planner-model.ts'
import { stopUnusedUnits } from './steps/unused-units.ts'
import { findNeededUnitFileRefusals } from './unit-file-refusals.ts'
import { buildWaves } from './ordering/waves.ts'
import { addRenewalChanges, findLeaseRenewals } from './steps/lease-renewals.ts'

export type PlannerResult =
  | Extract<RolloutPlan, { readonly kind: 'refused' }>
  /** `sequences` has the same steps, grouped into sequences that are independent of each other. */
  | (Extract<RolloutPlan, { readonly kind: 'rollout' }> & { readonly sequences: readonly StepSequence[] })

/** How each changed service moves from its old settings to its new ones, sorted by service. */
type Transitions = ReadonlyMap<string, PlannedTransition>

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
): PlannerResult {
  const { before, changes: fileChanges } = omitFilesOfOtherGuests(deployed, after, allChanges)
  const guests = guestsToCreate(before, after, options)
  const leaseRenewals =
    options.leaseRenewals ??
    findLeaseRenewals(before.hosts, after.hosts, renderers, options.lost).filter(
      ({ guest }) => !Object.hasOwn(guests, guest),
    )
  const changes = addRenewalChanges(fileChanges, leaseRenewals)

  const carrierRefusals = findNetworkCarrierChangeRefusals(before, after, renderers)
  if (carrierRefusals.length > 0) return { kind: 'refused', refusals: carrierRefusals }
  const transitions = serviceTransitions(before, after, changes, renderers, options)
  const byHand = pendingManualTasks(transitions, options)
  const postponed = byHand.map(({ service }) => service)
  const target = keepServicesAtOldRevision(before, after, postponed)
  const model = buildPlannerModel(before, target, options.lost, Object.keys(guests), options.downMembers)
  const due = changes.filter((change) => !postponed.includes(change.service) && !isNewGuestConfig(change, guests))
  const { refusals, steps } = draftAllSteps(model, due, transitions, renderers, { ...options, leaseRenewals })
  // A rollback leaves each unit as the undone steps found it.
  const isRollback = options.undoneSteps !== undefined
  if (!isRollback) refusals.push(...findNeededUnitFileRefusals(target, due, options.packagedUnits))
  if (refusals.length > 0) return refusedPlan(refusals)

  const applications = orderApplications(model, steps, buildStepOrderingRules(model, steps, options.last))
  const precedence = applications.rules
  const byRisk = sortStepsByOrderingRules(precedence)
  const phases = assignRetryPhases(model, byRisk, precedence, options)
  const defaultOrder = byRisk.toSorted((a, b) => (phases.get(a) ?? 0) - (phases.get(b) ?? 0))
  const order = findSafeStepOrder(model, defaultOrder, precedence, options) ?? defaultOrder
  const packed = buildWaves(model, order, phases, options, applications)
  const finalized = finalizeDraftRolloutSteps(model, packed, renderers, options, applications.explain)
  if (finalized.refusals.length > 0) return refusedPlan(finalized.refusals)

  const completed = isRollback ? finalized.waves : stopUnusedUnits(finalized.waves, before, target, options.unitOrigins)
  const waves = addRollbackScopes(displaceContainers(model, completed), { before, after }, renderers)
  const makes = unlessEmpty(scheduleCreations(model, packed.waves, guests))
  const content = omitUndefined({ format: 1, lab: after.lab, waves, byHand: unlessEmpty(byHand), makes })
  // A destruction may have no step, but --reviewed must not accept one that the review has not seen.
  const digest = sha256OfCanonicalJson(omitUndefined({ ...content, guestsToDestroy: after.guestsToDestroy }))
  const rollout = { ...content, digest }
  return { kind: 'rollout', rollout, sequences: splitIntoSequences(waves, packed.claims) }
}

/** Sorts by service, part, host and group. */
function refusedPlan(refusals: readonly PlanRefusal[]): PlannerResult {
  const key = ({ service, part, host, group }: PlanRefusal) => [service, part, host, group ?? ''].join('\n')
  return { kind: 'refused', refusals: refusals.toSorted((a, b) => compareStrings(key(a), key(b))) }
}

function serviceTransitions(
  before: LabRendering,
  after: LabRendering,
  changes: readonly FileChange[],
  renderers: readonly Renderer[],
  { lost = [], undoneSteps, liveGuestSettings }: PlannerOptions,
): Transitions {
  const services = unique(changes.map(({ service }) => service)).toSorted()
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
function pendingManualTasks(transitions: Transitions, options: PlannerOptions): readonly RolloutManualTask[] {
  const tasks: RolloutManualTask[] = []
  for (const [service, transition] of transitions) {
    if (transition.kind !== 'by-hand' || transition.rest === 'waits') continue
    if (options.completedManualServices?.includes(service)) continue
    const { why, manual, automatic } = transition
    tasks.push({ service, why, manual, ...(automatic && { automatic }) })
  }
  return tasks
}

/** Returns the draft steps, and a refusal for each service that has no safe transition. */
function draftAllSteps(
  model: PlannerModel,
  changes: readonly FileChange[],
  transitions: Transitions,
  renderers: readonly Renderer[],
  options: PlannerOptions,
) {
  const sorted = changes.toSorted((a, b) => compareStrings(a.host, b.host) || compareStrings(a.path, b.path))
  const refusals: PlanRefusal[] = []
  const steps: DraftStep[] = []
  const byService = Map.groupBy(sorted, (change) => change.service)
  for (const [service, transition] of transitions) {
    const serviceChanges = byService.get(service)
    if (serviceChanges === undefined) continue
    const isDoneByHand = options.completedManualServices?.includes(service) === true
    if (transition.kind === 'refuse' || (transition.kind === 'by-hand' && !isDoneByHand)) {
      refusals.push(unsafeChangeRefusal(serviceChanges[0]!, transition.why, transition.manual))
      continue
    }
    const moves = transition.kind === 'lockstep' ? transition.moves : []
    const shared = findMultiHostSecretChangeRefusal(model.before.rendering, model.after.rendering, service, moves)
    if (shared !== null && renderers.find((renderer) => renderer.service === service)?.hasIndependentSecrets !== true) {
      refusals.push(shared)
      continue
    }
    const drafted = draftRolloutStepsForService(model, serviceChanges, transition, options)
    refusals.push(...drafted.flatMap(findUnknownTransitionRefusals), ...drafted.flatMap(findPostponedRestartRefusals))
    steps.push(...drafted)
  }
  return { refusals, steps }
}

/** The guests that are not known to exist yet. */
function guestsToCreate(
  before: LabRendering,
  after: LabRendering,
  { existingHosts = [], lost = [] }: PlannerOptions,
): PerHost<GuestCreationPlan> {
  const known = new Set([...existingHosts, ...lost])
  return filterValues(findNewGuests(before, after), (_, host) => !known.has(host))
}

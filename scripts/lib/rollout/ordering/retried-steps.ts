/**
 * Steps that have failed before, or wait for work that has, run last, because any other step may be the correction: a
 * gateway, a DNS server, a firewall rule or a package source. Repairs of members that are down run first, and the healthy
 * members of their groups last.
 */
import { groupsOfMembers, type PlannerModel } from '../planner-model.ts'
import { findRepairSteps, listHealthyPeers, listRepairCandidates, touchesAny } from '../safety/repairs.ts'
import type { PlannerOptions } from '../planner-options.ts'
import { isPartOfApps } from '../steps/application-steps.ts'
import type { DraftStep } from '../steps/draft.ts'
import { createNeededGuestLookup } from '../steps/new-guests.ts'
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import type { StepOrderingRules } from './precedence.ts'

/**
 * A guest has to exist before the steps that prepare the installation of its packages. Those steps also follow the
 * host's firewall, so it waits for its package in a phase of its own. `repair` and `needsRepair` have one phase for each
 * layer.
 */
const phases = {
  repair: -10,
  ordinary: 0,
  needsGuest: 1,
  needsFirewall: 2,
  needsPackages: 3,
  hasFailed: 4,
  needsPeers: 5,
  needsRepair: 6,
}

/** Returns the phase of each step, or an empty map if nothing is retried. `ordered` has all steps, in the default order. */
export function assignRetryPhases(
  model: PlannerModel,
  ordered: readonly DraftStep[],
  { batchByStep, waitsFor, dependsOn }: StepOrderingRules,
  { failedParts = [], unfinishedGuests = [], partsAwaitingPackages = new Map() }: PlannerOptions,
): ReadonlyMap<DraftStep, number> {
  const phaseByStep = new Map<DraftStep, number>()
  const { repairs, waiting } = findRepairPhases(model, ordered)
  const retried = failedParts.length + unfinishedGuests.length + partsAwaitingPackages.size
  if (retried + repairs.size + waiting.size === 0) return phaseByStep
  const findNeededGuests = createNeededGuestLookup(model.after.rendering.guests ?? {})
  // Steps that may be merged with a failed one, such as those of a node's guests, stay with it.
  const mergeKey = ({ service, part, layer, writes }: DraftStep) =>
    `${isPartOfApps(part) ? part : service} ${layer} ${writes[0]?.host}`
  const failed = new Set(ordered.filter(({ part }) => failedParts.includes(part)).map(mergeKey))
  const findOwnPhase = (draft: DraftStep) => {
    const { part, layer, writes } = draft
    if (failed.has(mergeKey(draft))) return phases.hasFailed
    if (writes.some(({ host }) => partsAwaitingPackages.get(host)?.includes(part)))
      return layer === layers.allowing ? phases.needsFirewall : phases.needsPackages
    const needsGuest = findNeededGuests(writes).some((guest) => unfinishedGuests.includes(guest))
    return needsGuest ? phases.needsGuest : phases.ordinary
  }
  // The members of a group also keep their order, so that the active one is still changed last.
  const mustFollow = (draft: DraftStep, earlier: DraftStep) => {
    const batch = batchByStep.get(draft)!
    const other = batchByStep.get(earlier)!
    if (dependsOn(draft, earlier)) return true
    if (batch === other) return draft.ownMembers.length > 0
    // A repair does not wait for what its part needs on the healthy hosts.
    const isForOthers = waiting.has(earlier) || (changesGuestSettings(earlier) && earlier.readdresses.length === 0)
    return waitsFor(batch, other) && !(repairs.has(draft) && isForOthers)
  }
  const ownPhases = new Map(ordered.map((draft) => [draft, waiting.get(draft) ?? findOwnPhase(draft)]))
  // A repair takes the steps that it needs along.
  const advanced = new Map<DraftStep, number>()
  for (const draft of ordered.toReversed()) {
    if (ownPhases.get(draft) !== phases.ordinary) continue
    const needing = [...advanced].flatMap(([later, phase]) => (mustFollow(later, draft) ? [phase] : []))
    const phase = Math.min(repairs.get(draft) ?? phases.ordinary, ...needing)
    if (phase < phases.ordinary) advanced.set(draft, phase)
  }
  for (const draft of ordered) {
    let phase = advanced.get(draft) ?? ownPhases.get(draft)!
    for (const [earlier, earlierPhase] of phaseByStep) {
      if (earlierPhase <= phase) continue
      const reliesOnFailed = earlierPhase >= phases.hasFailed && reliesOnLayer(draft, earlier)
      if (mustFollow(draft, earlier) || reliesOnFailed) phase = earlierPhase
    }
    phaseByStep.set(draft, phase)
  }
  return phaseByStep
}

/**
 * Returns the phases of the repairs, and of the steps that have to wait because a member is down. In both, the more
 * critical layers come first, because the others may be down for lack of them.
 */
function findRepairPhases(model: PlannerModel, ordered: readonly DraftStep[]) {
  const [repairs, waiting] = [new Map<DraftStep, number>(), new Map<DraftStep, number>()]
  if (model.downMembers.size === 0) return { repairs, waiting }

  const repaired = [...findRepairSteps(model, ordered).keys()]
  const peersOfRepaired = listHealthyPeers(model, repaired)
  // Any other step may repair a member too, so a healthy one is interrupted last even if no repair is in sight.
  const peersOfDown = listHealthyPeers(model, [...model.downMembers])
  // A proxy may be down because of its backends, which another step may correct.
  const members = [...new Set(groupsOfMembers(model, repaired))].flatMap((group) => group.members)
  const probesPeers = new Set(members.filter(({ up }) => up.some(({ peers }) => peers?.length)).map(({ id }) => id))

  for (const draft of ordered) {
    const rank = layers.revoking - draft.layer
    const candidates = listRepairCandidates(model, draft)
    if (touchesAny(draft, peersOfRepaired) || peersOfDown.some((id) => draft.down.has(id)))
      waiting.set(draft, phases.needsRepair + rank)
    else if (candidates.some((id) => probesPeers.has(id))) waiting.set(draft, phases.needsPeers)
    else if (candidates.length > 0) repairs.set(draft, phases.repair + rank)
  }
  return { repairs, waiting }
}

function changesGuestSettings({ writes }: DraftStep): boolean {
  return writes.some(({ changes }) => changes.some(({ path }) => isGuestConfigPath(path)))
}

/** Every layer relies on the new firewall openings, the cluster on its networks, and revoking access on all new access. */
function reliesOnLayer({ layer }: DraftStep, earlier: DraftStep): boolean {
  return (
    earlier.layer === layers.allowing ||
    (layer === layers.clusterMembership && earlier.layer >= layers.quorumVpn) ||
    layer === layers.revoking
  )
}

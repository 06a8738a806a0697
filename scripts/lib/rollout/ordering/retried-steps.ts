/**
 * Steps that have failed before, or wait for work that has, run last, because any other step may be the correction: a
 * gateway, a DNS server, a firewall rule or a package source. The healthy members of a group wait for those that are
 * down.
 */
import { groupsOfMembers, type PlannerModel } from '../planner-model.ts'
import { findRepairSteps, listRepairCandidates } from '../safety/down-members.ts'
import type { PlannerOptions } from '../planner-options.ts'
import type { DraftStep } from '../steps/draft.ts'
import { createNeededGuestLookup } from '../steps/new-guests.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import type { StepOrderingRules } from './precedence.ts'

/**
 * A guest has to exist before the steps that prepare the installation of its packages. Those steps also follow the
 * host's firewall, so it waits for its package in a phase of its own.
 */
const phases = {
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
  const waiting = findStepsWaitingForRepairs(model, ordered)
  if (failedParts.length + unfinishedGuests.length + partsAwaitingPackages.size + waiting.size === 0) return phaseByStep
  const findNeededGuests = createNeededGuestLookup(model.after.rendering.guests ?? {})
  // Steps that may be merged with a failed one, such as those of a node's guests, stay with it.
  const mergeKey = ({ service, layer, writes }: DraftStep) => `${service} ${layer} ${writes[0]?.host}`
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
    return dependsOn(draft, earlier) || (batch === other ? draft.ownMembers.length > 0 : waitsFor(batch, other))
  }
  for (const draft of ordered) {
    let phase = waiting.get(draft) ?? findOwnPhase(draft)
    for (const [earlier, earlierPhase] of phaseByStep) {
      if (earlierPhase <= phase) continue
      const reliesOnFailed = earlierPhase >= phases.hasFailed && reliesOnLayer(draft, earlier)
      if (mustFollow(draft, earlier) || reliesOnFailed) phase = earlierPhase
    }
    phaseByStep.set(draft, phase)
  }
  return phaseByStep
}

/** Returns the phases of the steps that have to wait because a member is down. */
function findStepsWaitingForRepairs(model: PlannerModel, ordered: readonly DraftStep[]): Map<DraftStep, number> {
  const waiting = new Map<DraftStep, number>()
  const groups = groupsOfMembers(model, [...findRepairSteps(model, ordered).keys()])
  if (groups.length === 0) return waiting

  const members = [...new Set(groups)].flatMap((group) => group.members)
  const healthy = members.filter(({ id }) => !model.downMembers.has(id) && model.before.deployed.has(id))
  // A proxy may be down because of its backends, which another step may correct.
  const probesPeers = new Set(members.filter(({ up }) => up.some(({ peers }) => peers?.length)).map(({ id }) => id))
  for (const draft of ordered) {
    if (healthy.some(({ id }) => draft.down.has(id) || draft.ownMembers.includes(id)))
      waiting.set(draft, phases.needsRepair)
    else if (listRepairCandidates(model, draft).some((id) => probesPeers.has(id))) waiting.set(draft, phases.needsPeers)
  }
  return waiting
}

/** Every layer relies on the new firewall openings, the cluster on its networks, and revoking access on all new access. */
function reliesOnLayer({ layer }: DraftStep, earlier: DraftStep): boolean {
  return (
    earlier.layer === layers.allowing ||
    (layer === layers.clusterMembership && earlier.layer >= layers.quorumVpn) ||
    layer === layers.revoking
  )
}

/**
 * A cell changes one risk rank at a time. Unrelated services of low risk need not wait for each other's soak, so their
 * ranks share waves. The locks on hosts, groups and members still keep related steps apart.
 */
import { isCustomPart, layers } from '../../../../renderers/shared/model/part.ts'
import { groupsOfMembers, type PlannerModel } from '../planner-model.ts'
import type { StepLocks } from '../safety/claims.ts'
import { isLowRiskStep, isNonDisruptiveStep, stepRiskRank } from '../safety/step-risk.ts'
import type { DraftStep } from '../steps/draft.ts'
import type { StepOrderingRules } from './precedence.ts'

/** Returns a function that adapts a step's locks. A rank shares its waves only if all its steps may. */
export function shareSoaks(
  model: PlannerModel,
  drafts: readonly DraftStep[],
  rules: StepOrderingRules,
): (locks: StepLocks, draft: DraftStep) => StepLocks {
  const byRank = Map.groupBy(drafts.filter(isLowRiskStep), (draft) => Math.floor(stepRiskRank(model, draft)))
  // The infrastructure may need what the layer before it adds, such as a name or a token.
  if (byRank.has(layers.nameServices)) byRank.delete(layers.infrastructure)
  const ranks = [...byRank.values()].filter((steps) => steps.every((draft) => onlyRestartsItself(model, draft)))
  // A repair may need the repair of another layer.
  const canShare = ranks.length > 1 && model.downMembers.size === 0 && !hasOrder(rules, ranks.flat())
  const sharing = new Set(canShare ? ranks.flat() : [])

  return (locks, draft) => {
    if (!sharing.has(draft)) return locks

    const shared = new Map(locks)
    for (const [key, mode] of locks) {
      if (!key.startsWith('cell ')) continue
      shared.set(key, 'unrelated services')
      // A service may use its layers to order its own parts, as k3s does for a new token.
      shared.set(`${draft.service} in ${key}`, mode)
    }
    return shared
  }
}

/** Whether the step restarts or reloads a running daemon, and nothing else can notice that. */
function onlyRestartsItself(model: PlannerModel, draft: DraftStep): boolean {
  const { kind, part, layer, writes, ownMembers, restarts } = draft
  const actions = writes.flatMap(({ acts }) => acts)
  const isPlain = writes.length === 1 && draft.lockstep === null && draft.unknownTransition === null
  const isRunning = kind === 'changed' && ownMembers.every((id) => model.before.deployed.has(id))
  const isWatched = actions.some((action) => 'unit' in action && ['restart', 'reload'].includes(action.do))
  if (!isPlain || !isRunning || !isWatched || restarts.length > 0) return false
  // The user's commands may need anything that an earlier rank provides.
  if (isCustomPart(part) && actions.some((action) => 'run' in action)) return false
  // A daemon that restarts may look up a name that this step adds.
  if (isNonDisruptiveStep(model, draft)) return layer === layers.applications

  return !mayDisturbClients(model, draft) && interruptsOnlyOwnMembers(model, draft)
}

/** The clients of a router or a name server do not declare that they need it. */
function mayDisturbClients(model: PlannerModel, { part, layer, ownMembers }: DraftStep): boolean {
  const groups = groupsOfMembers(model, ownMembers)
  if (layer === layers.nameServices) return groups.some(({ members }) => members.length < 2)

  const isRouter = groups.some(({ offers = [] }) => offers.some(({ kind }) => kind === 'address' || kind === 'way-out'))
  return isRouter || (isCustomPart(part) && layer === layers.infrastructure)
}

function interruptsOnlyOwnMembers({ index }: PlannerModel, { ownMembers, down }: DraftStep): boolean {
  const own = [...index.members(down)].filter(({ id }) => ownMembers.includes(id))
  return down.isSubsetOf(new Set(own.flatMap(({ id, provides }) => [id, ...provides])))
}

function hasOrder(rules: StepOrderingRules, drafts: readonly DraftStep[]): boolean {
  const batches = [...new Set(drafts.map((draft) => rules.batchByStep.get(draft)!))]
  return batches.some((batch) => batches.some((other) => rules.waitsFor(batch, other)))
}

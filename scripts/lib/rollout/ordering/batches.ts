/**
 * Guests that would get the same change one after another get it in batches instead, once it is confirmed on the first
 * of them, their canary.
 */
import type { Id } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import { unique, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { findHostBundle, groupsOfMembers, hasDeployedFiles, type PlannerModel } from '../planner-model.ts'
import type { PlannerOptions } from '../planner-options.ts'
import { createBatchGroupRules, type BatchGroupRules } from '../safety/batch-groups.ts'
import { groupsAffectedByStep, stepAffectedHosts, type LockLookup } from '../safety/claims.ts'
import { isLowRiskStep } from '../safety/step-risk.ts'
import { computeChangeSignature } from '../steps/change-signature.ts'
import type { DraftStep } from '../steps/draft.ts'
import { firstHost, writtenHosts, type Step } from '../rollout.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import type { HostCells } from './cells.ts'

/** A step's place in a batch of two or more. */
export interface BatchMembership {
  /** The lock mode that the batch's steps have in common. */
  readonly mode: string
  readonly canary: DraftStep
  /** The step's groups that other steps of the batch put at risk too, with all those steps. */
  readonly sharedGroups: ReadonlyMap<Id, readonly DraftStep[]>
}

export interface BatchedSteps {
  /** All steps, with those of a batch next to each other. Steps with a group in common keep their order. */
  readonly ordered: readonly DraftStep[]
  readonly batchByStep: ReadonlyMap<DraftStep, BatchMembership>
}

interface BatchingContext {
  readonly model: PlannerModel
  readonly cells: HostCells
  /** The locks that keep related guests apart. */
  readonly relatedGuestLocks: LockLookup
}

interface Batch {
  readonly position: number
  /** Null if the batch is a single step that nobody may join. */
  readonly canary: DraftStep | null
  readonly drafts: DraftStep[]
  readonly draftsByGroup: Map<Id, readonly DraftStep[]>
  readonly relatedGuestLocks: Map<string, string>
}

/** `ordered` has all steps, in a safe order. */
export function batchGuestSteps(
  context: BatchingContext,
  ordered: readonly DraftStep[],
  { last, lost = [] }: PlannerOptions,
): BatchedSteps {
  const batchByStep = new Map<DraftStep, BatchMembership>()
  // While addresses change, which members are up depends on the exact order.
  if (ordered.some(({ readdresses }) => readdresses.length > 0)) return { ordered, batchByStep }
  let rules: BatchGroupRules | undefined
  const reordered = splitIntoRuns(ordered, createBatchableTest(context.model, last)).flatMap((run, index) => {
    if (run.length < 3 || !run.some((draft) => runsAlone(context, draft))) return run
    const batches = fillBatches(context, run, (rules ??= createBatchGroupRules(context.model, lost)))
    for (const { position, canary, drafts, draftsByGroup } of batches) {
      if (canary === null || drafts.length < 2) continue
      const shared = new Map(drafts.map((draft) => [draft, new Map<Id, readonly DraftStep[]>()]))
      for (const [group, steps] of draftsByGroup)
        if (steps.length > 1) for (const draft of steps) shared.get(draft)?.set(group, steps)
      const mode = `batch ${index}.${position}`
      for (const [draft, sharedGroups] of shared) batchByStep.set(draft, { mode, canary, sharedGroups })
    }
    return batches.flatMap(({ drafts }) => drafts)
  })
  return { ordered: reordered, batchByStep }
}

/**
 * Only a step that affects nothing but one existing guest qualifies, and only if no SSH route or storage needs that guest
 * and no member of its groups is down.
 */
function createBatchableTest(model: PlannerModel, last: readonly string[]): (draft: DraftStep) => boolean {
  const { before, after } = model
  const excluded = new Set([
    ...last,
    ...Object.values(after.rendering.hosts).flatMap(({ way }) => way.via),
    ...(after.rendering.guestOrder ?? []).flatMap(({ name, role, serves }) =>
      role === 'router' || serves !== undefined ? [name] : [],
    ),
  ])
  const degraded = new Set(groupsOfMembers(model, [...model.downMembers]).map(({ id }) => id))
  return (draft) => {
    const host = firstHost(draft)
    if (degraded.size > 0 && groupsAffectedByStep(model, draft, true).some((id) => degraded.has(id))) return false
    return (
      findHostBundle(after.rendering, host)?.kind === 'guest' &&
      hasDeployedFiles(model, host) &&
      !excluded.has(host) &&
      draft.reach === 'host' &&
      draft.lockstep === null &&
      draft.unknownTransition === null &&
      draft.restarts.length === 0 &&
      // These layers carry a quorum, or define one.
      draft.layer !== layers.quorumVpn &&
      draft.layer !== layers.clusterMembership &&
      draft.ownMembers.every((id) => before.deployed.has(id) && after.deployed.has(id)) &&
      stepAffectedHosts(model, draft, draft.down).length === 1
    )
  }
}

/** A run is a sequence of batchable steps of one part, or any other step by itself. */
function splitIntoRuns(ordered: readonly DraftStep[], isBatchable: (draft: DraftStep) => boolean): DraftStep[][] {
  const runs: DraftStep[][] = []
  let open: DraftStep[] = []
  for (const draft of ordered) {
    const mayJoin = isBatchable(draft)
    if (mayJoin && open[0]?.part === draft.part) open.push(draft)
    else {
      const run = [draft]
      runs.push(run)
      open = mayJoin ? run : []
    }
  }
  return runs
}

/** Whether the step's locks keep it apart from the same change on other guests, so that a batch can save time. */
function runsAlone({ model, cells }: BatchingContext, draft: DraftStep): boolean {
  if (groupsAffectedByStep(model, draft, true).length > 0) return true
  return draft.layer >= layers.vpn && draft.writes.some(({ host }) => cells.criticalHosts.has(host))
}

/**
 * Steps with the same key can share a canary. Their batches wait for it by the lock of their cell, or by the locks of
 * their groups for a change whose cell is not locked.
 */
function canaryKey({ model, cells }: BatchingContext, draft: DraftStep): string {
  const scope =
    isLowRiskStep(draft) || draft.layer === layers.allowing
      ? groupsAffectedByStep(model, draft, true)
      : cells.findCell(firstHost(draft))
  return canonicalJson([scope, draft.layer, computeChangeSignature(model, draft)])
}

/** Puts each step into the first batch that can take it, but never before an earlier step of one of its groups. */
function fillBatches(context: BatchingContext, run: readonly DraftStep[], rules: BatchGroupRules): readonly Batch[] {
  const keys = new Map(run.map((draft) => [draft, canaryKey(context, draft)]))
  const usefulKeys = new Set(run.flatMap((draft) => (runsAlone(context, draft) ? [keys.get(draft)] : [])))
  const all: Batch[] = []
  const followers = new Map<string, { readonly canary: DraftStep; readonly batches: Batch[] }>()
  const latestByGroup = new Map<Id, number>()
  for (const [draft, key] of keys) {
    const groups = rules.groupsAtRisk(draft)
    const relations = [...context.relatedGuestLocks(draft)]
    const earliest = Math.max(0, ...groups.map((group) => latestByGroup.get(group) ?? 0))
    const canJoin = (batch: Batch) =>
      batch.position >= earliest &&
      relations.every(([name, mode]) => (batch.relatedGuestLocks.get(name) ?? mode) === mode) &&
      groups.every((group) => {
        const others = batch.draftsByGroup.get(group)
        return others === undefined || rules.canShareGroup(group, [...others, draft])
      })
    const known = followers.get(key)
    let batch = known?.batches.find(canJoin)
    if (batch === undefined) {
      const canary = known?.canary ?? null
      batch = { position: all.length, canary, drafts: [], draftsByGroup: new Map(), relatedGuestLocks: new Map() }
      all.push(batch)
      known?.batches.push(batch)
    }
    if (known === undefined && usefulKeys.has(key)) followers.set(key, { canary: draft, batches: [] })
    batch.drafts.push(draft)
    for (const [name, mode] of relations) batch.relatedGuestLocks.set(name, mode)
    for (const group of groups) {
      batch.draftsByGroup.set(group, [...(batch.draftsByGroup.get(group) ?? []), draft])
      latestByGroup.set(group, batch.position)
    }
  }
  return all
}

/** What the other steps of its batch mean for a step. */
export interface BatchPeers {
  /** Everything that the step and the peers in its groups interrupt. */
  readonly down: ReadonlySet<Id>
  /** The step's fields, given the groups that it is gated on. */
  fields(gate: readonly Id[]): Pick<Step, 'beside' | 'batchGroups'>
}

/** Other locks can split a batch, so only the steps in the same `wave` count. */
export function findBatchPeers(
  { before, interruption }: PlannerModel,
  draft: DraftStep,
  batch: BatchMembership | undefined,
  wave: ReadonlySet<DraftStep>,
): BatchPeers {
  const isPeer = (other: DraftStep) => other !== draft && wave.has(other)
  const shared = [...(batch?.sharedGroups ?? [])].filter(([, steps]) => steps.some(isPeer))
  if (shared.length === 0) return { down: draft.down, fields: () => ({}) }
  const peers = shared.flatMap(([, steps]) => steps.filter(isPeer))
  const hosts = new Set(peers.flatMap(writtenHosts))
  return {
    down: interruption([draft, ...peers].flatMap(({ down }) => [...down])),
    fields(gate) {
      const members = gate.flatMap((group) => before.groups.get(group)?.members ?? [])
      const peerMembers = unique(members.flatMap(({ id, host }) => (hosts.has(host) ? [id] : []))).toSorted()
      const batchGroups = shared.flatMap(([group]) => (gate.includes(group) ? [] : [group])).toSorted()
      return omitUndefined({ beside: unlessEmpty(peerMembers), batchGroups: unlessEmpty(batchGroups) })
    },
  }
}

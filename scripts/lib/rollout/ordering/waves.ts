/** Gives ordered steps their locks, and packs each into the first wave after all steps that it conflicts with. */
import {
  exclusiveMode,
  joinNewGroupLockMode,
  rolloutStepMergeKey,
  computeStepResourceLocks,
  type StepLocks,
  type LockLookup,
} from '../safety/claims.ts'
import type { DraftStep } from '../steps/draft.ts'
import { isNewAvailabilityGroup, hasDeployedFiles, findHostBundle, type PlannerModel } from '../planner-model.ts'
import { isLowRiskStep } from '../safety/step-risk.ts'
import type { PlannerOptions } from '../planner-options.ts'
import { findSshAccessChanges } from '../safety/ssh-access.ts'
import { createNewGuestPrerequisiteLookup } from '../steps/new-guests.ts'
import type { Group } from '../../../../renderers/renderer.ts'
import type { SshAccessChange } from '../rollout.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { batchGuestSteps, type BatchMembership } from './batches.ts'
import { computeIndependentHostCells } from './cells.ts'
import { canaryOrderingLocks } from './canary.ts'
import { addressOrderingLocks } from './address-changes.ts'
import { orderGuestSettings } from './guest-settings.ts'
import { overlapFirstGuestSteps } from './creation-overlap.ts'
import type { ApplicationOrder } from './applications/order.ts'
import { shareSoaks } from './shared-soak.ts'

export interface DraftWaves {
  readonly waves: readonly (readonly DraftStep[])[]
  /** Each step's locks, in wave order. */
  readonly claims: readonly StepLocks[]
  readonly batchByStep: ReadonlyMap<DraftStep, BatchMembership>
}

export function buildWaves(
  model: PlannerModel,
  safeOrder: readonly DraftStep[],
  retryPhases: ReadonlyMap<DraftStep, number>,
  options: PlannerOptions,
  { rules, locks: applicationLocks }: Pick<ApplicationOrder, 'rules' | 'locks'>,
): DraftWaves {
  const cells = computeIndependentHostCells(model)
  const relatedGuestLocks = relatedGuestOrderingLocks(model)
  const { ordered, batchByStep } = batchGuestSteps({ model, cells, relatedGuestLocks }, safeOrder, options)
  const accessChanges = findSshAccessChanges(model, ordered)
  const canaryLocks = canaryOrderingLocks(model, accessChanges)
  const newQuorumLocks = newQuorumOrderingLocks(model, ordered)
  const addressLocks = addressOrderingLocks(model, ordered)
  const settingsLocks = orderGuestSettings(model, ordered).locks
  const prerequisites = createNewGuestPrerequisiteLookup(model)
  const relaxForSoak = shareSoaks(model, ordered, rules)
  const relaxForCreation = overlapFirstGuestSteps(model, ordered)
  const claims = new Map<DraftStep, StepLocks>()
  for (const draft of ordered) {
    const touched = accessChanges.get(draft) ?? []
    const mode = rolloutStepMergeKey(model, draft, touched.length > 0)
    const own = computeStepResourceLocks(model, cells, draft, mode, prerequisites(draft))
    const relaxed = relaxForCreation(relaxForSoak(own, draft), draft)
    const locks = new Map([
      ...relaxLocksForBatch(relaxed, draft, batchByStep.get(draft)),
      ...newQuorumLocks(draft),
      ...canaryLocks(draft),
      ...relatedGuestLocks(draft),
      ...jumpHostOrderingLocks(model, touched),
      ...addressLocks(draft),
      ...settingsLocks(draft),
      ...applicationLocks(draft),
    ])
    if (retryPhases.has(draft)) locks.set('retry', `phase ${retryPhases.get(draft)}`)
    claims.set(draft, locks)
  }
  const waves: DraftStep[][] = []
  for (const [index, wave] of packStepsIntoParallelWaves([...claims.values()]).entries()) {
    waves[wave] ??= []
    waves[wave].push(ordered[index]!)
  }
  return { waves, claims: waves.flat().map((draft) => claims.get(draft)!), batchByStep }
}

/**
 * Returns each step's wave, counted from 0, in input order. Every step is as early as possible, so no two adjacent
 * waves could be merged.
 */
export function packStepsIntoParallelWaves(steps: readonly StepLocks[]): readonly number[] {
  const latest = new Map<string, Map<string, number>>()
  return steps.map((claims) => {
    let wave = 0
    for (const [key, mode] of claims) {
      for (const [otherMode, otherWave] of latest.get(key) ?? [])
        if (mode === exclusiveMode || otherMode !== mode) wave = Math.max(wave, otherWave + 1)
    }
    for (const [key, mode] of claims) {
      const waveByMode = latest.get(key) ?? new Map<string, number>()
      waveByMode.set(mode, Math.max(waveByMode.get(mode) ?? 0, wave))
      latest.set(key, waveByMode)
    }
    return wave
  })
}

/**
 * Lets the steps of a batch run together: they hold the locks of their shared groups in one mode. From layer 4 on, they
 * also hold their cell in that mode, so that nothing else runs there meanwhile.
 */
function relaxLocksForBatch(claims: StepLocks, { layer }: DraftStep, batch: BatchMembership | undefined): StepLocks {
  if (batch === undefined) return claims
  const groups = new Set([...batch.sharedGroups.keys()].map((group) => `group ${group}`))
  const isShared = (key: string) => groups.has(key) || (layer >= layers.vpn && key.startsWith('cell '))
  return new Map([...claims].map(([key, mode]) => [key, isShared(key) ? batch.mode : mode]))
}

/**
 * The members of a new group are deployed in parallel because nothing relies on them yet. The voters of a new quorum
 * wait for the first one, which creates the cluster that the others join. `ordered` has all steps.
 */
function newQuorumOrderingLocks(model: PlannerModel, ordered: readonly DraftStep[]): LockLookup {
  const groups = [...model.after.groups.values()].filter(({ id }) => isNewAvailabilityGroup(model, id))
  const memberships = groups.flatMap((group) => group.members.map(({ id }) => ({ id, group })))
  const byMember = Map.groupBy(memberships, ({ id }) => id)
  const stepGroups = ({ ownMembers }: DraftStep) =>
    ownMembers.flatMap((id) => (byMember.get(id) ?? []).map(({ group }) => group))
  const first = new Map<Group, DraftStep>()
  for (const draft of ordered) for (const group of stepGroups(draft)) if (!first.has(group)) first.set(group, draft)
  const mode = (draft: DraftStep, group: Group) =>
    group.kind === 'quorum' && first.get(group) === draft ? exclusiveMode : joinNewGroupLockMode
  return (draft) => new Map(stepGroups(draft).map((group) => [`group ${group.id}`, mode(draft, group)]))
}

/**
 * Guests that are redundant (anti-affinity) or depend on each other (`after`) never get a change together.
 * New guests get no locks, because nothing relies on them yet. Neither does a low-risk step that only writes files.
 */
function relatedGuestOrderingLocks(model: PlannerModel): LockLookup {
  const { guestOrder = [], antiAffinity = {} } = model.after.rendering
  const guests = guestOrder.filter(({ name }) => hasDeployedFiles(model, name))
  const names = new Map(guests.map(({ vmid, name }) => [vmid, name]))
  const needed = new Set(guests.flatMap(({ after = [] }) => after))
  const locks = Object.entries(antiAffinity).flatMap(([rule, vmids]) =>
    vmids.flatMap((vmid) => names.get(vmid) ?? []).map((guest) => ({ guest, key: `apart ${rule}`, mode: guest })),
  )
  for (const { name: guest, after = [] } of guests) {
    if (needed.has(guest)) locks.push({ guest, key: `after ${guest}`, mode: 'needed' })
    for (const other of after) locks.push({ guest, key: `after ${other}`, mode: 'dependant' })
  }
  const locksByGuest = Map.groupBy(locks, ({ guest }) => guest)
  return (draft) => {
    const writes = draft.writes.filter(({ acts }) => acts.length > 0 || !isLowRiskStep(draft))
    const held = writes.flatMap(({ host }) => locksByGuest.get(host) ?? [])
    return new Map(held.map(({ key, mode }) => [`${key}, ${draft.part}`, mode]))
  }
}

/**
 * Keeps changes to a node's SSH access apart from those to a guest reached through that node, because a failure of one
 * would be blamed on the other.
 */
function jumpHostOrderingLocks({ before, after }: PlannerModel, changes: readonly SshAccessChange[]): StepLocks {
  const jumpHosts = ({ host }: SshAccessChange) =>
    [before, after].flatMap(({ rendering }) => findHostBundle(rendering, host)?.way.via ?? [])
  const locks = new Map(changes.flatMap(jumpHosts).map((node) => [`jump host ${node}`, 'behind it']))
  for (const { host } of changes) locks.set(`jump host ${host}`, exclusiveMode)
  return locks
}

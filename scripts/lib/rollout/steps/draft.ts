/** Groups changes into draft steps, which are not yet ordered. */
import type {
  GuestAddressChange,
  HostEffect,
  Id,
  RolloutLayer,
  LockstepMove,
  GuestRestart,
  PerHost,
  RolloutTransition,
} from '../../../../renderers/renderer.ts'
import { unique, sumBy, mapValues } from '../../../../renderers/shared/collections.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import type { FileChange } from '../../bundle/compare.ts'
import type { PartManifest } from '../../bundle/rendering.ts'
import type { PlannerOptions } from '../planner-options.ts'
import { guestsLosingAddress, type Step, type HostWrite } from '../rollout.ts'
import { partMemberIds, type PlannerModel } from '../planner-model.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'
import { mergeSystemdUnitActions } from './merge-steps.ts'
import { restartedGuestNames, applyGuestRestartPolicy, stoppedDependantNames } from './guest-restarts.ts'
import {
  requireChangedFileManifest,
  removalLeavesAllFilesOnHost,
  requireServicePartManifest,
  splitFileChangesByHost,
  type PartChange,
  type EffectOverrides,
} from './host-changes.ts'
import { matchEffectsToUndoneSteps } from './undo-effects.ts'
import { handOverProjects } from './handover.ts'
import { addInterruptionsOfSharedUnits } from './shared-units.ts'
import { findEndangeredVoters } from './endangered-voters.ts'
import { addRenewalEffect } from './lease-renewals.ts'

export interface DraftStep {
  readonly service: string
  readonly part: string
  readonly layer: RolloutLayer
  readonly reach: PartManifest['reach']
  /** Whether the part is added to, changed on or removed from its hosts. */
  readonly kind: PartChange['kind']
  readonly writes: readonly HostWrite[]
  /** The group members that the written parts define, before or after the change. */
  readonly ownMembers: readonly Id[]
  /** The voters that the user's own actions may take down, although nothing says so. */
  readonly endangered: readonly Id[]
  /** Everything that is down during the step, including dependent members, under the old or the new definition. */
  readonly down: ReadonlySet<Id>
  readonly maxSeconds: number
  /**
   * Set if quorate cannot tell whether the old and new files are compatible, and gives the reason. The service then
   * changes one host at a time. Null otherwise.
   */
  readonly unknownTransition: string | null
  /** The lockstep sequence of the step's hosts; null if their order does not matter. */
  readonly lockstep: LockstepMove | null
  /** A description of what is done before the step; null if nothing is. */
  readonly preparation: string | null
  /** Guests that the step restarts, or whose restart is postponed. */
  readonly restarts: readonly GuestRestart[]
  /** Guests whose addresses the step changes. */
  readonly readdresses: readonly GuestAddressChange[]
}

/**
 * The kind "unexplained" means that the settings do not explain the difference between the files. Hosts then change one at a
 * time, with the actions that the changed files declare. `reason` is a clause that can start a
 * sentence.
 */
export type PlannedTransition = RolloutTransition | { readonly kind: 'unexplained'; readonly reason: string }

/** What all steps of a service have in common. */
interface ServiceContext {
  readonly model: PlannerModel
  readonly options: PlannerOptions
  readonly transition: PlannedTransition
  /** The service's parts that a quorum depends on, on any host. */
  readonly carriers: ReadonlySet<string>
  /** In a rollback, the confirmed steps that it undoes. */
  readonly undoneByPart: ReadonlyMap<string, readonly Step[]>
}

/**
 * Drafts the steps for one service's changes: one per host and part, or a single one for a cluster-wide part or a
 * lockstep change.
 */
export function draftRolloutStepsForService(
  model: PlannerModel,
  changes: readonly FileChange[],
  transition: PlannedTransition,
  options: PlannerOptions,
): readonly DraftStep[] {
  const parts = Map.groupBy(changes, (change) => {
    const reach = requireServicePartManifest(model, change.host, change.part).reach
    const hosts = reach === 'cluster' ? '' : (findLockstepMove(transition, change)?.inCharge ?? change.host)
    return canonicalJson([change.service, change.part, hosts])
  })
  const carriers = new Set(unique(changes.map(({ part }) => part)).filter((part) => carriesQuorum(model, part)))
  const undoneByPart = Map.groupBy(options.undoneSteps ?? [], ({ part }) => part)
  const context = { model, options, transition, carriers, undoneByPart }
  return [...parts.values()].map((partChanges) => buildDraft(context, partChanges))
}

function findLockstepMove(transition: PlannedTransition, { host, part }: FileChange): LockstepMove | null {
  if (transition.kind !== 'lockstep') return null
  return transition.moves.find((move) => move.part === part && Object.hasOwn(move.effects, host)) ?? null
}

function effectOverrides(transition: PlannedTransition, lockstep: LockstepMove | null): EffectOverrides {
  if (lockstep !== null) return mapValues(lockstep.effects, (effect) => ({ [lockstep.part]: effect }))
  return transition.kind === 'rolling' ? (transition.effects ?? {}) : {}
}

function buildDraft(context: ServiceContext, changes: readonly FileChange[]): DraftStep {
  const { model, options, transition, carriers, undoneByPart } = context
  const first = changes[0]!
  const { service, part } = first
  const lockstep = findLockstepMove(transition, first)
  const renewal = options.leaseRenewals?.find(({ change }) => change.part === part)
  const all = splitFileChangesByHost(model, changes, options.last, effectOverrides(transition, lockstep))
    .map((change) => matchEffectsToUndoneSteps(change, undoneByPart.get(part) ?? []))
    .map((change) => addInterruptionsOfSharedUnits(model, part, change))
    .map((change) => handOverProjects(model, change, options.undoneSteps !== undefined))
    .map((change) => addRenewalEffect(change, renewal))
    .map((change) => applyGuestRestartPolicy(change, model.after.rendering, options))
  const hostChanges = masterFirst(all, lockstep)
  const effects = hostChanges.flatMap((change) => change.effects)
  const restarts = effects.flatMap((effect) => effect.restarts ?? [])
  const readdresses = effects.flatMap((effect) => effect.readdresses ?? [])
  const interrupts = effects.flatMap((effect) => effect.interrupts)
  const cutOff = [
    ...restartedGuestNames(restarts),
    ...stoppedDependantNames(restarts),
    ...guestsLosingAddress({ readdresses }),
  ]
  const memberIds = ({ host }: PartChange) => partMemberIds(model, host, part)
  const removals = hostChanges.filter((each) => each.kind === 'removed' && !removalLeavesAllFilesOnHost(each.changes))
  const kinds = unique(hostChanges.map(({ kind }) => kind))
  const { layer, reach } = requireServicePartManifest(model, first.host, part)
  const notes: { first?: string; caution?: string } = transition.kind === 'rolling' ? transition : {}
  const writes = reach === 'cluster' ? clusterWrites(context, hostChanges) : hostChanges.map(toHostWrite)
  return {
    service,
    part,
    layer: layer === layers.vpn && carriers.has(part) ? layers.quorumVpn : layer,
    reach,
    kind: kinds.length === 1 ? kinds[0]! : 'changed',
    writes,
    ownMembers: unique(hostChanges.flatMap(memberIds)).toSorted(),
    endangered: findEndangeredVoters(model, part, writes),
    down: model.interruption([...interrupts, ...removals.flatMap(memberIds), ...groupMemberIdsOnGuests(model, cutOff)]),
    maxSeconds: Math.max(...hostChanges.map((change) => totalInterruptionSeconds(change.effects))),
    unknownTransition: transition.kind === 'unexplained' ? transition.reason : null,
    lockstep,
    preparation: (reach === 'cluster' ? notes.first : interrupts.length > 0 ? notes.caution : null) ?? null,
    restarts,
    readdresses,
  }
}

/** Returns the ids of the group members on `guests`, and of everything that those members provide. */
function groupMemberIdsOnGuests({ members }: PlannerModel, guests: readonly string[]): readonly Id[] {
  if (guests.length === 0) return []
  return members.flatMap(({ id, host, provides }) => (guests.includes(host) ? [id, ...provides] : []))
}

function masterFirst(hostChanges: readonly PartChange[], move: LockstepMove | null): readonly PartChange[] {
  const isMaster = ({ host }: PartChange) => host === move?.inCharge
  return [...hostChanges.filter(isMaster), ...hostChanges.filter((hostChange) => !isMaster(hostChange))]
}

function toHostWrite({ host, changes, effects }: PartChange): HostWrite {
  return { host, changes, acts: mergeSystemdUnitActions(effects.map(({ acts }) => acts)) }
}

/**
 * The first host that keeps the part writes the shared files and runs the actions. A host that already has the part is
 * preferred to a new one, on which nothing runs yet. The other hosts write only their local files.
 */
function clusterWrites({ model, options }: ServiceContext, all: readonly PartChange[]): readonly HostWrite[] {
  const { pmxcfsByHost = {} } = options
  const first = all.find(({ kind }) => kind === 'changed') ?? all.find(({ kind }) => kind === 'new') ?? all[0]!
  const taken = new Set<string>()
  return [first, ...all.filter((other) => other !== first)].map((hostChange) => {
    const changes = hostChange.changes.filter((change) => {
      if (requireChangedFileManifest(model, change).store === 'disk') return true
      const file = `${pmxcfsByHost[hostChange.host] ?? ''} ${change.path}`
      if (taken.has(file) || (change.kind === 'removed' && isShared(model, change, pmxcfsByHost))) return false
      taken.add(file)
      return true
    })
    const effects = hostChange === first || hostChange.isHostSpecific ? hostChange.effects : []
    return toHostWrite({ ...hostChange, changes, effects })
  })
}

/** Whether another host still needs the shared file, in which case a departing host must not delete it. */
function isShared({ after }: PlannerModel, { host, path }: FileChange, pmxcfsByHost: PerHost<string>): boolean {
  const bundles = Object.values(after.rendering.hosts).filter((each) => pmxcfsByHost[each.host] === pmxcfsByHost[host])
  return bundles.some((bundle) => bundle.parts.some((part) => part.files.some((file) => file.path === path)))
}

/** Actions run one after another, so the durations of different effects add up. Identical effects count once. */
function totalInterruptionSeconds(effects: readonly HostEffect[]): number {
  const longest = new Map<string, number>()
  for (const effect of new Set(effects)) {
    const acts = canonicalJson(effect.acts)
    longest.set(acts, Math.max(longest.get(acts) ?? 0, effect.maxSeconds))
  }
  return sumBy([...longest.values()], (value) => value)
}

/** Whether a quorum depends on members that the part defines. */
function carriesQuorum(model: PlannerModel, part: string): boolean {
  const hosts = unique(model.members.map((member) => member.host))
  const reached = model.interruption(hosts.flatMap((host) => partMemberIds(model, host, part)))
  return model.groups.some(({ kind, members }) => kind === 'quorum' && members.some(({ id }) => reached.has(id)))
}

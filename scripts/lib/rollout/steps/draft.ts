/** Groups changes into draft steps, which are not yet ordered. */
import type {
  GuestAddressChange,
  HostEffect,
  Id,
  RolloutLayer,
  LockstepMove,
  GuestRestart,
} from '../../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, groupByKey, unique, sumBy } from '../../../../renderers/shared/collections.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import type { ServicePartManifest } from '../../bundle/rendering.ts'
import type { PlannerOptions } from '../planner-options.ts'
import type { Step, StepChangesOnHost } from '../rollout.ts'
import { partMemberIds, type PlannerModel } from '../planner-model.ts'
import { mergeSystemdUnitActions } from './merge-unit-actions.ts'
import {
  restartedGuestNames,
  collectGuestRestarts,
  applyGuestRestartPolicy,
  groupMemberIdsOnGuests,
  stoppedDependantNames,
} from './guest-restarts.ts'
import {
  requireChangedFileManifest,
  removalLeavesAllFilesOnHost,
  requireServicePartManifest,
  splitFileChangesByHost,
  type PartChange,
  type EffectOverrides,
} from './host-changes.ts'
import { matchEffectsToUndoneSteps } from './undo-effects.ts'

export interface DraftStep {
  readonly service: string
  readonly part: string
  readonly layer: RolloutLayer
  readonly reach: ServicePartManifest['reach']
  /** Whether the part is added to, changed on or removed from its hosts. */
  readonly kind: PartChange['kind']
  readonly writes: readonly StepChangesOnHost[]
  /** The group members that the written parts define, before or after the change. */
  readonly ownMembers: readonly Id[]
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
 * Drafts the steps for one service's changes: one per host and part, or a single one for a cluster-wide part or a
 * lockstep change.
 */
export function draftRolloutStepsForService(
  model: PlannerModel,
  changes: readonly FileChange[],
  last: readonly string[],
  overrides: EffectOverrides,
  unknownTransition: string | null,
  {
    moves = [],
    pmxcfsByHost = {},
    preparation = null,
    postponeRestarts = false,
    stoppedGuests = [],
    undoneSteps = [],
  }: Partial<
    Pick<ServiceStepOptions, 'pmxcfsByHost' | 'preparation' | 'postponeRestarts' | 'stoppedGuests' | 'undoneSteps'>
  > & {
    readonly moves?: readonly LockstepMove[]
  } = {},
): readonly DraftStep[] {
  const parts = groupByKey(changes, (change) => {
    const reach = requireServicePartManifest(model, change.host, change.part).reach
    const hosts = reach === 'cluster' ? '' : (findLockstepMove(moves, change)?.inCharge ?? change.host)
    return canonicalJson([change.service, change.part, hosts])
  })
  const changed = new Set(changes.map((change) => change.part))
  const carriers = new Set([...changed].filter((part) => carriesQuorum(model, part)))
  const undoneByPart = groupByKey(undoneSteps, ({ part }) => part)
  return [...parts.values()].map((partChanges) => {
    const lockstep = findLockstepMove(moves, partChanges[0] as FileChange)
    return buildDraft(model, partChanges, last, lockstep === null ? overrides : lockstepEffects(lockstep), {
      unknownTransition,
      carriers,
      lockstep,
      pmxcfsByHost,
      preparation,
      postponeRestarts,
      stoppedGuests,
      undoneSteps: undoneByPart.get((partChanges[0] as FileChange).part) ?? [],
    })
  })
}

function findLockstepMove(moves: readonly LockstepMove[], { host, part }: FileChange): LockstepMove | null {
  return moves.find((move) => move.part === part && Object.hasOwn(move.effects, host)) ?? null
}

function lockstepEffects({ part, effects }: LockstepMove): EffectOverrides {
  return Object.fromEntries(Object.entries(effects).map(([host, effect]) => [host, { [part]: effect }]))
}

/** Options for all steps of a service. `carriers` are the service's parts that a quorum depends on, on any host. */
interface ServiceStepOptions {
  readonly unknownTransition: string | null
  readonly carriers: ReadonlySet<string>
  readonly lockstep: LockstepMove | null
  readonly pmxcfsByHost: PmxcfsByHost
  readonly preparation: string | null
  /** Whether all guest restarts are postponed. */
  readonly postponeRestarts: boolean
  readonly stoppedGuests: readonly string[]
  /** In a rollback, the confirmed steps that it undoes. */
  readonly undoneSteps: readonly Step[]
}

/** Identifies each host's /etc/pve (see PlannerOptions). */
type PmxcfsByHost = NonNullable<PlannerOptions['pmxcfsByHost']>

function buildDraft(
  model: PlannerModel,
  changes: readonly FileChange[],
  last: readonly string[],
  overrides: EffectOverrides,
  {
    unknownTransition,
    carriers,
    lockstep,
    pmxcfsByHost,
    preparation,
    postponeRestarts,
    stoppedGuests,
    undoneSteps,
  }: ServiceStepOptions,
): DraftStep {
  const { service, part, host } = changes[0] as FileChange
  const all = splitFileChangesByHost(model, changes, last, overrides).map((hostChange) =>
    applyGuestRestartPolicy(
      matchEffectsToUndoneSteps(hostChange, undoneSteps),
      postponeRestarts,
      model.after.rendering,
      stoppedGuests,
    ),
  )
  const hostChanges = masterFirst(all, lockstep)
  const restarts = collectGuestRestarts(hostChanges)
  const readdresses = hostChanges.flatMap(({ effects }) => effects.flatMap((effect) => effect.readdresses ?? []))
  const cutOff = [
    ...restartedGuestNames(restarts),
    ...stoppedDependantNames(restarts),
    ...readdresses.flatMap(({ guest, loses }) => (loses.length > 0 ? [guest] : [])),
  ]
  const ownMembers = unique(hostChanges.flatMap((hostChange) => partMemberIds(model, hostChange.host, part))).toSorted(
    compareStringsByCodeUnit,
  )
  const removedMembers = hostChanges.flatMap((hostChange) =>
    hostChange.kind === 'removed' && !removalLeavesAllFilesOnHost(hostChange.changes)
      ? partMemberIds(model, hostChange.host, part)
      : [],
  )
  const interrupts = hostChanges.flatMap((hostChange) => hostChange.effects.flatMap((effect) => effect.interrupts))
  const kinds = new Set(hostChanges.map((hostChange) => hostChange.kind))
  const manifest = requireServicePartManifest(model, host, part)
  return {
    service,
    part,
    layer: manifest.layer === 4 && carriers.has(part) ? 6 : manifest.layer,
    reach: manifest.reach,
    kind: kinds.size === 1 ? (hostChanges[0] as PartChange).kind : 'changed',
    writes:
      manifest.reach === 'cluster' ? clusterWrites(model, hostChanges, pmxcfsByHost) : hostChanges.map(toHostWrite),
    ownMembers,
    down: model.interruption([...interrupts, ...removedMembers, ...groupMemberIdsOnGuests(model, cutOff)]),
    maxSeconds: Math.max(...hostChanges.map((hostChange) => totalInterruptionSeconds(hostChange.effects))),
    unknownTransition,
    lockstep,
    preparation: manifest.reach === 'cluster' ? preparation : null,
    restarts,
    readdresses,
  }
}

function masterFirst(hostChanges: readonly PartChange[], move: LockstepMove | null): readonly PartChange[] {
  const isMaster = ({ host }: PartChange) => host === move?.inCharge
  return [...hostChanges.filter(isMaster), ...hostChanges.filter((hostChange) => !isMaster(hostChange))]
}

function toHostWrite(hostChange: PartChange): StepChangesOnHost {
  return {
    host: hostChange.host,
    changes: hostChange.changes,
    acts: mergeSystemdUnitActions(hostChange.effects.map((effect) => effect.acts)),
  }
}

/**
 * The first host that keeps the part writes the shared files and runs the actions. A host that already has the part is
 * preferred to a new one, on which nothing runs yet. The other hosts write only their local files.
 */
function clusterWrites(
  model: PlannerModel,
  hostChanges: readonly PartChange[],
  pmxcfsByHost: PmxcfsByHost,
): readonly StepChangesOnHost[] {
  const first =
    hostChanges.find(({ kind }) => kind === 'changed') ??
    hostChanges.find(({ kind }) => kind === 'new') ??
    hostChanges[0]
  const taken = new Set<string>()
  return [first as PartChange, ...hostChanges.filter((hostChange) => hostChange !== first)].map((hostChange) => {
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
function isShared(model: PlannerModel, { host, path }: FileChange, pmxcfsByHost: PmxcfsByHost): boolean {
  const bundles = Object.values(model.after.rendering.hosts).filter(
    (bundle) => pmxcfsByHost[bundle.host] === pmxcfsByHost[host],
  )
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
  const hosts = new Set(model.members.map((member) => member.host))
  const reached = model.interruption([...hosts].flatMap((host) => partMemberIds(model, host, part)))
  return [model.before, model.after].some((side) =>
    [...side.groups.values()].some(
      (group) => group.kind === 'quorum' && group.members.some((member) => reached.has(member.id)),
    ),
  )
}

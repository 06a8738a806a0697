/** The state of one pass through a rollout, either forward or as a rollback. */
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import type { Rollout, Step } from '../../rollout/rollout.ts'
import type { StepSequence } from '../../rollout/ordering/step-sequences.ts'
import type { PruningPlan } from '../../proxmox/cluster/config/prune-check.ts'
import type { ReadBackCheck } from '../../proxmox/cluster/config/api-read-back.ts'
import type { ClusterMembershipPlan } from '../../proxmox/cluster/plan-membership.ts'
import type { PerHost, Id } from '../../../../renderers/shared/model/lab.ts'
import type { HostConfigBundle, LabRendering, SshRoute } from '../../bundle/rendering.ts'
import type { RunningParts } from '../../hosts/state/assumed-state.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { FileSerialNumber, DesiredFile } from '../../hosts/state/desired-file.ts'
import type { DeployedCommitRecord, LabFacts, UndoneCommit } from '../../hosts/state/facts.ts'
import { isServicePartOfGroupMember, buildMidRolloutHostBundle } from '../../hosts/state/mid-rollout.ts'
import type { FailingServices } from '../../hosts/container-problems.ts'
import type { RolloutProgressLookup } from '../../hosts/groups/rollout-checks.ts'
import { omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import type { CoManagedFileWrite } from './step-result.ts'

export interface RolloutState {
  readonly rollout: Rollout
  /**
   * The rollout's steps, split into independent ordered sequences. A slow step in one sequence does not delay
   * the others.
   */
  readonly sequences: readonly StepSequence[]
  /**
   * The Proxmox VE cluster that nodes must join before shared files are written, or null if they are already members.
   */
  readonly membershipPlan: ClusterMembershipPlan | null
  readonly before: PerHost<HostConfigBundle>
  /**
   * The state in `before`, plus services that ran before quorate managed their hosts, and the files of lost hosts.
   * Determines which members are probed for group health.
   */
  readonly assumed: PerHost<HostConfigBundle>
  /** The SSH routes at the last deployed commit, including those of guests without files. */
  readonly previousRoutes?: PerHost<SshRoute>
  readonly running: RunningParts
  readonly target: LabRendering
  readonly secrets: SecretValueProvider
  /** The serial numbers that are currently live, by id. */
  readonly serials: Readonly<Record<Id, number>>
  /** The files that contain a serial number, by path. */
  readonly serialPaths: Readonly<Record<string, FileSerialNumber>>
  /** Each host's facts from before this pass. */
  readonly facts: LabFacts
  /** The files that are already correct and only need to be recorded, by host. */
  readonly upToDateFiles: Readonly<Record<string, readonly DesiredFile[]>>
  readonly lost: ReadonlySet<string>
  /**
   * The members that were down before the first step, except in groups that need all their members. A part without a
   * group counts as the member "PART@HOST".
   */
  readonly downMembers?: readonly Id[]
  /** In a rollback, by host, the containers that had a problem before the run. They may have it again. */
  readonly failingServices?: PerHost<FailingServices>
  /** The values of --accept-outage. */
  readonly acceptOutage?: readonly Id[]
  /**
   * In a rollback, the location on the host of each file's previous version, by "host:path". Null in a forward rollout.
   */
  readonly rollbackSources: ReadonlyMap<string, string> | null
  /** In a rollback, the files that the confirmed steps stopped managing and left in place, as "host:path". */
  readonly unmanagedBySteps?: ReadonlySet<string>
  /** In a rollback, what the confirmed steps wrote to shared files, in order. */
  readonly sharedWrites?: readonly CoManagedFileWrite[]
  /** The checks to run through Proxmox VE's API after a step has written one of its files. */
  readonly readBacks?: readonly ReadBackCheck[]
  /** One for each cluster whose backup jobs or storages the run changes, or whose pruning is paused. */
  readonly pruning?: readonly PruningPlan[]
  readonly commit: string | null
  /** By host, the commit that its record keeps while it is between two commits, or after its steps were rolled back. */
  readonly lastCommits?: PerHost<string>
  /** By host, the commits that it has had and that the history of this one lacks. */
  readonly undoneCommits?: PerHost<readonly UndoneCommit[]>
  /** The hosts that no step writes to, but whose record of their commit or of a failure would mislead a later run. */
  readonly staleRecords?: ReadonlySet<string>
  /** The parts whose step is confirmed, by host. */
  readonly confirmedParts: ReadonlyMap<string, ReadonlySet<string>>
  /** The deployment's timestamp, in ISO 8601. */
  readonly deployedAt: string
}

/** The host's record of what is deployed. `isComplete` says whether all of its steps are confirmed. */
export function buildDeployedRecord(state: RolloutState, host: string, isComplete: boolean): DeployedCommitRecord {
  const commit = isComplete ? state.commit : null
  const lastCommit = commit === null ? state.lastCommits?.[host] : undefined
  const undone = unlessEmpty(state.undoneCommits?.[host] ?? [])
  return omitUndefined({ commit, lastCommit, undone, rollout: state.rollout.digest, at: state.deployedAt })
}

export function markRolloutStepConfirmed(
  state: RolloutState,
  { writes, parts }: Pick<MergedStep, 'writes' | 'parts'>,
): RolloutState {
  const confirmedParts = new Map(state.confirmedParts)
  for (const { host } of writes) confirmedParts.set(host, new Set([...(confirmedParts.get(host) ?? []), ...parts]))
  return { ...state, confirmedParts }
}

export function markStepsConfirmed(state: RolloutState, steps: readonly Step[]): RolloutState {
  return steps.reduce(
    (current, { writes, part }) => markRolloutStepConfirmed(current, { writes, parts: [part] }),
    state,
  )
}

export function isStepConfirmed({ confirmedParts }: RolloutState, { writes, part }: Step): boolean {
  return writes.every(({ host }) => confirmedParts.get(host)?.has(part) === true)
}

/** The members that were down before the run, and that no confirmed step has found healthy. */
export function listUnrepairedMembers(state: RolloutState): readonly Id[] {
  const { downMembers = [], rollout } = state
  if (downMembers.length === 0) return []

  const repaired = rollout.waves.flat().flatMap((step) => (isStepConfirmed(state, step) ? listJudgedMembers(step) : []))
  return downMembers.filter((id) => !repaired.includes(id))
}

/** The members that were down before the run, and that must be healthy for this step to be confirmed. */
export function listJudgedMembers(step: Pick<Step, 'repairs' | 'mayStayDown' | 'awaits'>): readonly Id[] {
  const { repairs = [], mayStayDown = [], awaits = [] } = step
  return [...repairs.filter((id) => !mayStayDown.includes(id)), ...awaits]
}

/** Returns the state in which these members may no longer fail their probes. */
export function markMembersRepaired(state: RolloutState, ids: readonly Id[] = []): RolloutState {
  return { ...state, downMembers: state.downMembers?.filter((id) => !ids.includes(id)) ?? [] }
}

export function currentRolloutPosition(state: RolloutState): RolloutProgressLookup {
  const { confirmedParts } = state
  const changed = changedServicePartsByHost(state.rollout)
  const confirmed = state.rollout.waves.flat().filter((step) => isStepConfirmed(state, step))
  const completed = new Set(confirmed.flatMap(({ completes }) => completes))
  return {
    before: state.assumed,
    after: state.target.hosts,
    newGuests: state.rollout.makes?.map(({ host }) => host) ?? [],
    isUpdated: (host) => [...(changed.get(host) ?? [])].every((part) => confirmedParts.get(host)?.has(part) === true),
    isTouched: (host) => (confirmedParts.get(host)?.size ?? 0) > 0,
    hasChangeStarted: ({ id, host }) =>
      [...(confirmedParts.get(host) ?? [])].some((part) => isServicePartOfGroupMember(part, id)),
    isCompleted: (group) => completed.has(group),
  }
}

export function changedServicePartsByHost(rollout: Rollout): ReadonlyMap<string, ReadonlySet<string>> {
  const parts = new Map<string, Set<string>>()
  for (const step of rollout.waves.flat()) {
    for (const { host } of step.writes) parts.set(host, (parts.get(host) ?? new Set()).add(step.part))
  }
  return parts
}

/** Returns a function that turns a host's target into its bundle after the steps confirmed so far. */
export function createBundleLookup(state: RolloutState): (target: HostConfigBundle, host: string) => HostConfigBundle {
  const changed = changedServicePartsByHost(state.rollout)
  return (target, host) => {
    const confirmed = state.confirmedParts.get(host) ?? new Set()
    return buildMidRolloutHostBundle(state.before[host] ?? null, target, changed.get(host) ?? new Set(), confirmed)
  }
}

/** Plans the rollout that takes the hosts from their confirmed steps back to the state before the run. */
import { clusterFilesystemId, type GroupMember, type Id } from '../../../../renderers/renderer.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import { isSshdPath } from '../../../../renderers/shared/access-paths.ts'
import { listRenderedFileChanges, type FileChange } from '../../bundle/compare.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { mergeSameHostStepsInWave } from '../../rollout/steps/merge-steps.ts'
import type { Rollout, Step } from '../../rollout/rollout.ts'
import { observeHosts, planRolloutOnHosts, type RolloutPlannerInput } from '../plan-or-refuse.ts'
import type { DeploymentRun } from '../run.ts'
import { addAssumedServiceParts } from '../../hosts/state/assumed-state.ts'
import type { ConfigGenerationState } from '../../hosts/state/facts.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { discardStagedFiles } from '../step/files/stage-step.ts'
import { markStepsConfirmed, createBundleLookup, type RolloutState } from '../step/rollout-state.ts'
import type { StepResults } from '../step/step-result.ts'
import { unique, mapValues } from '../../../../renderers/shared/collections.ts'
import { formatHostPath } from '../../hosts/host-path.ts'
import { findLeaseRenewals, type LeaseRenewal } from '../../rollout/steps/lease-renewals.ts'

/** Plans the rollback of `confirmed`, which are among the `applied` steps. Returns the reason if no order is safe. */
export async function planRollback(
  run: DeploymentRun,
  state: RolloutState,
  applied: readonly Step[],
  confirmed: readonly Step[],
): Promise<RolloutState | string> {
  const { target } = state
  const current = { ...target, hosts: mapValues(target.hosts, createBundleLookup(markStepsConfirmed(state, applied))) }
  const previousBundle = (bundle: HostConfigBundle, host: string) =>
    state.before[host] ?? { ...bundle, services: {}, parts: [], groups: [] }
  const before = { ...target, hosts: mapValues(target.hosts, previousBundle) }
  const touched = new Set(listChangedFiles(confirmed))
  // Each host is compared by itself, because a guest that has migrated is restored on the node that has it now.
  const changes = Object.keys(current.hosts)
    .toSorted()
    .flatMap((host) => listRenderedFileChanges(selectHost(current, host), selectHost(before, host)))
    .filter(({ host, path }) => touched.has(`${host}:${path}`))
    .map(omitLeftoverMarks)
  const lost = [...state.lost]
  const withAssumedState = (rendering: LabRendering) => addAssumedServiceParts(rendering, target, state.running, lost)
  const observed = {
    ...observeHosts(run, state.facts),
    undoneSteps: confirmed,
    downMembers: state.downMembers ?? [],
    leaseRenewals: reverseRenewals(run, state, confirmed),
  }
  const input = { before: withAssumedState(current), after: withAssumedState(before), changes, observed }
  const acceptOutage = [...run.acceptOutage, ...listQuorumsStartedByRun(input)]
  const result = planRolloutOnHosts({ ...run, acceptOutage }, input)
  if (result.kind === 'refused')
    return `there is no safe order for a rollback (${result.refusals.map(({ why: reason }) => reason).join('; ')})`
  const reachable = [...state.facts.keys()].filter((host) => !state.lost.has(host))
  const { facts } = await inspectHostsConcurrently(run.session, current, reachable)
  // Discards files that were uploaded in advance and could not be removed earlier, because their host was unreachable.
  const leftovers = [...facts.values()].flatMap(({ host, generations }) =>
    generations.flatMap((each) => (isOnlyStaged(each.state) ? [{ host, generation: each.name }] : [])),
  )
  await discardStagedFiles(run.session, leftovers)
  return {
    ...state,
    ...keepActionTimes(result, confirmed),
    acceptOutage,
    membershipPlan: null,
    before: current.hosts,
    assumed: withAssumedState(current).hosts,
    target: before,
    facts,
    upToDateFiles: {},
    confirmedParts: new Map(),
    rollbackSources: locatePreviousFiles(state.rollout, run.progress.stepResults),
    unmanagedBySteps: new Set(listChangedFiles(confirmed, ({ stays }) => stays === true)),
    sharedWrites: unique(run.progress.stepResults.values()).flatMap((stepResult) =>
      stepResult.kind === 'confirmed' ? (stepResult.sharedWrites ?? []) : [],
    ),
    failingServices: run.progress.failingServices ?? {},
    readBacks: [],
    commit: null,
  }
}

/**
 * Stopping such a quorum, as that of a new etcd, takes nothing down that worked before the run. `input` leads from the
 * current state back. A new Proxmox VE cluster stays, because its nodes cannot write to /etc/pve without the quorum.
 */
function listQuorumsStartedByRun(input: RolloutPlannerInput): readonly Id[] {
  const earlier = new Set(listRenderedGroups(input.after).map(({ id }) => id))
  const started = listRenderedGroups(input.before).filter(({ id, kind }) => kind === 'quorum' && !earlier.has(id))
  const servesPmxcfs = ({ host, provides }: GroupMember) => provides.includes(clusterFilesystemId(host))
  const stoppable = started.filter(({ members, external }) => external === undefined && !members.some(servesPmxcfs))
  return stoppable.map(({ id }) => id)
}

/** Includes failed steps, whose own rollback cannot restore a lease while the server has the new reservation. */
export function listStartedRenewals({ progress }: DeploymentRun, { rollout }: RolloutState): readonly Step[] {
  return rollout.waves.flat().filter(({ id, renews }) => {
    const kind = progress.stepResults.get(id)?.kind
    return renews !== undefined && (kind === 'confirmed' || kind === 'undone')
  })
}

function reverseRenewals(run: DeploymentRun, state: RolloutState, confirmed: readonly Step[]): readonly LeaseRenewal[] {
  const parts = new Set([...confirmed, ...listStartedRenewals(run, state)].map(({ part }) => part))
  return findLeaseRenewals(state.before, state.target.hosts, run.renderers, [...state.lost])
    .filter(({ change }) => parts.has(change.part))
    .map((renewal) => ({ ...renewal, gains: renewal.loses, loses: renewal.gains }))
}

type PlannedSteps = Pick<RolloutState, 'rollout' | 'sequences'>

/** Actions get as long as they did in the confirmed step, even if the previous commit allowed them less. */
function keepActionTimes({ rollout, sequences }: PlannedSteps, confirmed: readonly Step[]): PlannedSteps {
  const key = ({ part, writes }: Step) => JSON.stringify([part, writes.map(({ host, acts }) => [host, acts])])
  const allowed = new Map(confirmed.map((step) => [key(step), step.maxSeconds]))
  const extendTimer = (step: Step) => ({ ...step, maxSeconds: Math.max(step.maxSeconds, allowed.get(key(step)) ?? 0) })
  const extendTimers = (waves: Rollout['waves']) => waves.map((wave) => wave.map(extendTimer))
  return { rollout: { ...rollout, waves: extendTimers(rollout.waves) }, sequences: sequences.map(extendTimers) }
}

/** A rollback removes the files that the run added, so their programs must be reloaded. */
function omitLeftoverMarks(change: FileChange): FileChange {
  const { stays: _, leftover, ...removed } = change
  return leftover !== undefined || isSshdPath(change.path) ? removed : change
}

function selectHost({ hosts }: LabRendering, host: string): Pick<LabRendering, 'hosts'> {
  return { hosts: { [host]: hosts[host] as HostConfigBundle } }
}

function isOnlyStaged(state: ConfigGenerationState): boolean {
  return state === 'open' || state === 'staged'
}

/** The location on the host of each file version that a confirmed step replaced, by "host:path". */
function locatePreviousFiles({ waves }: Rollout, ends: StepResults): ReadonlyMap<string, string> {
  const locations = new Map<string, string>()
  for (const { id, writes } of waves.flatMap(mergeSameHostStepsInWave)) {
    const result = ends.get(id)
    if (result?.kind !== 'confirmed') continue
    for (const { host, changes } of writes)
      for (const [index, { path }] of changes.entries())
        locations.set(`${host}:${path}`, `${result.generation}/old/${index}`)
  }
  return locations
}

export function listChangedFiles(
  steps: readonly Step[],
  isWanted: (change: FileChange) => boolean = () => true,
): string[] {
  return steps.flatMap(({ writes }) => writes).flatMap(({ changes }) => changes.filter(isWanted).map(formatHostPath))
}

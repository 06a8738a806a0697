/** Turns the hosts' state into the rollout that will be carried out. */
import { parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { findStorageDependants } from '../bundle/guests/storage-dependants.ts'
import { listRenderedAvailabilityGroups } from '../bundle/list-groups.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { FailureError } from '../failure.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { keepServicesAtOldRevision } from '../rollout/steps/withhold-services.ts'
import { listExistingGuests } from '../proxmox/guests/missing-guests.ts'
import { addLiveStorageUsers } from '../proxmox/storage-users.ts'
import { emptySecretSource } from '../hosts/state/assess.ts'
import {
  addAssumedServiceParts,
  markGroupChangesAppliedByHand,
  markKeptFileSecretsUpToDate,
  findUnmanagedRunningServiceParts,
} from '../hosts/state/assumed-state.ts'
import { readLiveGuestSettings } from '../hosts/state/setting-drift.ts'
import { fileSerialNumbersByPath } from '../hosts/state/survey.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { observeHosts, planSafeRolloutOrThrow, type RolloutPlannerInput } from '../engine/plan-or-refuse.ts'
import type { DeploymentRun } from '../engine/run.ts'
import type { Hosts } from '../hosts/hosts.ts'
import { findPartsAwaitingPackages, listFailedParts, listUnfinishedGuests } from './retried-work.ts'
import {
  compareTargetWithHostFiles,
  resolveDeployedAndTargetState,
  type TargetVsHostsComparison,
} from './compare-with-hosts.ts'
import { planHostCommits } from './host-commits.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'

/**
 * Collects the refusals of the preflight checks in the run's progress, so the result is safe only if there are none.
 * Throws a FailureError if there is no rollout to check.
 */
export async function planDeployment(run: DeploymentRun, facts: LabFacts): Promise<RolloutState> {
  const { checks } = run.progress
  const scope = resolveDeployedAndTargetState(run, facts)
  await refuseIfPreflightCheckFails('options', { run, membershipPlan: scope.membershipPlan }, checks)

  const comparison = await compareTargetWithHostFiles(run, facts, scope)
  run.progress.adopted = comparison.adopted
  await refuseIfPreflightCheckFails('files', { run, comparison }, checks)

  const running = await findUnmanagedRunningServiceParts(run.session, comparison.facts, run.target)
  const plannerInput = toPlannerInput(run, comparison, running)
  const target = await addUsersOfChangingGuests(run, facts, comparison)
  const { rollout, sequences } = await planRolloutWithLiveGuests(
    { ...run, deployLast: hostsToDeployLast(run, comparison.facts) },
    { ...plannerInput, before: markKeptFileSecretsUpToDate(plannerInput.before, comparison.assessment.upToDateFiles) },
    target,
  )

  const unchecked = {
    ...initialState(run, { ...comparison, target }, rollout),
    ...(await planHostCommits(run, [...comparison.facts.values()], rollout)),
    sequences,
    running,
    assumed: plannerInput.before.hosts,
  }
  const { state } = await refuseIfPreflightCheckFails(
    'rollout',
    { run, comparison, plannerInput, state: unchecked },
    checks,
  )
  return state
}

/** Asks the nodes only if the configuration of an existing guest changes, because no other step restarts a guest. */
async function addUsersOfChangingGuests(
  { commands }: Hosts,
  facts: LabFacts,
  { target, assessment }: TargetVsHostsComparison,
): Promise<LabRendering> {
  const vmids = assessment.changes.flatMap(({ path }) => parseGuestConfigPath(path)?.vmid ?? [])
  if (vmids.length === 0) return target
  const isAvailable = (node: string) => facts.get(node)?.pve?.isMounted === true
  return await addLiveStorageUsers(commands, target, isAvailable, vmids)
}

type PlanningRun = Parameters<typeof planSafeRolloutOrThrow>[0]

/** The digest stays that of the lab's own plan, so that a disk that is moved by hand does not void a review. */
async function planRolloutWithLiveGuests(run: PlanningRun, input: RolloutPlannerInput, live: LabRendering) {
  const { liveGuests, guestOrder = [] } = live
  const describeDependants = (lab: LabRendering) =>
    guestOrder.map(({ name }) => findStorageDependants(lab, [name]).map((guest) => guest.name)).join(';')
  if (liveGuests === undefined || describeDependants(live) === describeDependants(input.after))
    return await planRolloutToCheck(run, input)
  const planned = await planRolloutToCheck(run, { ...input, after: { ...input.after, liveGuests } })
  try {
    return { ...planned, rollout: { ...planned.rollout, digest: planSafeRolloutOrThrow(run, input).rollout.digest } }
  } catch (error) {
    // The lab has no plan of its own.
    if (!(error instanceof FailureError)) throw error
    return planned
  }
}

/** If the planner refuses, the other checks get the rollout that would run with every outage accepted. */
async function planRolloutToCheck(run: PlanningRun, input: RolloutPlannerInput) {
  const safe = await run.progress.checks.attempt(() => planSafeRolloutOrThrow(run, input))
  if (safe !== undefined) return safe
  const groups = [input.before, input.after].flatMap((rendering) => listRenderedAvailabilityGroups(rendering))
  const acceptOutage = [...run.acceptOutage, ...groups.map(({ id }) => id)]
  try {
    return planSafeRolloutOrThrow({ ...run, acceptOutage }, input)
  } catch {
    // Repeats the refusal that is already collected, instead of adding a shorter one.
    return planSafeRolloutOrThrow(run, input)
  }
}

function toPlannerInput(
  run: Pick<DeploymentRun, 'target' | 'without' | 'only' | 'commit' | 'progress'>,
  comparison: TargetVsHostsComparison,
  running: RolloutState['running'],
): RolloutPlannerInput {
  const { before, target, facts, completedManualServices, assessment } = comparison
  const withRunningParts = (rendering: LabRendering) =>
    addAssumedServiceParts(rendering, run.target, running, run.without)
  const inspected = [...facts.values()].filter(({ isUncreated }) => isUncreated !== true).map(({ host }) => host)
  return {
    before: markGroupChangesAppliedByHand(withRunningParts(before), run.target, completedManualServices),
    after: withRunningParts(target),
    changes: assessment.changes,
    observed: {
      completedManualServices,
      liveGuestSettings: readLiveGuestSettings(facts, target, assessment.changes),
      ...observeHosts(run, facts),
      existingHosts: [...inspected, ...listExistingGuests(facts, target)],
      failedParts: listFailedParts(run, facts, assessment.changes),
      unfinishedGuests: listUnfinishedGuests(facts, target),
      partsAwaitingPackages: findPartsAwaitingPackages(run, facts, assessment.changes),
    },
  }
}

/**
 * A host whose update was interrupted is not deployed last, because its groups stay unhealthy until the host has the
 * corrected files.
 */
function hostsToDeployLast({ deployLast }: Pick<DeploymentRun, 'deployLast'>, facts: LabFacts): readonly string[] {
  const others = [...facts.values()].filter(({ isUpkeepOpen }) => isUpkeepOpen !== true).map(({ host }) => host)
  return others.length === facts.size ? deployLast : others
}

function initialState(
  run: Pick<DeploymentRun, 'secrets' | 'commit' | 'without' | 'previousRoutes' | 'clock'>,
  { before, target, membershipPlan, facts, serials, assessment }: TargetVsHostsComparison,
  rollout: Rollout,
): Omit<RolloutState, 'sequences' | 'running' | 'assumed'> {
  const manualServices = (rollout.byHand ?? []).map(({ service }) => service)
  return {
    rollout,
    membershipPlan,
    before: before.hosts,
    previousRoutes: run.previousRoutes ?? {},
    target: keepServicesAtOldRevision(before, target, manualServices),
    secrets: run.secrets ?? emptySecretSource,
    serials,
    serialPaths: fileSerialNumbersByPath(target),
    facts,
    upToDateFiles: assessment.upToDateFiles,
    lost: new Set(run.without),
    rollbackSources: null,
    confirmedParts: new Map(),
    // While a manual step is still to be done, no host is recorded as being at the commit.
    commit: manualServices.length > 0 ? null : run.commit,
    deployedAt: new Date(run.clock.now()).toISOString(),
  }
}

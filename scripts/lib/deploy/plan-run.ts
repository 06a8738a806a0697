/** Plans a whole run, its rollout and its operations, and runs every check. Changes nothing. */
import { loadHostKeyPairs } from '../engine/step/files/generated-keys.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import type { DeployOperation, OperationKind, ResumeInput, ResumeOperation } from '../engine/operation-kind.ts'
import { findStaleHostManifests, isHostManifestUpToDate } from '../engine/host-records.ts'
import type { LabFacts, HostFacts } from '../hosts/state/facts.ts'
import { listHeldParts } from '../engine/held-applications.ts'
import { listLeftOutHosts } from '../engine/left-out.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { keepServicesAtOldRevision } from '../rollout/steps/withheld-changes.ts'
import { listExistingGuests } from '../proxmox/guests/missing-guests.ts'
import { addLiveStorageUsers } from '../proxmox/storage-users.ts'
import { emptySecretSource } from '../hosts/state/assess.ts'
import {
  addAssumedServiceParts,
  markGroupChangesAppliedByHand,
  markKeptFileSecretsUpToDate,
  findRunningParts,
} from '../hosts/state/assumed-state.ts'
import { readLiveGuestSettings } from '../hosts/state/guest-options.ts'
import { fileSerialNumbersByPath } from '../hosts/state/survey.ts'
import { observeHosts, planRolloutOnHosts, type RolloutPlannerInput } from '../engine/plan-or-refuse.ts'
import { addRenewalChanges, findLeaseRenewals } from '../rollout/steps/lease-renewals.ts'
import { planLiveRollout } from './live-rollout.ts'
import { applyHolds } from './holds.ts'
import { refuseIfPreflightCheckFails } from './preflight.ts'
import { findPartsAwaitingPackages, listFailedParts, listUnfinishedGuests } from './retried-work.ts'
import { compareTargetWithHostFiles, resolveDeployedAndTargetState, type HostComparison } from './compare-with-hosts.ts'
import { planCommitRecords } from './commit-records.ts'
import { createCommandFilter } from '../hosts/state/undeployed-commands.ts'
import { operationKinds } from './operation-kinds/index.ts'
import { isDiskFull } from '../hosts/state/readiness.ts'
import { refuseWritesToFullDisks } from './refusals/full-disks.ts'

export interface RunPlan {
  readonly state: RolloutState
  readonly operations: readonly DeployOperation[]
}

/**
 * No lease is needed for a dry run, for a refused run, and for a run that finds everything up to date. Returns null if
 * something must be written or another run may be active, because the hosts' facts are then reliable only under the
 * lease. Throws a FailureError if the run must not continue.
 */
export async function tryPlanWithoutLease(run: DeploymentRun, facts: LabFacts): Promise<RunPlan | null> {
  const unfinished = await planResumption({ run, facts }, operationKinds)
  if (!run.apply || run.progress.checks.refusals.length > 0) return await planAndCheckRun(run, facts, unfinished)
  if (unfinished.length > 0 || !isNoOtherRunActive([...facts.values()])) return null
  if (!(await areManifestsUpToDate(run, facts))) return null
  const plan = await planAndCheckRun(run, facts)
  if (plan.state.rollout.waves.length + plan.operations.length === 0) return plan
  run.progress.rollout = null
  return null
}

/**
 * Whether no other run was active during the inspection. A run raises the fencing number on all hosts before it writes.
 * So if another run started and ended during the inspection, the hosts report different numbers.
 */
function isNoOtherRunActive(facts: readonly HostFacts[]): boolean {
  const fences = new Set(
    facts.filter((fact) => fact.isUncreated !== true && !isDiskFull(fact)).map(({ fence }) => fence),
  )
  return fences.size <= 1 && facts.every(({ lease }) => lease === null)
}

/** A cheap sign that there may be nothing to do. A refusal of the keys is left to the plan. */
async function areManifestsUpToDate(run: DeploymentRun, facts: LabFacts): Promise<boolean> {
  const withKeys = await run.progress.checks.attempt(() => applyHolds(loadHostKeyPairs(run, facts), facts))
  if (withKeys === undefined) return true
  return [...facts.values()].every((fact) => isHostManifestUpToDate(fact, withKeys.run.target.hosts[fact.host]))
}

export async function planResumption(input: ResumeInput, kinds: readonly OperationKind[]): Promise<ResumeOperation[]> {
  const operations: ResumeOperation[] = []
  for (const kind of kinds) operations.push(...((await kind.resume?.(input)) ?? []))
  return operations
}

/**
 * Collects all refusals in the run's progress, and throws the first. `unfinished` is the work of an earlier run that
 * is still to be done, which only a dry run can have.
 */
export async function planAndCheckRun(
  run: ResumeInput['run'],
  facts: LabFacts,
  unfinished: readonly ResumeOperation[] = [],
): Promise<RunPlan> {
  const { progress } = run
  const { checks } = progress
  for (const { mayResolve = [], subject } of unfinished)
    checks.postpone(mayResolve, `finishing the earlier run's work on ${subject}`)
  await refuseIfPreflightCheckFails('membership', { run, facts }, checks)
  const state = (await checks.attempt(() => planDeployment(run, facts))) ?? null
  progress.rollout = checks.refusals.length === 0 ? (state?.rollout ?? null) : null
  if (state === null) checks.addUnchecked('everything that depends on the steps, which could not be planned')
  if (state !== null) await refuseIfPreflightCheckFails('access', { run, state }, checks)
  const heldBefore = progress.heldApplications.size
  const operations = await planOperations({ run, facts }, state)
  if (progress.heldApplications.size > heldBefore) {
    // A review has the steps of the held applications, and a dry run does not.
    const reviewed = checks.withdraw('rollout-not-reviewed') ? run.reviewed : null
    if (checks.refusals.length === 0) return await planAndCheckRun({ ...run, reviewed }, facts, unfinished)
  }
  if (state !== null) await checks.attempt(() => refuseWritesToFullDisks(run, state, operations))
  progress.operations.setPlan([...unfinished, ...operations])
  checks.finish()
  if (state === null) throw new Error('the rollout was neither planned nor refused')
  return { state, operations }
}

async function planOperations(input: ResumeInput, state: RolloutState | null): Promise<readonly DeployOperation[]> {
  const { checks } = input.run.progress
  const writes = state !== null && (await checks.attempt(() => writesFilesOrRecords(state)))
  const earlier: DeployOperation[] = []
  for (const kind of operationKinds) {
    const hasWork = writes === true || earlier.length > 0
    const planned = (await checks.attempt(() => kind.plan?.({ ...input, state, earlier, hasWork, checks }))) ?? []
    for (const operation of planned) await checks.attempt(() => operation.check?.())
    earlier.push(...planned)
  }
  return earlier
}

function writesFilesOrRecords(state: RolloutState): boolean {
  return state.rollout.waves.length > 0 || findStaleHostManifests(state, state.facts).length > 0
}

/**
 * Collects the refusals of the preflight checks in the run's progress, so the result is safe only if there are none.
 * Throws a FailureError if there is no rollout to check.
 */
async function planDeployment(unrestricted: DeploymentRun, inspected: LabFacts): Promise<RolloutState> {
  const { run, facts } = await applyHolds(loadHostKeyPairs(unrestricted, inspected), inspected)
  const { checks } = run.progress
  const scope = resolveDeployedAndTargetState(run, facts)
  await refuseIfPreflightCheckFails('options', { run, membershipPlan: scope.membershipPlan }, checks)

  const comparison = await compareTargetWithHostFiles(run, facts, scope)
  run.progress.adopted = comparison.adopted
  await refuseIfPreflightCheckFails('files', { run, comparison }, checks)

  const running = await findRunningParts(
    run.session,
    comparison.facts,
    run.target,
    await createCommandFilter(run, facts),
  )
  const plannerInput = toPlannerInput(run, comparison, running)
  const target = await addUsersOfChangingGuests(run, facts, comparison)
  const { upToDateFiles } = comparison.assessment
  const orderedRun = { ...run, deployLast: hostsToDeployLast(run, comparison.facts) }
  const { rollout, sequences, downMembers } = await planLiveRollout(
    orderedRun,
    withKeptSecrets(plannerInput, comparison),
    { ...comparison, target },
  )
  const isReviewedOtherwise = run.apply && run.reviewed !== null && run.reviewed !== rollout.digest
  const dryRunDigest = isReviewedOtherwise ? await findDryRunDigest(orderedRun, comparison) : null

  const manualServices = (rollout.byHand ?? []).map(({ service }) => service)
  const state: RolloutState = {
    rollout,
    membershipPlan: scope.membershipPlan,
    before: scope.before.hosts,
    previousRoutes: run.previousRoutes ?? {},
    target: keepServicesAtOldRevision(scope.before, target, manualServices),
    secrets: run.secrets ?? emptySecretSource,
    serials: comparison.serials,
    serialPaths: fileSerialNumbersByPath(target),
    facts: comparison.facts,
    upToDateFiles,
    lost: new Set(listLeftOutHosts(run)),
    downMembers,
    acceptOutage: run.acceptOutage,
    rollbackSources: null,
    confirmedParts: new Map(),
    // While a manual step is still to be done, no host is recorded as being at the commit.
    commit: manualServices.length > 0 ? null : run.commit,
    deployedAt: new Date(run.clock.now()).toISOString(),
    ...(await planCommitRecords(run, [...comparison.facts.values()], rollout, listHeldParts(run.progress))),
    sequences,
    running,
    assumed: plannerInput.before.hosts,
  }
  const checked = run.reviewed === dryRunDigest ? { ...run, reviewed: null } : run
  return (await refuseIfPreflightCheckFails('rollout', { run: checked, comparison, plannerInput, state }, checks)).state
}

/** A dry run cannot know whether a new item of the lab already runs, so it may plan the same changes in other steps. */
async function findDryRunDigest(run: DeploymentRun, comparison: HostComparison): Promise<string | null> {
  const running = await findRunningParts(run.session, comparison.facts, run.target)
  const result = planRolloutOnHosts(run, withKeptSecrets(toPlannerInput(run, comparison, running), comparison))
  return result.kind === 'rollout' ? result.rollout.digest : null
}

function withKeptSecrets(input: RolloutPlannerInput, { assessment }: HostComparison): RolloutPlannerInput {
  return { ...input, before: markKeptFileSecretsUpToDate(input.before, assessment.upToDateFiles) }
}

/** Asks the nodes only if the configuration of an existing guest changes, because no other step restarts a guest. */
async function addUsersOfChangingGuests(
  run: DeploymentRun,
  facts: LabFacts,
  found: HostComparison,
): Promise<LabRendering> {
  const renewals = findLeaseRenewals(found.before.hosts, found.target.hosts, run.renderers, listLeftOutHosts(run))
  const changes = addRenewalChanges(found.assessment.changes, renewals)
  const vmids = changes.flatMap(({ path }) => parseGuestConfigPath(path)?.vmid ?? [])
  if (vmids.length === 0) return found.target
  const isAvailable = (node: string) => facts.get(node)?.pve?.isMounted === true
  return await addLiveStorageUsers(run.commands, found.target, isAvailable, vmids)
}

function toPlannerInput(
  run: DeploymentRun,
  comparison: HostComparison,
  running: RolloutState['running'],
): RolloutPlannerInput {
  const { before, target, facts, completedManualServices, assessment } = comparison
  const withRunningParts = (lab: LabRendering) =>
    addAssumedServiceParts(lab, run.target, running, listLeftOutHosts(run))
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
function hostsToDeployLast({ deployLast }: DeploymentRun, facts: LabFacts): readonly string[] {
  const others = [...facts.values()].filter(({ isUpkeepOpen }) => isUpkeepOpen !== true).map(({ host }) => host)
  return others.length === facts.size ? deployLast : others
}

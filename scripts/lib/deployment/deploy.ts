/** Runs a rollout on the hosts: checks the preconditions, runs the waves in order and handles a failed wave. */
import { FailureError } from '../failure.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { listNextBootEffects } from '../rollout/next-boot-effects.ts'
import { reportDeploymentWarningsOnce } from './run/report-warnings.ts'
import { planDeployment } from './run/plan-deployment.ts'
import { backUpGuestsBeforeDiskChanges } from './run/back-up-first.ts'
import { tryPlanWithoutDeployLease } from './run/plan-without-lease.ts'
import { executeRollout } from './run/waves.ts'
import { loadOrGenerateHostKeyPairs } from './step/files/generated-keys.ts'
import { refuseStepClosingUsedPorts } from './run/refusals/refuse-blocked-traffic.ts'
import type { DeployOutcome } from './outcome.ts'
import { buildDeploymentOutcome } from './run/outcome.ts'
import { reconcileNewlyInstalledUnits } from './run/held-back-units.ts'
import { installPackagesBeforeRollout } from './run/install-packages.ts'
import { reportPlannedQuorumDeviceSetup, setUpQuorumDevice } from './run/set-up-quorum-device.ts'
import { addInstalledPackagesToFailure } from './run/packages-outcome.ts'
import { updateHostManifests } from './run/record-manifests.ts'
import { repairBootUnits, reportBootUnitProblems } from './run/repair-boot-units.ts'
import type { DeployRequest } from './request.ts'
import { createHostCommandRunner } from './host/command-runner.ts'
import { migrateOrRenameGuest } from './proxmox-migration/migrate-and-rename.ts'
import { recordGuestMigrationOrRename, planGuestMigrationsAndRenames } from './proxmox-migration/plan-relocations.ts'
import type { HostFacts } from './state/facts.ts'
import { createDeploymentRun, type LockedDeploymentRun, type DeploymentRun } from './run/run.ts'
import { inspectHostsBeforeLocking, lockHostsAndStartDeployment } from './run/start.ts'
import { rollBackConfirmedSteps } from './run/after-failure/roll-back-earlier-steps.ts'
import { trackDeploymentTimeByActivity } from './run/time-spent.ts'
import { recordFilesOfFailedSteps } from './run/after-failure/failed-files.ts'
import { writeGuestCreationRecords, findGuestsWithoutCreationRecord } from './proxmox-guests/record-existing-guests.ts'
import { createGuestsOnDemand } from './run/new-guests.ts'
import { wasRunRolledBack } from './run/after-failure/unfinished-deployment.ts'
import { exitInfoForPendingManualSteps } from './run/exit-code.ts'
import type { RolloutState } from './step/rollout-state.ts'
import { syncChangedRealms } from './sync-realms.ts'
import { needsLeaseForTasks, runPartTasks } from './run-tasks.ts'
import { refuseIfPreflightCheckFails } from './run/preflight.ts'

/**
 * Deploys, or only plans if `apply` is false, in which case nothing is written on any host. Host errors are never
 * thrown. They are reported in the outcome, per host and per step.
 */
export async function runDeployment(request: DeployRequest): Promise<DeployOutcome> {
  const timing = trackDeploymentTimeByActivity(request.clock, request.report)
  const run = createDeploymentRun({ ...request, report: timing.report })
  const outcome = await deployRun(run, timing)
  return { ...outcome, ...run.progress.notices }
}

async function deployRun(
  run: DeploymentRun,
  timing: ReturnType<typeof trackDeploymentTimeByActivity>,
): Promise<DeployOutcome> {
  const { session, apply, report, progress } = run
  let release = () => Promise.resolve()
  try {
    const initialFacts = await inspectHostsBeforeLocking(run)
    await refuseIfPreflightCheckFails('ownership', { request: run, facts: initialFacts })
    if (!apply) await reportPlannedQuorumDeviceSetup(run, initialFacts)
    const earlyPlan = await tryPlanWithoutDeployLease(run, initialFacts)
    if (earlyPlan !== null && !(await needsLeaseForTasks(run, earlyPlan))) {
      reportPlan(run, earlyPlan)
      await refuseIfPreflightCheckFails('access', { run, state: earlyPlan })
      for (const relocation of apply ? [] : await planGuestMigrationsAndRenames(run, initialFacts))
        recordGuestMigrationOrRename(run, relocation)
      reportBootUnitProblems(run, initialFacts)
      if (apply) report({ kind: 'done', detail: 'nothing to do, so nothing was written' })
      return buildDeploymentOutcome(run, apply ? exitInfoForPendingManualSteps(earlyPlan.rollout) : null)
    }
    await run.begins?.()
    const lockedRun = await lockHostsAndStartDeployment(run)
    release = lockedRun.release
    // Check again, because another run may have deployed before this run took the deployment lease.
    await refuseIfPreflightCheckFails('ownership', { request: run, facts: lockedRun.facts })
    await refuseIfPreflightCheckFails('membership', { run, facts: lockedRun.facts })
    const relocated = await applyRelocations(lockedRun, await installPackagesBeforeRollout(lockedRun))
    const { facts, reviewed } = await setUpQuorumDevice(lockedRun, relocated)
    const state = await planDeployment(await loadOrGenerateHostKeyPairs({ ...run, reviewed }, facts), facts)
    reportPlan(run, state)
    await refuseIfPreflightCheckFails('access', { run, state })
    if (run.backupFirst === true) await backUpGuestsBeforeDiskChanges(lockedRun, state)
    // The steps may need a VPN that did not start at the last boot.
    if (state.rollout.waves.length > 0) await repairBootUnits(run, facts, 'before steps')
    const guests = createGuestsOnDemand(lockedRun, state)
    await writeGuestCreationRecords(session, findGuestsWithoutCreationRecord(facts, run.target))
    const failed = await executeRollout(lockedRun, state, {
      async prepareStep(step, now) {
        await refuseStepClosingUsedPorts(run, state, step)
        return guests.prepareStep(step, now)
      },
    })
    if (failed === null) {
      await guests.createRemaining()
      const finalFacts = await updateHostManifests(run, state)
      await repairBootUnits(run, finalFacts, 'after steps')
      reportBootUnitProblems(run, finalFacts)
      await reconcileNewlyInstalledUnits(run, state)
      await syncChangedRealms(lockedRun, state)
      const taskFailure = await runPartTasks(lockedRun, state)
      report({ kind: 'done', detail: `${progress.stepResults.size} steps confirmed in ${timing.text()}` })
      return buildDeploymentOutcome(run, exitInfoForPendingManualSteps(state.rollout) ?? taskFailure)
    }
    const ending = await rollBackConfirmedSteps(lockedRun, state, failed)
    await reconcileNewlyInstalledUnits(run, state)
    const outcome = buildDeploymentOutcome(run, ending)
    await guests.stopEmpty((host) => outcome.hosts[host]?.outcome !== 'applied')
    report({ kind: 'waiting', detail: `the run took ${timing.text()}` })
    if (run.lastDeployed === undefined || !wasRunRolledBack(outcome)) return outcome
    const failedFiles = await recordFilesOfFailedSteps(run, state, await run.lastDeployed())
    return failedFiles.length === 0 ? outcome : { ...outcome, failedFiles }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return buildDeploymentOutcome(run, {
      failure: addInstalledPackagesToFailure(error.failure, progress),
      exit: error.exit,
    })
  } finally {
    await release()
    session.close()
  }
}

/** Renames and migrates guests, then returns fresh host facts. Nothing is relocated if the rollout would be refused. */
async function applyRelocations(
  run: LockedDeploymentRun,
  facts: ReadonlyMap<string, HostFacts>,
): Promise<ReadonlyMap<string, HostFacts>> {
  const relocations = await planGuestMigrationsAndRenames(run, facts)
  if (relocations.length === 0) return facts
  await planDeployment(await loadOrGenerateHostKeyPairs({ ...run, apply: false }, facts), facts)
  run.progress.rollout = null
  const commands = createHostCommandRunner(run.session, run.clock, run.keepLease)
  for (const relocation of relocations)
    await migrateOrRenameGuest(run, commands, facts, relocation, () => recordGuestMigrationOrRename(run, relocation))
  return await run.inspectHosts()
}

function reportPlan(run: DeploymentRun, { rollout }: RolloutState): void {
  run.report({ kind: 'planned', rollout, steps: rollout.waves.flat().length })
  warnIfRunAffectsItself(run, rollout)
  // A dry run prints these among the plan's effects.
  const nextBoot = run.apply ? listNextBootEffects(rollout).map(({ detail }) => detail) : []
  reportDeploymentWarningsOnce(run, nextBoot)
}

/**
 * Warns in advance if a step affects the host that the deployer runs on or connects through, because that can kill the
 * run.
 */
function warnIfRunAffectsItself({ own = [], report }: DeploymentRun, rollout: Rollout): void {
  const affectingSteps = rollout.waves.flat().filter(({ affects }) => affects.some((host) => own.includes(host)))
  if (affectingSteps.length === 0) return
  const steps = `${affectingSteps.length === 1 ? 'step' : 'steps'} ${affectingSteps.map(({ id }) => id).join(', ')}`
  const detail = `this run is running on or connected through ${own.join(', ')}, so ${steps} may kill it. If that happens, the rollback timer rolls the step back, and "quorate deploy" resumes from there`
  report({ kind: 'waiting', detail })
}

/** The model of a history, and the deployment after which its invariants are asserted. */
import { readClusterState, type ClusterState } from './cluster-state.ts'
import { findEmptiedDisks, forgetWaivedData, rememberDiskData, type DiskData } from './disk-data.ts'
import type { HistoryBench } from './history-bench.ts'
import { findLosses, findViolations, isMoveReportedAsPending } from './invariants.ts'
import { findModelGuest, initialLab, type ModelLab, type ModelNode, type ModelVmid } from './lab-model.ts'
import { readNasStorage } from './nas.ts'
import { findPoolOutages } from './pool.ts'
import { findFalseReports, toBackupFileName } from './report.ts'
import { runDeployer, type DeployerFlags, type DeployerRun, type RunFault } from './run-deployer.ts'
import { findBreakages, findIgnoredChanges, observeWorking, type Working } from './working.ts'

export interface HistoryModel {
  /** The working tree. */
  lab: ModelLab
  /** Oldest first. */
  readonly commits: ModelLab[]
  /** The index of the commit whose run last ended with 0. */
  deployed: number
  /** The value that `deployed` had before its current one. */
  deployedBefore: number
  /** Whether an administrator has ever changed a file or a guest. */
  wasEditedByHand: boolean
  /**
   * For a guest that an administrator has moved, or was told to move, the values of `node` that leave it where it is:
   * quorate moves it "only when you next change node" (docs/guides/guests.md).
   */
  readonly staysWith: Map<ModelVmid, readonly ModelNode[]>
  /** The VMs that the administrator was told to reboot for their new name. */
  readonly mayKeepName: Set<ModelVmid>
  readonly diskData: DiskData
  /** The guests with "destroy" in the last run that ended with 0, and in all runs since. */
  readonly doomed: Map<ModelVmid, boolean>
  /** The guests that a run was told to destroy, until one reports that it has. */
  readonly unreported: Set<ModelVmid>
  /** The file names of the manual backups that were made while no job covered their guest, unless their loss is accepted. */
  readonly uncoveredBackups: Map<string, ModelVmid>
  /** The file names of the backups that a report has named as final. */
  readonly finalBackups: Set<string>
  /** The last run, if it did not end with 0. */
  failed: (DeployerRun & { readonly lab: ModelLab; readonly wasAlone: boolean }) | null
  /** The step that the hosts have recorded as failed met a fault, so a commit has nothing to correct in it. */
  hasFaultFailedStep: boolean
  /** False while a killed run's timers and jobs may still be working. */
  isQuiet: boolean
  /** The hosts before the last run that began while they were quiet. */
  lastQuietState?: ClusterState
  /** What has worked then, and before each run since. */
  worked: Working
}

export interface HistorySystem {
  readonly bench: HistoryBench
  /** Counts an event for the summary. */
  count(group: 'commands' | 'faults' | 'exit codes' | 'failure codes' | 'backups' | 'reverts', name: string): void
  /** Adds a line to the account that a failed test prints. */
  note(line: string): void
}

export function createHistoryModel(): HistoryModel {
  return {
    lab: initialLab,
    commits: [initialLab],
    deployed: 0,
    deployedBefore: 0,
    wasEditedByHand: false,
    staysWith: new Map(),
    mayKeepName: new Set(),
    diskData: new Map(),
    doomed: new Map(),
    unreported: new Set(),
    uncoveredBackups: new Map(),
    finalBackups: new Set(),
    failed: null,
    hasFaultFailedStep: false,
    isQuiet: true,
    worked: new Set(),
  }
}

/** Does nothing if the working tree is unchanged. */
export async function commitLab(model: HistoryModel, { bench }: HistorySystem): Promise<void> {
  if (JSON.stringify(model.lab) === JSON.stringify(model.commits.at(-1))) return
  model.commits.push(model.lab)
  await bench.commit(model.lab)
}

/** Commits and deploys. Throws if an invariant is violated. */
export async function deployAndCheck(
  model: HistoryModel,
  system: HistorySystem,
  flags: DeployerFlags,
  fault: RunFault | null,
): Promise<DeployerRun> {
  const { bench } = system
  await commitLab(model, system)
  const before = readClusterState(bench.hosts)
  if (model.isQuiet) model.lastQuietState = before
  const working = observeWorking(bench.hosts, before)
  model.worked = model.isQuiet ? working : model.worked.intersection(working)
  const hadNas = readNasStorage(bench.hosts) !== 'absent'
  if (model.deployed === 0) rememberDiskData(model.diskData, initialLab, before)
  for (const { vmid, finalBackup } of model.lab.doomed ?? []) model.doomed.set(vmid, finalBackup)
  const run = await runDeployer(bench, flags, fault)
  const after = readClusterState(bench.hosts)
  noteRun(system, flags, fault, run)
  const falseReports = findFalseReports({
    ...run,
    before,
    after,
    wasAlone: model.isQuiet,
    unreported: model.unreported,
  })
  followBackups(model, flags, run)
  const { lab } = model
  const deployed = model.commits[model.deployed] ?? initialLab
  // "First deployments never migrate guests", which includes that of a guest that exists already.
  const isAdopted = (vmid: ModelVmid) =>
    before.guests.has(vmid) && model.commits.slice(model.deployed).some((each) => !findModelGuest(each, vmid))
  const staying = lab.guests.filter(
    ({ vmid, node }) => isAdopted(vmid) || model.staysWith.get(vmid)?.includes(node) === true,
  )
  const mayStay = new Set(staying.map(({ vmid }) => vmid))
  const { mayKeepName } = model
  for (const { vmid } of lab.guests) {
    if (after.guests.get(vmid)?.bootName === undefined) mayKeepName.delete(vmid)
    else if (run.printed.includes(`qm reboot ${vmid}`)) mayKeepName.add(vmid)
  }
  forgetWaivedData(model.diskData, model.doomed, after)
  const exit = run.outcome?.exit
  const violations = findViolations({
    ...run,
    doomed: model.doomed,
    lab,
    deployed,
    mayStay,
    mayKeepName,
    before,
    beforeKilledRun: model.lastQuietState ?? before,
    after,
    wasAlone: model.isQuiet,
  }).concat(findEmptiedDisks(model.diskData, after), findPoolOutages(bench.hosts), falseReports)
  violations.push(...(await findBreakages(bench, { exit, lab, doomed: model.doomed, worked: model.worked, hadNas })))
  if (exit === 0) violations.push(...(await findIgnoredChanges(bench, lab)))
  if (violations.length > 0) throw new Error(`${violations.join('\n')}\n\nThe run printed:\n${run.printed}`)
  for (const { vmid } of lab.doomed ?? []) if (before.guests.has(vmid)) model.unreported.add(vmid)
  for (const { vmid } of Object.values(run.outcome?.destroyed ?? {})) model.unreported.delete(vmid as ModelVmid)
  model.failed = run.outcome?.exit === 0 ? null : { ...run, lab, wasAlone: model.isQuiet }
  if (run.outcome?.failedFiles !== undefined) model.hasFaultFailedStep = run.wasDisturbed || !model.isQuiet
  model.isQuiet &&= run.outcome !== null
  for (const guest of lab.guests) {
    const isAway = after.guests.get(guest.vmid)?.node !== guest.node
    if (isAway && (model.failed === null || isMoveReportedAsPending(run, guest)))
      model.staysWith.set(guest.vmid, [guest.node])
    else if (model.failed === null) model.staysWith.delete(guest.vmid)
  }
  if (model.failed !== null) return run
  if (model.deployed !== model.commits.length - 1) model.deployedBefore = model.deployed
  model.deployed = model.commits.length - 1
  rememberDiskData(model.diskData, lab, after)
  for (const { vmid } of lab.guests) model.doomed.delete(vmid)
  return run
}

/** Lets timers and background jobs finish, which must not lose anything either. */
export async function settleAndCheck(model: HistoryModel, { bench }: HistorySystem): Promise<void> {
  const before = readClusterState(bench.hosts)
  await bench.settle()
  model.isQuiet = true
  const after = readClusterState(bench.hosts)
  forgetWaivedData(model.diskData, model.doomed, after)
  const losses = [...findLosses(before, after, model.doomed), ...findEmptiedDisks(model.diskData, after)]
  if (losses.length > 0) throw new Error(losses.join('\n'))
}

function followBackups(model: HistoryModel, { acceptLoss = [] }: DeployerFlags, { outcome }: DeployerRun): void {
  for (const [name, vmid] of model.uncoveredBackups)
    if (acceptLoss.includes(`backups@${vmid}`)) model.uncoveredBackups.delete(name)
  for (const { backup } of Object.values(outcome?.destroyed ?? {}))
    if (backup !== undefined) model.finalBackups.add(toBackupFileName(backup))
}

export function noteRun(system: HistorySystem, flags: DeployerFlags, fault: RunFault | null, run: DeployerRun): void {
  const { outcome, wasDisturbed } = run
  const ending = outcome === null ? 'killed' : `exit ${outcome.exit}`
  const { code, what, now, next } = outcome?.failure ?? {}
  system.count('exit codes', ending)
  if (code !== undefined) system.count('failure codes', code)
  if (fault !== null) system.count('faults', wasDisturbed ? fault.how : 'not reached')
  const failure = code === undefined ? '' : `, ${code}: ${what} | ${now} | ${next}`
  system.note(`  run ${JSON.stringify(flags)}${wasDisturbed ? ' with the fault' : ''}: ${ending}${failure}`)
}

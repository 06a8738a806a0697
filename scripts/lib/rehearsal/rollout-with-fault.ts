/** Rolls out the change on the rehearsal hosts, optionally injecting one fault. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { DeployEvent } from '../hosts/event.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { createUnitMonitor, type UnitMonitor } from './sampling/unit-monitor.ts'
import {
  repairInjectedFault,
  injectRehearsalFault,
  waitForRollbackTimers,
  type InjectedFault,
} from './faults/inject.ts'
import type { RehearsalDeploySubprocess } from './deployer-process.ts'
import { describeRehearsalFault, isSystemdUnitFault, type RehearsalFault } from './faults/fault.ts'
import { classifyHostFilesAsOldOrNew } from './machines/file-states.ts'
import { stepThresholdToShortenAllSoaks, type RehearsalContext } from './rehearsal-context.ts'
import { waitForSystemdUnitFault, findSystemdUnitToInjectFault, queryUnitState } from './faults/unit-fault.ts'

export interface RehearsalRolloutResult {
  /** Null if the deployer was killed. */
  readonly outcome: DeployOutcome | null
  /** The outcome of the deployment that follows a fault. Null if there was none. */
  readonly recovery: DeployOutcome | null
  readonly rollout: Rollout | null
  /** By step ID, when the step's rollback timer was armed and when the step ended, in milliseconds since the epoch. */
  readonly times: ReadonlyMap<number, { readonly from: number; readonly to: number }>
  /** Null if no fault was injected. */
  readonly injectedFault: InjectedFault | null
  /** The state of the hosts before the recovery deployment. Null if no fault was injected. */
  readonly stateAfterFault: StateAfterFault | null
  /** Describes why the fault could not be injected or repaired. Null if both worked. */
  readonly faultError: string | null
  /** Absent if no soak was shortened. */
  readonly shortened?: ShortenedSoakTestFindings
  readonly startedAt: number
  readonly endedAt: number
}

export interface ShortenedSoakTestFindings {
  readonly steps: readonly number[]
  /** One sentence for each problem that appeared after a shortened soak. */
  readonly problems: readonly string[]
}

export interface StateAfterFault {
  /**
   * The state of each host's files after all rollback timers have fired: "old", "new", or a list of paths if it is
   * mixed.
   */
  readonly fileStates: Readonly<Record<string, string>>
  /**
   * The systemd state of the affected unit before the fault and before the repair. Null if the fault
   * does not target a unit.
   */
  readonly unit: { readonly before: string; readonly after: string } | null
}

/** How long a network cut or freeze continues after the deployer has exited. */
const settleMs = 2000
/** How long to wait for the deployment lock (lease) of a killed run to expire. */
const leaseExpiryMs = 12_000

/** `resume` is called for each machine that is powered on again. */
export async function rollOutOnRehearsalHosts(
  context: RehearsalContext,
  fault: RehearsalFault | null,
  isFirstDeployment: boolean,
  resume: (host: string) => void,
): Promise<RehearsalRolloutResult> {
  const { twin, revisions, guests, deploy, reportStage, reportEvent } = context
  const startedAt = Date.now()
  const times = new Map<number, { from: number; to: number }>()
  const progress: FaultProgress = {
    injected: null,
    faultError: null,
    injection: Promise.resolve(),
    run: null,
    unitStateBefore: '',
  }
  let rollout: Rollout | null = null
  let planned: Rollout | null = null
  const unitMonitor = createUnitMonitor(twin.machine)
  const onEvent = (event: DeployEvent) => {
    reportEvent(event)
    unitMonitor.onEvent(event)
    if (event.kind === 'planned') {
      planned = event.rollout
      rollout ??= planned
    }
    if (event.kind !== 'phase' || event.isRollback) return
    const at = Date.now()
    const steps = [event.step, ...(event.mergedSteps ?? [])]
    const from = event.phase === 'armed' ? at : (times.get(event.step)?.from ?? at)
    for (const step of steps) times.set(step, { from, to: at })
    if (fault === null || progress.injected !== null || !steps.includes(fault.step) || fault.phase !== event.phase)
      return
    const host = fault.host ?? event.hosts[0] ?? ''
    progress.injected = { fault, host, at, unit: findSystemdUnitToInjectFault(planned, fault.step, host) }
    reportStage(`injecting the fault ${describeRehearsalFault({ ...fault, host })}`)
    progress.injection = runFaultInjection(context, progress, progress.injected)
  }
  const { before, after } = revisions
  // A newly added machine already has files from its installation, which must be adopted.
  const adopt = Object.keys(after.rendering.hosts).some((host) => before.rendering.hosts[host] === undefined)
  const options = { previous: before.rendering, adopt: isFirstDeployment || adopt }
  const deployChange = async (without: readonly string[], report: (event: DeployEvent) => void, fullSoaksFrom = 0) => {
    progress.run = deploy(after, { ...options, without, fullSoaksFrom }, report)
    return await progress.run.outcome
  }
  // Use full soaks from the faulty step on, so that the fault is detected as it would be on real hosts.
  const fullSoaksFrom = fault === null || fault.step === 0 ? stepThresholdToShortenAllSoaks : fault.step
  let outcome = await deployChange(isFirstDeployment ? guests : [], onEvent, fullSoaksFrom)
  if (isFirstDeployment && outcome?.exit === 0 && guests.length > 0) {
    await twin.startGuests()
    outcome = await deployChange([], onEvent, fullSoaksFrom)
  }
  const isUndisturbed = outcome?.exit === 0 && progress.injected === null
  const shortened = await waitOutShortenedSoakPeriods(
    progress.run?.shortened?.() ?? [],
    isUndisturbed ? unitMonitor : null,
    rollout,
    times,
  )
  if (fault?.step === 0 && outcome?.exit === 0) {
    progress.injected = { fault, host: fault.host ?? '', at: Date.now(), unit: null }
    reportStage(`injecting the fault ${describeRehearsalFault(fault)}`)
    progress.injection = runFaultInjection(context, progress, progress.injected)
  }
  await progress.injection
  const { injected } = progress
  const result = { outcome, rollout, times, injectedFault: injected, ...shortened, startedAt }
  if (injected === null)
    return { ...result, recovery: null, stateAfterFault: null, faultError: null, endedAt: Date.now() }
  const afterFault = await recoverFromFault(context, progress, injected, resume)
  reportStage('deploying again')
  let recovery = await deployChange([], reportEvent)
  for (let retry = 0; retry < 3 && recovery?.exit === 5; retry += 1) {
    await sleep(leaseExpiryMs)
    recovery = await deployChange([], reportEvent)
  }
  return { ...result, recovery, stateAfterFault: afterFault, faultError: progress.faultError, endedAt: Date.now() }
}

/**
 * After a run, waits out the rest of the shortened soaks and reports late failures. `unitMonitor` is null if units may
 * have restarted for other reasons.
 */
export async function waitOutShortenedSoakPeriods(
  steps: readonly number[],
  unitMonitor: Pick<UnitMonitor, 'collectProblems'> | null,
  rollout: Rollout | null,
  times: Map<number, { from: number; to: number }>,
  until: (time: number) => Promise<unknown> = (time) => sleep(Math.max(0, time - Date.now())),
): Promise<Pick<RehearsalRolloutResult, 'shortened'>> {
  if (steps.length === 0) return {}
  for (const { id, seconds = 0 } of rollout?.waves.flat() ?? []) {
    const time = times.get(id)
    // Extend the step to its real duration, because delayed effects on other hosts still belong to it.
    if (time !== undefined && steps.includes(id)) time.to = Math.max(time.to, time.from + seconds * 1000)
  }
  // Wait until the extended steps have ended. If the rehearsal killed a node earlier, the outage would be blamed on the
  // last steps.
  if (unitMonitor !== null) await until(Math.max(0, ...[...times.values()].map(({ to }) => to)))
  return { shortened: { steps, problems: (await unitMonitor?.collectProblems(steps)) ?? [] } }
}

interface FaultProgress {
  injected: InjectedFault | null
  faultError: string | null
  injection: Promise<void>
  run: RehearsalDeploySubprocess | null
  /** The state of the targeted unit before the fault. */
  unitStateBefore: string
}

async function tryFaultAction(
  progress: FaultProgress,
  { fault, host }: InjectedFault,
  verb: string,
  action: () => Promise<void>,
): Promise<void> {
  try {
    await action()
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    progress.faultError ??= `${describeRehearsalFault({ ...fault, host })} could not be ${verb}: ${reason}`
  }
}

async function runFaultInjection(
  { twin }: RehearsalContext,
  progress: FaultProgress,
  injected: InjectedFault,
): Promise<void> {
  const { run } = progress
  const { fault, host, unit } = injected
  // Suspend the deployer, so that the fault is in place before the unit is reloaded or restarted.
  if (isSystemdUnitFault(fault.name)) run?.freeze()
  await tryFaultAction(progress, injected, 'injected', async () => {
    if (isSystemdUnitFault(fault.name) && unit !== null)
      progress.unitStateBefore = await queryUnitState(twin.machine(host), unit)
    await injectRehearsalFault(twin, injected, () => run?.kill())
  })
  run?.thaw()
}

/** After the rollout has ended, repairs the fault and records the state of the hosts. */
async function recoverFromFault(
  { twin, revisions, reportStage }: RehearsalContext,
  progress: FaultProgress,
  injected: InjectedFault,
  resume: (host: string) => void,
): Promise<StateAfterFault> {
  const { fault, host, unit } = injected
  await sleep(settleMs)
  let state: StateAfterFault['unit'] = null
  if (isSystemdUnitFault(fault.name) && unit !== null && progress.faultError === null) {
    await tryFaultAction(progress, injected, 'injected', () => waitForSystemdUnitFault(twin.machine(host), unit))
    state = { before: progress.unitStateBefore, after: await queryUnitState(twin.machine(host), unit) }
  }
  reportStage(`fixing the fault ${describeRehearsalFault({ ...fault, host })}`)
  await tryFaultAction(progress, injected, 'fixed', () => repairInjectedFault(twin, injected, resume))
  await waitForRollbackTimers(twin)
  return { fileStates: await classifyHostFilesAsOldOrNew(twin, revisions), unit: state }
}

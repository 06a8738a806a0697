/**
 * Rolls out the change once per fault. The hosts return to the base revision in between, so that one fault cannot hide
 * another. Faults that come after the rollout do not need that reset.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { DeployEvent } from '../hosts/event.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { explainFailedRun, listStepFailures } from './failing-items.ts'
import { describeRehearsalFault, isSystemdUnitFault, type RehearsalFault } from './fault.ts'
import { classifyHostFilesAsOldOrNew } from './machines/file-states.ts'
import {
  afterAllSteps,
  rehearsalHealthTimeoutMs,
  waitForHealthyBase,
  type RehearsalContext,
} from './rehearsal-context.ts'
import { waitForTwinHealth } from './sampling/group-health.ts'
import { createUnitMonitor, type UnitMonitor } from './shorten-soaks.ts'
import {
  repairInjectedFault,
  injectRehearsalFault,
  waitForRollbackTimers,
  waitForSystemdUnitFault,
  findSystemdUnitToInjectFault,
  queryUnitState,
  type InjectedFault,
} from './inject-fault.ts'
import type { DeployerProcess } from './deployer-process.ts'

export interface RolloutAttempt {
  readonly result: RehearsalRolloutResult
  /** Describes what was still unhealthy at the end. Null if everything was healthy. */
  readonly healthProblem: string | null
  /** When the health check ended, in milliseconds since the epoch. */
  readonly checkedAt: number
  /** The state of each host's files: "old", "new", or a list of paths if it is mixed. */
  readonly fileStates: Readonly<Record<string, string>>
}

export interface AttemptResults {
  /** At least one, in the order of the faults. */
  readonly attempts: readonly RolloutAttempt[]
  /** Why the remaining faults were skipped. Null if all were tried. */
  readonly stopReason: string | null
}

/**
 * `isFirstDeployment` means that nothing was deployed before, in which case there is at most one fault. `resume` is called for
 * each machine that is powered on again.
 */
export async function rehearseRolloutOncePerFault(
  context: RehearsalContext,
  faults: readonly RehearsalFault[],
  isFirstDeployment: boolean,
  resume: (host: string) => void,
): Promise<AttemptResults> {
  const { twin, revisions, groups } = context
  const runAttempt = async (fault: RehearsalFault | null): Promise<RolloutAttempt> => {
    const result = await rollOutOnRehearsalHosts(context, fault, isFirstDeployment, resume)
    const healthProblem = await waitForTwinHealth(groups, twin.machine, rehearsalHealthTimeoutMs)
    const checkedAt = Date.now()
    return { result, healthProblem, checkedAt, fileStates: await classifyHostFilesAsOldOrNew(twin, revisions) }
  }
  const attempts = [await runAttempt(faults[0] ?? null)]
  for (const fault of faults.slice(1)) {
    const reason = attempts.at(-1)?.healthProblem ?? (fault.step === 0 ? null : await redeployBase(context))
    if (reason !== null) {
      const remaining = pluralize(faults.length - attempts.length, 'fault was', 'faults were')
      return { attempts, stopReason: `${remaining} not tested: ${reason}` }
    }
    attempts.push(await runAttempt(fault))
  }
  return { attempts, stopReason: null }
}

/** Returns to the base revision with an ordinary deployment. Returns an error message, or null on success. */
async function redeployBase(context: RehearsalContext): Promise<string | null> {
  const { before, after } = context.revisions
  context.reportStage('redeploying the base revision for the next fault')
  const options = {
    previous: after.rendering,
    adopt: false,
    without: [],
    fullSoaksFrom: afterAllSteps,
  }
  const outcome = await context.deploy(before, options, context.reportEvent).outcome
  if (outcome?.exit !== 0) return `redeploying the base revision failed: ${explainFailedRun(outcome)}`
  const problem = await waitForHealthyBase(context)
  return problem === null ? null : `the hosts are not healthy after redeploying the base revision: ${problem}`
}

export interface RehearsalRolloutResult {
  /** Null if the deployer was killed. */
  readonly outcome: DeployOutcome | null
  /** The outcome of the deployment that follows a fault. Null if there was none. */
  readonly recovery: DeployOutcome | null
  readonly rollout: Rollout | null
  /** The parts whose steps failed. Absent if there are none. */
  readonly failedParts?: readonly string[]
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
  let run: DeployerProcess | undefined
  let active: ActiveFault | undefined
  let rollout: Rollout | null = null
  let planned: Rollout | null = null
  const unitMonitor = createUnitMonitor(twin.machine)
  const events: DeployEvent[] = []
  const onEvent = (event: DeployEvent) => {
    events.push(event)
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
    if (fault === null || active !== undefined || !steps.includes(fault.step) || fault.phase !== event.phase) return
    const host = fault.host ?? event.hosts[0] ?? ''
    const unit = findSystemdUnitToInjectFault(planned, fault.step, host)
    reportStage(`injecting the fault ${describeRehearsalFault({ ...fault, host })}`)
    active = startFault(context, { fault, host, at, unit }, run)
  }
  const { before, after } = revisions
  // A newly added machine already has files from its installation, which must be adopted.
  const adopt = Object.keys(after.rendering.hosts).some((host) => before.rendering.hosts[host] === undefined)
  const options = { previous: before.rendering, adopt: isFirstDeployment || adopt }
  const deployChange = async (without: readonly string[], report: (event: DeployEvent) => void, fullSoaksFrom = 0) => {
    run = deploy(after, { ...options, without, fullSoaksFrom }, report)
    return await run.outcome
  }
  // Use full soaks from the faulty step on, so that the fault is detected as it would be on real hosts.
  const fullSoaksFrom = fault === null || fault.step === 0 ? afterAllSteps : fault.step
  let outcome = await deployChange(isFirstDeployment ? guests : [], onEvent, fullSoaksFrom)
  if (isFirstDeployment && outcome?.exit === 0 && guests.length > 0) {
    await twin.startGuests()
    outcome = await deployChange([], onEvent, fullSoaksFrom)
  }
  const monitor = outcome?.exit === 0 && active === undefined ? unitMonitor : null
  const shortened = await waitOutShortenedSoakPeriods(run?.shortened?.() ?? [], monitor, rollout, times)
  if (fault?.step === 0 && outcome?.exit === 0) {
    reportStage(`injecting the fault ${describeRehearsalFault(fault)}`)
    active = startFault(context, { fault, host: fault.host ?? '', at: Date.now(), unit: null }, run)
  }
  const failedParts = listStepFailures(events).failures.flatMap(({ steps }) => steps.map(({ part }) => part))
  const observed = { outcome, rollout, times, ...(failedParts.length > 0 && { failedParts }) }
  const result = { ...observed, injectedFault: active?.injected ?? null, ...shortened, startedAt }
  if (active === undefined)
    return { ...result, recovery: null, stateAfterFault: null, faultError: null, endedAt: Date.now() }
  await active.injection
  const repaired = await active.repair(resume)
  reportStage('deploying again')
  let recovery = await deployChange([], reportEvent)
  for (let retry = 0; retry < 3 && recovery?.exit === 5; retry += 1) {
    await sleep(leaseExpiryMs)
    recovery = await deployChange([], reportEvent)
  }
  return { ...result, recovery, ...repaired, endedAt: Date.now() }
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

interface ActiveFault {
  readonly injected: InjectedFault
  /** Resolves when the fault is in place, or could not be injected. */
  readonly injection: Promise<void>
  /** After the rollout has ended, repairs the fault and records the state of the hosts. */
  repair(resume: (host: string) => void): Promise<Pick<RehearsalRolloutResult, 'stateAfterFault' | 'faultError'>>
}

function startFault(context: RehearsalContext, injected: InjectedFault, run?: DeployerProcess): ActiveFault {
  const { twin, revisions } = context
  const { fault, host } = injected
  const title = describeRehearsalFault({ ...fault, host })
  const unit = isSystemdUnitFault(fault.name) ? injected.unit : null
  let faultError: string | null = null
  let before = ''
  const tryAction = (verb: string, action: () => Promise<void>) =>
    action().catch((error: unknown) => {
      faultError ??= `${title} could not be ${verb}: ${error instanceof Error ? error.message : String(error)}`
    })
  // Suspend the deployer, so that the fault is in place before the unit is reloaded or restarted.
  if (isSystemdUnitFault(fault.name)) run?.freeze()
  const injection = tryAction('injected', async () => {
    if (unit !== null) before = await queryUnitState(twin.machine(host), unit)
    await injectRehearsalFault(twin, injected, () => run?.kill())
  })
  return {
    injected,
    injection: injection.then(() => run?.thaw()),
    async repair(resume) {
      await sleep(settleMs)
      let unitStates: StateAfterFault['unit'] = null
      if (unit !== null && faultError === null) {
        await tryAction('injected', () => waitForSystemdUnitFault(twin.machine(host), unit))
        unitStates = { before, after: await queryUnitState(twin.machine(host), unit) }
      }
      context.reportStage(`fixing the fault ${title}`)
      await tryAction('fixed', () => repairInjectedFault(twin, injected, resume))
      await waitForRollbackTimers(twin)
      const fileStates = await classifyHostFilesAsOldOrNew(twin, revisions)
      return { stateAfterFault: { fileStates, unit: unitStates }, faultError }
    },
  }
}

/** One step in its eight phases: staged, validated, gated, armed, activated, probed, confirmed; or taken back. */
import type { Entry } from '../../bundle/entry.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { allOf } from '../all-of.ts'
import { readBack } from '../cluster/config/read-back.ts'
import { preserveHostKeys, restartFailedUnits, stoppedGuests } from './changed-guests.ts'
import { isDisturbance, overwritten } from './files/shared-files.ts'
import { confirm } from './confirm.ts'
import { confirmSeconds } from './deadline.ts'
import { diagnosis, type Diagnosis } from '../groups/diagnosis.ts'
import { timeFor, withHa, type HaWindow, type Time } from './ha/disarm-ha.ts'
import type { Phase } from '../event.ts'
import type { GroupView } from '../groups/groups.ts'
import { activateInTurn, confirmInTurn, turnOf } from './lockstep.ts'
import { passGate, UnhealthyError } from './quorum-gate.ts'
import { armRevertTimers } from './revert-timer.ts'
import { revertHosts } from './take-back.ts'
import { revertInTurn } from './take-back-in-turn.ts'
import { HostRefusal } from '../host/host-refusal.ts'
import { describeRelapse, settledOrNot } from './soak.ts'
import { checkStep, discardStep, stageStep } from './files/stage-step.ts'
import { watch } from '../groups/watch.ts'
import { doorsOf, shutDoors, type Doors } from './ways-in.ts'
import type { Tools } from './tools.ts'
import { type Job, numbersOf } from './job.ts'
import type { StepEnd } from './step-end.ts'
import { activateGeneration } from '../host/client/generation.ts'
import { describePendingChange } from '../state/guest-options.ts'

/** Carries a step out, or leaves no trace of it. Never throws for what a host does; for a defect of ours only once the step is undone. */
export function carryOut(tools: Tools, job: Job): Promise<StepEnd> {
  return withHa(tools, job, (ha) => throughAll(tools, job, ha))
}

async function throughAll(tools: Tools, job: Job, ha: HaWindow): Promise<StepEnd> {
  const { session, clock } = tools
  const { lockstep } = job.step
  const hosts = job.stages.map(({ host }) => host)
  let ready: Ready
  try {
    ready = await prepare(tools, job, ha)
  } catch (error) {
    return notStarted(tools, job, error)
  }
  const { seconds, soak, doors } = ready
  const since = new Date(clock.now()).toISOString()
  const until = clock.now() + seconds * 1000
  const undo = async (
    code: FailureCode,
    why: string,
    all: readonly string[] = [],
    disturbed = false,
  ): Promise<StepEnd> => {
    tools.report({ kind: 'failed', ...numbersOf(job), hosts, why })
    const back = lockstep === undefined ? revertHosts(tools, job, until) : revertInTurn(tools, job, lockstep, until)
    const reverted = await back
    for (const { host } of job.guests) session.renew(host)
    return { kind: 'undone', code, why, faults: all, since, hosts: reverted, disturbed }
  }
  try {
    return await armed()
  } catch (error) {
    const why = error instanceof FailureError ? error.failure.what : `quorate failed: ${String(error)}`
    const end = await undo(
      error instanceof FailureError ? error.failure.code : 'internal-error',
      why,
      [],
      isDisturbance(error),
    )
    if (error instanceof FailureError) return end
    throw error
  }

  async function armed(): Promise<StepEnd> {
    await armRevertTimers(tools, job, seconds)
    tell(tools, job, 'armed', `${seconds} s`)
    const { cut, stopped } = await activate(tools, job, seconds)
    tell(
      tools,
      job,
      'activated',
      cut.length === 0 ? told(job) : `${told(job)}; the connection to ${cut.join(', ')} broke meanwhile`,
    )
    // The old connections may outlive what would refuse a new one.
    for (const host of job.step.affects) session.renew(host, opensOn(job, host))
    const running = job.guests.filter(({ host }) => !stopped.includes(host))
    for (const { host, opens } of running) session.renew(host, opens)
    await allOf(running, (guest) => restartFailedUnits(session, guest))
    const own = job.own.filter(({ group }) => !stopped.includes(group.id))
    const asked = [settle(tools, { ...job, own }, until, soak), shutOut(tools, doors, until)]
    const newAddresses = running.map(({ host, opens }) => ({ host, entries: opens }))
    const unwell =
      (await allOf(asked, (found) => found)).find((found) => found !== null) ??
      (await shutOut(tools, newAddresses, until))
    if (unwell !== null) return undo(unwell.code, unwell.text, unwell.faults)
    const lost = await overwritten(session, job.shared)
    if (lost !== null) return undo('concurrent-change', lost, [lost], true)
    const refused = (await allOf(job.readBacks, (each) => readBack(session, each.host, each, clock.now()))).flat()
    if (refused.length > 0) return undo('validation-failed', refused.join('; '), refused)
    tell(tools, job, 'probed', job.whole.length === 0 ? 'probes ok' : `probes ok, ${namesOf(job.whole)} healthy`)
    try {
      if (lockstep !== undefined) await confirmInTurn(tools, turnOf(job, lockstep))
      else for (const each of job.stages) await confirm(tools, each)
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      return undo(error.failure.code, `it could not be confirmed: ${error.failure.what}`)
    }
    tell(tools, job, 'confirmed', '')
    return { kind: 'confirmed', generation: job.stages[0]?.generation ?? '', shared: job.shared }
  }
}

interface StepFault extends Diagnosis {
  readonly code: FailureCode
}

/** Null where all became well in time, and stayed so for the soak. `until`: when the timers fire. */
async function settle(tools: Tools, job: Job, until: number, soak: number): Promise<StepFault | null> {
  const { own, whole: groups } = job
  const written = new Set(job.stages.map(({ host }) => host))
  const said = new Set<string>()
  const watching = watch([...own, ...groups], ({ away }) => {
    for (const host of away.keys()) {
      if (said.has(host) || !written.has(host)) continue
      said.add(host)
      const left = Math.max(0, Math.ceil((until - tools.clock.now()) / 1000))
      const detail = `${host} is away; its own timer takes the step back in ${left} s unless it answers before`
      tools.report({ kind: 'waiting', detail })
    }
  })
  const latest = until - (soak + confirmSeconds) * 1000
  const asked = { groups: watching.views, lost: job.lost, until: latest }
  const unwell = await settledOrNot(tools, asked)
  if (unwell === null) return null
  const found = diagnosis(watching.last(own), watching.last(groups), job.lost)
  const { code, why } = unwell
  if (found === null) return { code, text: why, faults: [why] }
  return { ...found, code, text: code === 'group-relapsed' ? describeRelapse(found.text) : found.text }
}

/** Null where the deployer comes in by every way that it has to. */
async function shutOut(tools: Tools, doors: Doors, until: number): Promise<StepFault | null> {
  const faults = await shutDoors(tools, doors, until)
  return faults.length === 0 ? null : { code: 'ssh-lockout', text: faults.join('; '), faults }
}

/** Where the host lets the deployer in from this step on. */
function opensOn({ step }: Job, host: string): readonly Entry[] {
  return step.ways.flatMap((way) => (way.host === host ? way.opens : []))
}

interface Ready extends Time {
  readonly doors: Doors
}

async function prepare(tools: Tools, job: Job, ha: HaWindow): Promise<Ready> {
  const { session } = tools
  if (job.checked === undefined) await stageStep(tools, job)
  tell(tools, job, 'staged', files(job))
  const { real } = job.checked ?? (await checkStep(tools, job))
  const checks = Object.values(job.checks).flat()
  if (checks.length > 0) {
    const onCopy = real ? '' : ' (on a copy: mounts are denied there)'
    tell(tools, job, 'validated', `${[...new Set(checks.map(({ title }) => title))].join(', ')}${onCopy}`)
  }
  // Before the gate, whose facts have to be fresh: an address that does not answer takes its time.
  const doors = await doorsOf(session, job.step)
  await allOf(job.reconfiguredVms, (vm) => preserveHostKeys(session, vm))
  await passGate(tools, job)
  tell(tools, job, 'gated', job.gate.length === 0 ? 'no group is touched' : `${namesOf(job.gate)} ${how(job)}`)
  const time = await timeFor(tools, job, ha)
  // Until HA was disarmed a minute may have passed.
  if (ha.isOpen()) await passGate(tools, job)
  ha.refuseLate()
  return { ...time, doors }
}

function namesOf(views: readonly GroupView[]): string {
  return views.map(({ group }) => group.id).join(', ')
}

function how({ step }: Job): string {
  return step.missing.length === 0 ? 'healthy' : `healthy but for ${step.missing.join(', ')}`
}

interface Activated {
  /** Hosts whose connection broke: what they did, the probes will tell. */
  readonly cut: readonly string[]
  /** Guests that were to be restarted, and are switched off. */
  readonly stopped: readonly string[]
}

/** Hosts without acts first. */
async function activate(tools: Tools, job: Job, seconds: number): Promise<Activated> {
  const cut: string[] = []
  const stopped: string[] = []
  if (job.step.lockstep !== undefined) {
    await activateInTurn(tools, turnOf(job, job.step.lockstep), seconds)
    return { cut, stopped }
  }
  for (const { host, generation } of job.stages) {
    try {
      const result = await activateGeneration(tools.session, { host, generation }, { seconds })
      stopped.push(...stoppedGuests(job.guests, result.stoppedGuests))
      // A guest that has just been started anew has all of it.
      const waits = job.step.restarts === undefined ? result.pendingChanges.map(describePendingChange) : []
      for (const detail of waits) tools.report({ kind: 'waiting', detail })
    } catch (error) {
      if (error instanceof HostRefusal || !(error instanceof FailureError)) throw error
      cut.push(host)
    }
  }
  return { cut, stopped }
}

async function notStarted(tools: Tools, job: Job, error: unknown): Promise<StepEnd> {
  const why = error instanceof FailureError ? error.failure.what : `quorate failed: ${String(error)}`
  tools.report({ kind: 'failed', ...numbersOf(job), hosts: job.stages.map(({ host }) => host), why })
  await discardStep(tools, job.stages)
  if (!(error instanceof FailureError)) throw error
  const disturbed = isDisturbance(error)
  const faults = error instanceof UnhealthyError ? error.faults : []
  return {
    kind: 'not-started',
    code: error.failure.code,
    why,
    faults,
    exit: error.exit,
    next: error.failure.next,
    disturbed,
  }
}

function tell(tools: Tools, job: Job, phase: Phase, detail: string): void {
  const hosts = job.stages.map(({ host }) => host)
  tools.report({ kind: 'phase', ...numbersOf(job), hosts, phase, detail, takingBack: job.takingBack })
}

function files(job: Job): string {
  const count = job.stages.reduce(
    (sum, { files: staged }) => sum + staged.filter(({ op }) => op !== 'keep' && op !== 'copy').length,
    0,
  )
  return `${count} ${count === 1 ? 'file' : 'files'}`
}

function told(job: Job): string {
  const acts = job.stages
    .flatMap(({ acts: own, inTurn }) => [...(inTurn?.first ?? []), ...own])
    .map((act) => ('run' in act ? act.run.join(' ') : `${act.do} ${act.unit}`))
  return acts.length === 0 ? 'in place' : [...new Set(acts)].join(', ')
}

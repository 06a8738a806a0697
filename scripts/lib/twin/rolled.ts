/** The change, rolled out on a twin, with what goes wrong on purpose meanwhile. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Event } from '../deployment/event.ts'
import type { Outcome } from '../deployment/outcome.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { aftercareOf, type Aftercare } from './sampling/aftercare.ts'
import { fix, strike, timersFired, type Struck } from './faults/damage.ts'
import type { DeployerRun } from './deployer.ts'
import { faultText, ofUnit, type Fault } from './faults/fault.ts'
import { heldByAll } from './machines/held.ts'
import { noFullSoaks, type RehearsalContext } from './rehearsal-context.ts'
import { unitFaultCame, unitIn, unitState } from './faults/unit-fault.ts'

export interface Rolled {
  /** Null where the deployer was killed. */
  readonly outcome: Outcome | null
  /** Of the run after a fault; null where there was none. */
  readonly recovery: Outcome | null
  readonly rollout: Rollout | null
  /** By step: when it was armed, and when it ended. Milliseconds since 1970. */
  readonly times: ReadonlyMap<number, { readonly from: number; readonly to: number }>
  /** What went wrong on purpose; null where nothing did. */
  readonly struck: Struck | null
  /** How it left the hosts, before the run after the fault; null where nothing was struck. */
  readonly left: Left | null
  /** A fault that could not be brought about, or fixed, in a sentence; null: all went as meant. */
  readonly missed: string | null
  /** Of steps whose soak was shorter than on real hosts. Absent: there were none. */
  readonly shortened?: Shortened
  readonly began: number
  readonly ended: number
}

export interface Shortened {
  readonly steps: readonly number[]
  /** What was not well later on, in sentences. */
  readonly found: readonly string[]
}

export interface Left {
  /** By host, once no timer can fire any more: "old", "new", or what is mixed. */
  readonly held: Readonly<Record<string, string>>
  /** States of the unit that a fault was about, before it struck and before it was fixed, as systemd calls them; null for other faults. */
  readonly unit: { readonly was: string; readonly is: string } | null
}

/** How long a cut or a freeze lasts once the deployer has come to its end. Milliseconds. */
const settleMs = 2000
/** Until a killed run's lease has run out. Milliseconds. */
const leaseMs = 12_000

/** `bare`: nothing was deployed before. `resume`: called for a machine that was switched on again. */
export async function rollOut(
  context: RehearsalContext,
  fault: Fault | null,
  bare: boolean,
  resume: (host: string) => void,
): Promise<Rolled> {
  const { twin, sides, guests, deploy, stage, event: tell } = context
  const began = Date.now()
  const times = new Map<number, { from: number; to: number }>()
  const now: Now = { struck: null, missed: null, damage: Promise.resolve(), run: null, was: '' }
  let rollout: Rollout | null = null
  let planned: Rollout | null = null
  const care = aftercareOf(twin.machine)
  const watch = (event: Event) => {
    tell(event)
    care.hear(event)
    if (event.kind === 'planned') {
      planned = event.rollout
      rollout ??= planned
    }
    if (event.kind !== 'phase' || event.takingBack) return
    const at = Date.now()
    const steps = [event.step, ...(event.also ?? [])]
    const from = event.phase === 'armed' ? at : (times.get(event.step)?.from ?? at)
    for (const step of steps) times.set(step, { from, to: at })
    if (fault === null || now.struck !== null || !steps.includes(fault.step) || fault.phase !== event.phase) return
    const host = fault.host ?? event.hosts[0] ?? ''
    now.struck = { fault, host, at, unit: unitIn(planned, fault.step, host) }
    stage(`fault: ${faultText({ ...fault, host })}`)
    now.damage = damage(context, now, now.struck)
  }
  const { before, after } = sides
  // A machine that comes has files of its own, as every installed system does.
  const adopt = Object.keys(after.rendering.hosts).some((host) => before.rendering.hosts[host] === undefined)
  const how = { former: before.rendering, adopt: bare || adopt }
  const send = async (without: readonly string[], report: (event: Event) => void, fullSoaksFrom = 0) => {
    now.run = deploy(after, { ...how, without, fullSoaksFrom }, report)
    return await now.run.outcome
  }
  // What goes wrong on purpose is to be found as on real hosts.
  const fullSoaksFrom = fault === null || fault.step === 0 ? noFullSoaks : fault.step
  let outcome = await send(bare ? guests : [], watch, fullSoaksFrom)
  if (bare && outcome?.exit === 0 && guests.length > 0) {
    await twin.startGuests()
    outcome = await send([], watch, fullSoaksFrom)
  }
  const isUndisturbed = outcome?.exit === 0 && now.struck === null
  const shortened = await watchToTheEnd(now.run?.shortened?.() ?? [], isUndisturbed ? care : null, rollout, times)
  if (fault?.step === 0 && outcome?.exit === 0) {
    now.struck = { fault, host: fault.host ?? '', at: Date.now(), unit: null }
    stage(`fault: ${faultText(fault)}`)
    now.damage = damage(context, now, now.struck)
  }
  await now.damage
  const { struck } = now
  const seen = { outcome, rollout, times, struck, ...shortened, began }
  if (struck === null) return { ...seen, recovery: null, left: null, missed: null, ended: Date.now() }
  const left = await aftermath(context, now, struck, resume)
  stage('deploying once more')
  let recovery = await send([], tell)
  for (let again = 0; again < 3 && recovery?.exit === 5; again += 1) {
    await sleep(leaseMs)
    recovery = await send([], tell)
  }
  return { ...seen, recovery, left, missed: now.missed, ended: Date.now() }
}

/** After a run: what became of steps whose soak was shorter. `care`: null where units have other reasons to be started anew. */
export async function watchToTheEnd(
  steps: readonly number[],
  care: Pick<Aftercare, 'found'> | null,
  rollout: Rollout | null,
  times: Map<number, { from: number; to: number }>,
  until: (moment: number) => Promise<unknown> = (moment) => sleep(Math.max(0, moment - Date.now())),
): Promise<Pick<Rolled, 'shortened'>> {
  if (steps.length === 0) return {}
  for (const { id, seconds = 0 } of rollout?.waves.flat() ?? []) {
    const time = times.get(id)
    // What it does to others shows as late as on real hosts, and is still its doing.
    if (time !== undefined && steps.includes(id)) time.to = Math.max(time.to, time.from + seconds * 1000)
  }
  // A node that was killed before this time is over would count against the last steps.
  if (care !== null) await until(Math.max(0, ...[...times.values()].map(({ to }) => to)))
  return { shortened: { steps, found: (await care?.found(steps)) ?? [] } }
}

interface Now {
  struck: Struck | null
  missed: string | null
  damage: Promise<void>
  run: DeployerRun | null
  /** What state the unit was in that is about to be struck. */
  was: string
}

async function attempt(now: Now, { fault, host }: Struck, verb: string, act: () => Promise<void>): Promise<void> {
  try {
    await act()
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error)
    now.missed ??= `${faultText({ ...fault, host })} could not be ${verb}: ${why}`
  }
}

async function damage({ twin }: RehearsalContext, now: Now, struck: Struck): Promise<void> {
  const { run } = now
  const { fault, host, unit } = struck
  // What has to be there before a unit is told must not race with the deployer.
  if (ofUnit(fault.name)) run?.freeze()
  await attempt(now, struck, 'brought about', async () => {
    if (ofUnit(fault.name) && unit !== null) now.was = await unitState(twin.machine(host), unit)
    await strike(twin, struck, () => run?.kill())
  })
  run?.thaw()
}

/** The rollout is over: how it left the hosts, and the fault is fixed. */
async function aftermath(
  { twin, sides, stage }: RehearsalContext,
  now: Now,
  struck: Struck,
  resume: (host: string) => void,
): Promise<Left> {
  const { fault, host, unit } = struck
  await sleep(settleMs)
  let state: Left['unit'] = null
  if (ofUnit(fault.name) && unit !== null && now.missed === null) {
    await attempt(now, struck, 'brought about', () => unitFaultCame(twin.machine(host), unit))
    state = { was: now.was, is: await unitState(twin.machine(host), unit) }
  }
  stage(`fixing: ${faultText({ ...fault, host })}`)
  await attempt(now, struck, 'fixed', () => fix(twin, struck, resume))
  await timersFired(twin)
  return { held: await heldByAll(twin, sides), unit: state }
}

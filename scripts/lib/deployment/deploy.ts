/** A rollout, carried out on the hosts: what it takes to begin, the waves one after the other, and what follows when one fails. */
import { FailureError } from '../failure.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { planDeployment } from './run/plan-deployment.ts'
import { backUpFirst } from './run/back-up-first.ts'
import { aheadOfLease } from './run/before-lease.ts'
import { carryOutAll } from './run/waves.ts'
import { withMadeKeys } from './step/files/made-keys.ts'
import { refuseClosingStep } from './run/refusals/refuse-blocked-traffic.ts'
import type { Outcome } from './outcome.ts'
import { outcomeOf } from './run/outcome.ts'
import { endHoldingBack } from './run/started-units.ts'
import { withPackages } from './run/packages.ts'
import { onceInstalled } from './run/packages-outcome.ts'
import { recordAll } from './run/record.ts'
import type { DeployRequest } from './request.ts'
import { commandsOver } from './host/commands.ts'
import { noteRelocation, planRelocations, relocate } from './relocation/relocate.ts'
import type { Facts } from './state/facts.ts'
import { openRun, type Begun, type Run } from './run/run.ts'
import { firstLook, start } from './run/start.ts'
import { takeBack } from './run/after-failure/take-back-earlier-steps.ts'
import { timeSpent } from './run/time-spent.ts'
import { keepFailed } from './run/after-failure/failed-files.ts'
import { noteGuests, unseenGuests } from './guests/seen.ts'
import { newGuests } from './run/new-guests.ts'
import { isTakenBack } from './run/after-failure/hold.ts'
import { leftToDo } from './run/exit-code.ts'
import type { Course } from './step/course.ts'
import { refuseIfCheckFails } from './run/preflight.ts'

/**
 * Deploys, or says what would be deployed. Never throws for what hosts do or say: the outcome tells, per host and per step.
 * With `apply` false nothing is written on any host.
 */
export async function deploy(asked: DeployRequest): Promise<Outcome> {
  const spent = timeSpent(asked.clock, asked.report)
  const run = openRun({ ...asked, report: spent.report })
  const outcome = await deployRun(run, spent)
  return { ...outcome, ...run.progress.notices }
}

async function deployRun(run: Run, spent: ReturnType<typeof timeSpent>): Promise<Outcome> {
  const { session, apply, report, progress } = run
  let release = () => Promise.resolve()
  try {
    const seen = await firstLook(run)
    await refuseIfCheckFails('ownership', { request: run, facts: seen })
    const ahead = await aheadOfLease(run, seen)
    if (ahead !== null) {
      reportPlan(run, ahead)
      await refuseIfCheckFails('access', { run, state: ahead })
      for (const each of apply ? [] : await planRelocations(run, seen)) noteRelocation(run, each)
      if (apply) report({ kind: 'done', detail: 'nothing has to be done, and nothing was written' })
      return outcomeOf(run, apply ? leftToDo(ahead.rollout) : null)
    }
    await run.begins?.()
    const begun = await start(run)
    release = begun.release
    // Somebody may have deployed until the lease was taken.
    await refuseIfCheckFails('ownership', { request: run, facts: begun.facts })
    await refuseIfCheckFails('membership', { run, facts: begun.facts })
    const facts = await withRelocations(begun, await withPackages(begun))
    const course = await planDeployment(await withMadeKeys(run, facts), facts)
    reportPlan(run, course)
    await refuseIfCheckFails('access', { run, state: course })
    if (run.backupFirst === true) await backUpFirst(begun, course)
    const guests = newGuests(begun, course)
    await noteGuests(session, unseenGuests(facts, run.target))
    const failed = await carryOutAll(begun, course, {
      async before(step, now) {
        await refuseClosingStep(run, course, step)
        return guests.before(step, now)
      },
    })
    if (failed === null) {
      await guests.rest()
      await recordAll(run, course)
      await endHoldingBack(run, course)
      report({ kind: 'done', detail: `${progress.ends.size} steps confirmed in ${spent.text()}` })
      return outcomeOf(run, leftToDo(course.rollout))
    }
    const ending = await takeBack(begun, course, failed)
    await endHoldingBack(run, course)
    const outcome = outcomeOf(run, ending)
    await guests.stopEmpty((host) => outcome.hosts[host]?.outcome !== 'applied')
    report({ kind: 'waiting', detail: `the run took ${spent.text()}` })
    if (run.lastDeployed === undefined || !isTakenBack(outcome)) return outcome
    const failedFiles = await keepFailed(run, course, await run.lastDeployed())
    return failedFiles.length === 0 ? outcome : { ...outcome, failedFiles }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return outcomeOf(run, { failure: onceInstalled(error.failure, progress), exit: error.exit })
  } finally {
    await release()
    session.close()
  }
}

/** What the hosts say once guests have their new names and nodes. Nothing moves if the rollout would be refused. */
async function withRelocations(run: Begun, facts: ReadonlyMap<string, Facts>): Promise<ReadonlyMap<string, Facts>> {
  const relocations = await planRelocations(run, facts)
  if (relocations.length === 0) return facts
  await planDeployment(await withMadeKeys({ ...run, apply: false }, facts), facts)
  run.progress.rollout = null
  const commands = commandsOver(run.session, run.clock, run.keepLease)
  for (const relocation of relocations) await relocate(run, commands, facts, relocation)
  return await run.look()
}

function reportPlan(run: Run, { rollout }: Course): void {
  run.report({ kind: 'planned', rollout, steps: rollout.waves.flat().length })
  tellOwn(run, rollout)
}

/** A deployer that dies with its own host, or behind it, is as one that was killed: that is to be known before. */
function tellOwn({ own = [], report }: Run, rollout: Rollout): void {
  const mine = rollout.waves.flat().filter(({ affects }) => affects.some((host) => own.includes(host)))
  if (mine.length === 0) return
  const steps = `${mine.length === 1 ? 'step' : 'steps'} ${mine.map(({ id }) => id).join(', ')}`
  const detail = `this run is on ${own.join(', ')}, or goes out through it, and ${steps} may end it: that counts as a kill, the step takes itself back in time, and "quorate deploy" goes on from there`
  report({ kind: 'waiting', detail })
}

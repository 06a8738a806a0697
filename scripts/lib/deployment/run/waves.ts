/** The waves of a rollout, one after the other in each of its strands; after the first failure no further step starts. */
import pLimit from 'p-limit'
import { FailureError } from '../../failure.ts'
import { type Joint, jointsOf } from '../../rollout/steps/joint.ts'
import { allOf } from '../all-of.ts'
import { despiteOthers } from '../step/files/shared-files.ts'
import { stagingAhead, type Ahead } from './stage-ahead.ts'
import type { Strand } from '../../rollout/ordering/strands.ts'
import { formingFor } from './form-on-the-way.ts'
import type { NewGuests } from './new-guests.ts'
import { isAtRisk } from '../step/deadline.ts'
import { jobOf } from '../step/job.ts'
import type { Event } from '../event.ts'
import type { Begun } from './run.ts'
import { carryOut } from '../step/step.ts'
import { after, type Course } from '../step/course.ts'
import type { StepEnd } from '../step/step-end.ts'
import { failedBy, withOthers, type Failed } from './exit-code.ts'

/** Steps that are carried out at the same time. */
const sideBySide = 16

/** Null where all went well. Notes the end of every step in the run's progress. */
export async function carryOutAll(
  run: Begun,
  course: Course,
  guests: Pick<NewGuests, 'before'> | null = null,
): Promise<Failed | null> {
  const limit = pLimit(sideBySide)
  // Where there is HA it may have to be disarmed for each of them, and is armed again before the next one begins.
  const mayHaveHa = course.formation !== null || [...course.facts.values()].some(({ ha }) => ha !== 'none')
  const atRisk = pLimit(mayHaveHa ? 1 : sideBySide)
  const forming = formingFor(run, course)
  /** What has to be there for the step is there: the guests that it writes on, and the cluster of those that share what it writes. */
  const comeTo = async (step: Joint, { done }: Course): Promise<Course> => {
    const formed = await forming.before(step)
    return { ...(guests === null ? formed : await guests.before(step, formed)), done }
  }
  const ahead = stagingAhead(run)
  let failed: Failed | null = null
  let broken = false
  const carryOutOne = async (step: Joint, now: Course, { before, begun, soaks }: Turn): Promise<boolean> => {
    // With the last of its members a group has to be healthy; and whoever comes before it here has had its turn already, so nobody waits for ever.
    if (step.completes.length > 0) await Promise.all(before)
    if (failed !== null || broken) return false
    const report = (event: Event) => {
      if (event.kind === 'phase' && event.phase === 'activated') begun()
      run.report(event)
    }
    const carry = () => oneStep({ ...run, report, soaks }, step, ahead, () => comeTo(step, now))
    const end = await (isAtRisk(step) ? atRisk(carry) : carry()).catch((error: unknown) => {
      broken = true
      throw error
    })
    for (const id of step.ids) run.progress.ends.set(id, end)
    if (end.ha?.kind === 'disarmed' || end.kind !== 'confirmed') failed ??= failedBy(step, end)
    return end.kind === 'confirmed'
  }
  const carryOutStrand = async (waves: Strand): Promise<void> => {
    let now = course
    for (const [index, wave] of waves.entries()) {
      const before = now
      const steps = jointsOf(wave)
      const next = () => {
        if (failed === null) ahead.begin(steps.reduce(after, before), steps, jointsOf(waves[index + 1] ?? []))
      }
      await allOf(inTurn(steps, next), async ({ step, turn }) => {
        const isConfirmed = await limit(carryOutOne, step, before, turn).finally(turn.begun)
        if (isConfirmed) now = after(now, step)
      })
    }
  }
  // Also where one of them breaks off, the others come to their end while the lease is still held.
  try {
    await allOf(course.strands, carryOutStrand)
  } finally {
    await ahead.drop()
  }
  if (failed === null) return null
  const hold = forming.hold()
  return { ...(hold === null ? {} : { hold }), ...withOthers(failed, course, run.progress) }
}

/** Of one wave: what a step may have to wait for. */
interface Turn {
  /** Those before it: each is activated, or over. */
  readonly before: readonly Promise<void>[]
  /** Called when the step itself is. */
  begun(): void
  /** Called when all that it changed is well. */
  soaks(): void
}

/** `next`: called when all of them are well. */
function inTurn(wave: readonly Joint[], next: () => void): readonly { readonly step: Joint; readonly turn: Turn }[] {
  const before: Promise<void>[] = []
  const well = new Set<Joint>()
  return wave.map((step) => {
    let begun = () => {}
    const soaks = () => {
      if (well.has(step)) return
      well.add(step)
      if (well.size === wave.length) next()
    }
    const turn = { before: [...before], begun: () => begun(), soaks }
    before.push(new Promise((resolve) => (begun = resolve)))
    return { step, turn }
  })
}

async function oneStep(run: Begun, step: Joint, ahead: Ahead, comeTo: () => Promise<Course>): Promise<StepEnd> {
  try {
    return await despiteOthers(run, async (before) => {
      await run.keepLease()
      // It may need hosts on which something lies ready by now.
      if (before > 0) await ahead.drop()
      const job = await jobOf(run.session, await comeTo(), step, before)
      return carryOut(run, await ahead.takeUp(job))
    })
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return {
      kind: 'not-started',
      code: error.failure.code,
      why: error.failure.what,
      faults: [],
      exit: error.exit,
      next: error.failure.next,
    }
  }
}

/** The next steps' files, sent to their hosts and checked there while the steps before them are watched. Nothing of them takes effect before its turn. */
import { isDeepStrictEqual } from 'node:util'
import pLimit from 'p-limit'
import type { Joint } from '../../rollout/steps/joint.ts'
import { allOf } from '../all-of.ts'
import type { Course } from '../step/course.ts'
import { jobOf, type Job } from '../step/job.ts'
import { checkStep, discardStep, stageStep, type Checked } from '../step/files/stage-step.ts'
import type { Begun } from './run.ts'

export interface Ahead {
  /** Begins with the `next` steps, where nothing speaks against it. `course`: as it will be when the steps that are watched are over. */
  begin(course: Course, watched: readonly Joint[], next: readonly Joint[]): void
  /** The job, with what lies ready for it where that is still just what it brings. */
  takeUp(job: Job): Promise<Job>
  /** Removes what no step has taken up. */
  drop(): Promise<void>
}

/** What was begun for a step. `checked`: null where that came to no good end. */
interface Begin {
  readonly job: Job
  readonly checked: Checked | null
}

/** Steps that are sent ahead at the same time. */
const sideBySide = 16

export function stagingAhead(run: Begun): Ahead {
  const limit = pLimit(sideBySide)
  const begun = new Map<number, Promise<Begin | null>>()
  let dropped: Promise<unknown> = Promise.resolve()
  const begin = async (course: Course, step: Joint): Promise<Begin | null> => {
    // Whatever goes wrong here: it is tried again in the step's own turn, and told then.
    const job = await jobOf(run.session, course, step).catch(() => null)
    if (job === null || !isOurs(course, job)) return null
    const checked = stageStep(run, job).then(() => checkStep(run, job))
    return { job, checked: await checked.catch(() => null) }
  }
  return {
    begin(course, watched, next) {
      // A host takes one step at a time, and one that may be cut off at the moment is not to be waited for.
      const busy = new Set(watched.flatMap(({ affects }) => affects))
      for (const step of next) {
        const isFree = step.writes.every(({ host }) => !busy.has(host))
        if (isFree && isThere(course, step)) begun.set(step.id, limit(begin, course, step))
      }
    },
    async takeUp(job) {
      const own = begun.get(job.step.id)
      begun.delete(job.step.id)
      // Its hosts may be about to be rid of it.
      await dropped
      const found = (await own) ?? null
      if (found === null) return job
      if (found.checked !== null && isSame(found.job, job)) return { ...job, checked: found.checked }
      await discardStep(run, found.job.stages)
      return job
    },
    async drop() {
      const left = [...begun.values()]
      begun.clear()
      const discarded = allOf(left, async (own) => {
        const found = await own
        if (found !== null) await discardStep(run, found.job.stages)
      })
      dropped = Promise.all([dropped, discarded])
      await dropped
    },
  }
}

/** Whether all that the step needs is there before its turn comes: its guests, and the cluster of its nodes. */
function isThere({ formation, facts }: Course, { writes }: Joint): boolean {
  return formation === null && writes.every(({ host }) => facts.get(host)?.unmade !== true)
}

/**
 * Whether each file is new, or lies on its host as we have left it: then whoever changes it until the step's turn is noticed, down to its mode. What all nodes
 * share may change at any moment.
 */
function isOurs({ facts }: Course, { stages }: Job): boolean {
  return stages.every(({ host, files }) => {
    const intact = new Set(facts.get(host)?.managed.flatMap((file) => (file.intact === 'yes' ? [file.path] : [])))
    return files.every(({ store, path, expect }) => store === 'disk' && (expect === 'absent' || intact.has(path)))
  })
}

function isSame(a: Job, b: Job): boolean {
  return isDeepStrictEqual([a.stages, a.checks], [b.stages, b.checks])
}

/** The files of the steps that a deployment failed at, kept on their hosts: a later run, wherever it is at work, knows by them what a new commit has to change. */
import type { PerHost } from '../../../../../renderers/renderer.ts'
import { canonicalJson } from '../../../bundle/canonical.ts'
import { compare } from '../../../bundle/compare.ts'
import type { Bundle, Sha256 } from '../../../bundle/rendering.ts'
import { FailureError } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import type { Facts } from '../../state/facts.ts'
import type { Run } from '../run.ts'
import type { Course } from '../../step/course.ts'
import type { StepEnd } from '../../step/step-end.ts'
import { storeFailedRun } from '../../host/client/host-state.ts'

export interface FailedRun {
  /** The commit that was to be deployed. */
  readonly commit: string
  /** The run's fencing number: generations of a later run have a higher one. */
  readonly fence: number
  /** For each step that failed, by "host:path", what was to be there: its renderHash, or null where it was to be removed. */
  readonly steps: readonly Readonly<Record<string, Sha256 | null>>[]
}

/**
 * For a run that was taken back completely. Gives the files, "host:path", or none where a host was somewhere else than at `deployed`, what all of them were last
 * brought to, before the run began; and where no host could keep it. Then nobody may take the lab for whole.
 */
export async function keepFailed(
  { session, progress: { ends } }: Run,
  course: Course,
  deployed: PerHost<Bundle>,
): Promise<readonly string[]> {
  const { commit } = course
  const failed = course.rollout.waves.flat().filter(({ id }) => isFault(ends.get(id)))
  if (failed.length === 0 || commit === null || !areAt(course, deployed)) return []
  const changes = failed.map(({ writes }) => writes.flatMap((write) => write.changes))
  const steps = changes.map((each) =>
    Object.fromEntries(each.map(({ host, path, after }) => [`${host}:${path}`, after])),
  )
  const json = `${canonicalJson({ commit, fence: session.fence, steps })}\n`
  const kept = await allOf([...new Set(changes.flat().map(({ host }) => host))], async (host) => {
    try {
      await storeFailedRun(session, host, json)
      return true
    } catch (error) {
      if (error instanceof FailureError) return false
      throw error
    }
  })
  return kept.includes(true) ? steps.flatMap((files) => Object.keys(files)).toSorted() : []
}

/** A step that was not begun for another reason, such as a group that is not healthy, has nothing to do with its files. */
function isFault(end: StepEnd | undefined): boolean {
  return end?.kind === 'undone' || (end?.kind === 'not-started' && end.exit === 3)
}

/** Which key was made on a host no rendering says, so texts are compared. */
function areAt({ before, facts }: Course, deployed: PerHost<Bundle>): boolean {
  const asked = Object.fromEntries(Object.entries(deployed).filter(([host]) => facts.has(host)))
  return compare({ hosts: before }, { hosts: asked }).every((change) => change.before === change.after)
}

/** What the last run kept that failed; null where there is none, and where anything was put on a host since. */
export function lastFailed(facts: readonly Facts[]): FailedRun | null {
  const all = facts.flatMap(({ failed }) => (failed === undefined ? [] : (parsed(failed) ?? [])))
  const last = all.toSorted((a, b) => b.fence - a.fence)[0]
  const runs = facts.flatMap(({ generations }) =>
    generations.map(({ name }) => Number(name.slice(0, name.indexOf('-')))),
  )
  return last !== undefined && runs.every((run) => run <= last.fence) ? last : null
}

/** Null for what this version has not written. */
function parsed(words: string): FailedRun | null {
  try {
    const { commit, fence, steps } = JSON.parse(words) as Partial<FailedRun>
    const isWhole = Array.isArray(steps) && steps.length > 0 && steps.every((files) => Object.keys(files).length > 0)
    return typeof commit === 'string' && typeof fence === 'number' && isWhole ? { commit, fence, steps } : null
  } catch {
    return null
  }
}

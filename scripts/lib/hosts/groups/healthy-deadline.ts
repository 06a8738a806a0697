/** Decides how long the probes get to pass after a change. Pure. */
import type { Probe } from '../../../../renderers/renderer.ts'

export interface ProbeLimits {
  /** The longest time of the probes with a `subject`, or null if there are none. The time of the others follows it. */
  readonly subjectSeconds: number | null
  readonly otherSeconds: number
}

export function findProbeLimits(probes: readonly Pick<Probe, 'subject' | 'withinSeconds'>[]): ProbeLimits {
  const { subjects, others = [] } = Object.groupBy(probes, ({ subject }) => (subject ? 'subjects' : 'others'))
  const findLongest = (some: typeof probes) => Math.max(0, ...some.map(({ withinSeconds }) => withinSeconds))
  return { subjectSeconds: subjects === undefined ? null : findLongest(subjects), otherSeconds: findLongest(others) }
}

/** What a poll has found of the probes with a `subject`. It is "unknown" if a host did not answer. */
export type SubjectState = 'ready' | 'waiting' | 'unknown'

/** Returns a function that takes the result and the time of each poll, and returns the deadline in milliseconds. */
export function trackHealthyDeadline(
  { subjectSeconds, otherSeconds }: ProbeLimits,
  startedAt: number,
  factor: number,
): (state: SubjectState, now: number) => number {
  const addSeconds = (time: number, seconds: number) => time + seconds * 1000 * factor
  if (subjectSeconds === null) return () => addSeconds(startedAt, otherSeconds)

  // A guest that restarts answers only after its boot.
  let answeredAt: number | null = null
  let readyAt: number | null = null
  return (state, now) => {
    if (state !== 'unknown') answeredAt ??= now
    if (state === 'ready') return addSeconds((readyAt ??= now), otherSeconds)
    if (answeredAt === null) return addSeconds(startedAt, Math.max(subjectSeconds, otherSeconds))
    if (state === 'waiting') readyAt = null
    return addSeconds(answeredAt, subjectSeconds)
  }
}

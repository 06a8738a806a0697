/** Time series of availability checks, and the outages in them. Pure. */

/** The result of one check. */
export interface AvailabilitySample {
  /** When the check was made, in milliseconds since the epoch. */
  readonly at: number
  readonly isUp: boolean
}

export interface SampleSeries {
  /** An ID such as "net:cluster@pve1" or "corosync@pve1", or the title of a client-facing service. */
  readonly id: string
  readonly kind: 'attachment' | 'member' | 'offer'
  /** The approximate time between two checks. */
  readonly intervalMs: number
  /** In chronological order. */
  readonly samples: readonly AvailabilitySample[]
}

/** A period without a successful check. */
export interface AvailabilityGap {
  /**
   * The times of the last success before the gap and the first success after it, in milliseconds since the epoch. `to`
   * is the end of the range if there was no later success.
   */
  readonly from: number
  readonly to: number
  /**
   * The length of the outage, excluding one sampling interval. It is a lower bound if a busy machine sampled less often
   * than intended.
   */
  readonly seconds: number
  /** True if the outage lasted until the end of the range. */
  readonly open: boolean
}

/**
 * How to treat a period without samples: as "unknown", or as "down" if the sampler may have failed together with
 * its target.
 */
export type MissingSamplePolicy = 'unknown' | 'down'

/** Returns all periods without a successful check between `from` and `to`. */
export function findAvailabilityGaps(
  { samples, intervalMs }: Pick<SampleSeries, 'samples' | 'intervalMs'>,
  from: number,
  to: number,
  missingSamples: MissingSamplePolicy = 'unknown',
): readonly AvailabilityGap[] {
  const successes = samples.filter(({ isUp, at }) => isUp && at >= from - intervalMs && at <= to)
  const failures = samples.filter(({ isUp, at }) => !isUp && at >= from && at <= to)
  const gaps: AvailabilityGap[] = []
  let last = from - intervalMs
  const recordGap = (until: number, open: boolean) => {
    const failed = failures.filter(({ at }) => at > last && at < until)
    const [first, latest] = [failed[0], failed.at(-1)]
    const gapMs = until - last - intervalMs
    const countsAsDown = missingSamples === 'down' && gapMs > 4 * intervalMs
    // A late sample is not a gap.
    if (gapMs <= 0 || (first === undefined && !countsAsDown)) return
    const observedMs =
      first === undefined || latest === undefined || countsAsDown ? gapMs : latest.at - first.at + intervalMs
    gaps.push({ from: last, to: until, seconds: Math.min(gapMs, observedMs) / 1000, open })
  }
  for (const { at } of successes) {
    recordGap(at, false)
    last = at
  }
  recordGap(to, true)
  return gaps
}

/** Counts all checks (`asked`) and the failed ones (`lost`) between `from` and `to`. */
export function countFailedChecks(
  { samples }: Pick<SampleSeries, 'samples'>,
  from: number,
  to: number,
): { readonly asked: number; readonly lost: number } {
  const inRange = samples.filter(({ at }) => at >= from && at <= to)
  return { asked: inRange.length, lost: inRange.filter(({ isUp }) => !isUp).length }
}

/** Returns 0 if there are no gaps. */
export function longestGapSeconds(gaps: readonly AvailabilityGap[]): number {
  return Math.max(0, ...gaps.map(({ seconds }) => seconds))
}

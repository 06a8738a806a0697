/** The one loop in which a deployment waits for something on a host. */
import { whileWaiting } from '../waits.ts'
import type { Clock } from '../clock.ts'

export interface PolledCondition<Result> {
  /** Completes "still waiting for …", which a command prints when it has been silent for a while. */
  readonly awaited: string | (() => string)
  readonly poll: () => Promise<Result>
  readonly isDone: (result: Result) => boolean
  /** A time on the clock. The caller applies the timeout factor. A function is asked after each unsuccessful poll. */
  readonly deadline: number | ((result: Result) => number)
  /** A function gets the number of earlier pauses. */
  readonly pauseMs: number | ((count: number) => number)
  /** For progress output, and to renew the lease. */
  readonly beforePause?: (result: Result) => void | Promise<void>
}

/**
 * Polls at once, and for the last time at the deadline. Returns the last result, so the caller must check whether it is
 * the awaited one. An error ends the wait.
 */
export function pollUntil<Result>(
  clock: Pick<Clock, 'now' | 'sleep'>,
  { awaited, poll, isDone, deadline, pauseMs, beforePause }: PolledCondition<Result>,
): Promise<Result> {
  return whileWaiting('condition', awaited, async () => {
    for (let count = 0; ; count += 1) {
      const result = await poll()
      if (isDone(result)) return result
      const end = typeof deadline === 'number' ? deadline : deadline(result)
      if (clock.now() >= end) return result
      await beforePause?.(result)
      const pause = typeof pauseMs === 'number' ? pauseMs : pauseMs(count)
      await clock.sleep(Math.max(0, Math.min(pause, end - clock.now())))
    }
  })
}

/** Pauses that start short and grow, for something that usually takes a moment but may take long. */
export function doublingPauses(firstMs: number, maxMs: number): (count: number) => number {
  return (count) => Math.min(firstMs * 2 ** count, maxMs)
}

/** A deadline for a retry that is limited by its number of attempts, however long each one takes. */
export function afterAttempts(maxAttempts: number): () => number {
  let attempts = 0
  return () => ((attempts += 1) < maxAttempts ? Infinity : -Infinity)
}

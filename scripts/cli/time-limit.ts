/** Reads --time-limit. */
import type { Clock } from '../lib/clock.ts'
import { usageError } from '../lib/failure.ts'

export interface TimeLimitOptions {
  /** Minutes, as the user wrote them. Absent or empty if there is no limit. */
  readonly timeLimit?: string
}

/** Returns the time after which the run starts no further work. Throws a FailureError (exit 2) for an invalid limit. */
export function parseTimeLimit({ timeLimit = '' }: TimeLimitOptions, clock: Clock): { readonly stopAt?: number } {
  if (timeLimit === '') return {}
  if (/^[1-9]\d{0,5}$/.test(timeLimit)) return { stopAt: clock.now() + Number(timeLimit) * 60_000 }
  throw usageError('usage', '--time-limit or QUORATE_TIME_LIMIT', {
    what: `${JSON.stringify(timeLimit)} is not a number of minutes`,
    next: 'use a whole number, for example --time-limit 240',
  })
}

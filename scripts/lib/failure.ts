/** What a user is told when a run cannot go on. */
import type { FailureCode } from './failure-codes.ts'

/** 0 all applied or unchanged, 1 problems in the definition, 2 wrong usage, 3 failed and reverted, 4 needs a person, 5 somebody else holds the lease. */
export type Exit = 0 | 1 | 2 | 3 | 4 | 5

export interface Failure {
  /** The kind of cause. Match on this, because the other fields are prose and may be reworded. */
  readonly code: FailureCode
  /** What happened, with the value. */
  readonly what: string
  /** host:path, or file:line. */
  readonly where: string
  /** Which state things are in now. */
  readonly now: string
  /** What to do. */
  readonly next: string
}

/** Ends a run with a message for the user; the stack is shown by --debug only. */
export class FailureError extends Error {
  override readonly name = 'FailureError'
  readonly failure: Failure
  readonly exit: Exit
  /** Set if this host itself is the cause, so that no other address or route to it would help. */
  readonly host: string | undefined

  constructor(failure: Failure, exit: Exit, options?: ErrorOptions & { readonly host?: string }) {
    super(`${failure.what} (${failure.where}); ${failure.now}; ${failure.next}`, options)
    this.failure = failure
    this.exit = exit
    this.host = options?.host
  }
}

/** The `now` of a failure before the first change. */
export const nothingChanged = 'nothing was changed on any host'

/** What stops a run before its first step. */
export function refusedRun(code: FailureCode, what: string, where: string, next: string, exit: Exit = 4): FailureError {
  return new FailureError({ code, what, where, now: nothingChanged, next }, exit)
}

/** What is wrong with the words of a verb that would have asked hosts. */
export function wrongUsage(
  code: FailureCode,
  what: string,
  where: string,
  next: string,
  cause?: unknown,
): FailureError {
  const options = cause === undefined ? undefined : { cause }
  return new FailureError({ code, what, where, now: 'no host was contacted', next }, 2, options)
}

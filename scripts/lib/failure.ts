/** The error that ends a run, and the message it shows to the user. */
import type { FailureCode } from './failure-codes.ts'

/**
 * The exit codes of the CLI:
 * - 0: everything applied or unchanged
 * - 1: problems in the lab definition
 * - 2: wrong usage
 * - 3: failed and rolled back
 * - 4: needs manual intervention
 * - 5: another run holds the lease (the deployment lock)
 */
export type ExitCode = 0 | 1 | 2 | 3 | 4 | 5

export interface Failure {
  /** The kind of cause. Match on this, because the other fields are prose and may be reworded. */
  readonly code: FailureCode
  /** What happened, including the offending value. */
  readonly what: string
  /** The location, as host:path or file:line. */
  readonly where: string
  /** The state that the run left behind. */
  readonly now: string
  /** What the user should do next. */
  readonly next: string
}

/** Ends a run with a message for the user. The stack trace is only shown with --debug. */
export class FailureError extends Error {
  override readonly name = 'FailureError'
  readonly failure: Failure
  readonly exit: ExitCode
  /** Set if the host itself causes the failure. Trying another address or route to that host would then not help. */
  readonly host: string | undefined

  constructor(failure: Failure, exit: ExitCode, options?: ErrorOptions & { readonly host?: string }) {
    super(`${failure.what} (${failure.where}); ${failure.now}; ${failure.next}`, options)
    this.failure = failure
    this.exit = exit
    this.host = options?.host
  }
}

/** The text for `Failure.now` if the run fails before it changes anything. */
export const nothingChangedMessage = 'nothing was changed on any host'

interface FailureDetails extends Pick<Failure, 'what' | 'now' | 'next'> {
  readonly exit?: ExitCode
  readonly cause?: unknown
  readonly host?: string
}

/** Creates the error that ends a run. The exit code is 4 unless `details` has another. */
export function failed(code: FailureCode, where: string, details: FailureDetails): FailureError {
  const { what, now, next, exit = 4, ...options } = details
  return new FailureError({ code, what, where, now, next }, exit, options)
}

/** For a run that is refused before it changes anything. */
export function refused(code: FailureCode, where: string, details: Omit<FailureDetails, 'now'>): FailureError {
  return failed(code, where, { ...details, now: nothingChangedMessage })
}

/** For invalid arguments to a command that would have contacted hosts. */
export function usageError(code: FailureCode, where: string, details: Omit<FailureDetails, 'now'>): FailureError {
  return failed(code, where, { exit: 2, ...details, now: 'no host was contacted' })
}

export function nullForFailure(error: unknown): null {
  if (error instanceof FailureError) return null
  throw error
}

/** The error that ends a run, and the message it shows to the user. */
import type { FailureCode } from './failure-codes.ts'
import { omitUndefined, unique, unlessEmpty } from '../../renderers/shared/collections.ts'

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
  readonly suggests?: SuggestedOptions
}

/** The options of `deploy` that a failure's advice offers, as far as a workflow has an equivalent. */
export interface SuggestedOptions {
  /** As "host:path". */
  readonly override?: readonly string[]
  readonly without?: readonly string[]
  /** Another login key may help. */
  readonly identity?: true
}

/** For a failure whose advice combines that of others. Returns the key `suggests`, or nothing. */
export function mergeSuggestions(all: readonly (SuggestedOptions | undefined)[]): Pick<Failure, 'suggests'> {
  const collect = (option: 'override' | 'without') => unlessEmpty(unique(all.flatMap((each) => each?.[option] ?? [])))
  const identity = all.find((each) => each?.identity)?.identity
  const suggests = omitUndefined({ override: collect('override'), without: collect('without'), identity })
  return Object.keys(suggests).length === 0 ? {} : { suggests }
}

/** What a failure is about, for the code that reacts to it. Traits are neither printed nor stored. */
export interface FailureTraits {
  /** The files that it concerns. A host may name a staged copy, whose path ends with the real one. */
  readonly paths?: readonly string[]
  /** No connection to a host could be made, or it broke. */
  readonly isCutOff?: boolean
  /** A host has refused the login key, or has presented another host key. More time would not help. */
  readonly isDenied?: boolean
}

/** A cause that is passed on, to become part of a failure. */
export interface Fault {
  readonly text: string
  readonly traits?: FailureTraits | undefined
}

/** For a failure with several causes. */
export function mergeTraits(causes: readonly Pick<Fault, 'traits'>[]): FailureTraits {
  return {
    paths: causes.flatMap(({ traits }) => traits?.paths ?? []),
    isCutOff: causes.some(({ traits }) => traits?.isCutOff),
    isDenied: causes.some(({ traits }) => traits?.isDenied),
  }
}

/** For the place where a host's own words enter, because a daemon has no other way to name a file. */
export function traitsOfHostOutput(output: string): FailureTraits {
  // Without the line number or the punctuation that follows.
  return { paths: output.match(/\/[^\s"'`:;,()[\]<>]*[\p{L}\d_~+-]/gu) ?? [] }
}

/** Ends a run with a message for the user. The stack trace is only shown with --debug. */
export class FailureError extends Error {
  override readonly name = 'FailureError'
  readonly failure: Failure
  readonly exit: ExitCode
  /** Set if the host itself causes the failure. Trying another address or route to that host would then not help. */
  readonly host: string | undefined
  readonly traits: FailureTraits

  constructor(failure: Failure, exit: ExitCode, options?: FailureOptions) {
    super(`${failure.what} (${failure.where}); ${failure.now}; ${failure.next}`, options)
    this.failure = failure
    this.exit = exit
    this.host = options?.host
    this.traits = options?.traits ?? {}
  }
}

interface FailureOptions extends ErrorOptions {
  readonly host?: string
  readonly traits?: FailureTraits
}

/** The text for `Failure.now` if the run fails before it changes anything. */
export const nothingChangedMessage = 'nothing was changed on any host'

interface FailureDetails extends Pick<Failure, 'what' | 'now' | 'next' | 'suggests'>, FailureOptions {
  readonly exit?: ExitCode
  /** For a failure that callers tell apart with `instanceof`. */
  readonly errorClass?: typeof FailureError
}

/** Creates the error that ends a run. The exit code is 4 unless `details` has another. */
export function failed(code: FailureCode, where: string, details: FailureDetails): FailureError {
  const { what, now, next, suggests, exit = 4, errorClass = FailureError, ...options } = details
  return new errorClass({ code, what, where, now, ...mergeSuggestions([suggests]), next }, exit, options)
}

/** For a run that is refused before it changes anything. */
export function refused(code: FailureCode, where: string, details: Omit<FailureDetails, 'now'>): FailureError {
  return failed(code, where, { ...details, now: nothingChangedMessage })
}

/** For invalid arguments to a command that would have contacted hosts. */
export function usageError(code: FailureCode, where: string, details: Omit<FailureDetails, 'now'>): FailureError {
  return failed(code, where, { exit: 2, ...details, now: 'no host was contacted' })
}

/**
 * The same failure in other words, with the same exit code, host and traits, and with `error` as its cause. The result
 * belongs to no subclass, so reword a failure only after the code that tests for one.
 */
export function reworded(error: FailureError, words: Partial<Omit<Failure, 'code'>>): FailureError {
  const { failure, exit, host, traits } = error
  return new FailureError({ ...failure, ...words }, exit, { cause: error, traits, ...(host !== undefined && { host }) })
}

/** For `catch`. Rethrows a bug, but not the loss of the lease, so the caller must only read, undo or end the run. */
export function asFailure(error: unknown): FailureError {
  if (error instanceof FailureError) return error
  throw error
}

/** Like `asFailure`, if the failure itself is of no interest. */
export function nullForFailure(error: unknown): null {
  asFailure(error)
  return null
}

/** For a `catch` after which the run continues. Rethrows a bug, and the loss of the lease. */
export function reasonOf(error: unknown): string {
  const { failure, exit } = asFailure(error)
  if (exit === 5) throw error
  return failure.what
}

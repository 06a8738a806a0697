import { sanitizeForDisplay } from '../definition/display-value.ts'
import { failed, type FailureError } from '../failure.ts'

/**
 * The error (exit 2) for an invalid answer: what is wrong, the option that sets the value, and what to enter instead.
 */
export function invalidInitAnswerError(what: string, option: string, next: string): FailureError {
  return failed('usage', `--${option}`, { what: sanitizeForDisplay(what), now: 'nothing was written', next, exit: 2 })
}

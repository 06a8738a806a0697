import { sanitizeForDisplay } from '../definition/display-value.ts'
import { FailureError } from '../failure.ts'

/**
 * The error (exit 2) for an invalid answer: what is wrong, the option that sets the value, and what to enter instead.
 */
export function invalidInitAnswerError(what: string, option: string, next: string): FailureError {
  return new FailureError(
    { code: 'usage', what: sanitizeForDisplay(what), where: `--${option}`, now: 'nothing was written', next },
    2,
  )
}

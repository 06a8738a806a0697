import { harmless } from '../definition/shown.ts'
import { FailureError } from '../failure.ts'

/** Of an answer: what is wrong with it, the option that gives it without a question, and what to answer instead. Exit 2. */
export function refusal(what: string, option: string, next: string): FailureError {
  return new FailureError(
    { code: 'usage', what: harmless(what), where: `--${option}`, now: 'nothing was written', next },
    2,
  )
}

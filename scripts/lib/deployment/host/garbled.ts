/** A host whose answer cannot be understood. */
import type { FailureError } from '../../failure.ts'
import { AnsweredError } from '../ssh/answered.ts'

/** `what`: what is wrong with it; `next`: what fixes it, where that is known. */
export function garbled(host: string, what: string, cause?: unknown, next?: string): FailureError {
  return new AnsweredError(
    {
      what: `the answer of ${host} cannot be understood: ${what}`,
      where: host,
      now: 'what the host is in is not known',
      next: next ?? `see on ${host} that /, /run and /var/lib/quorate are not full`,
    },
    4,
    { cause },
  )
}

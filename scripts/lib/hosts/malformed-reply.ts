import { HostRespondedButUnusableError } from '../ssh/reachable-host-error.ts'
import { failed } from '../failure.ts'

export class MalformedHostReplyError extends HostRespondedButUnusableError {}

/** The error for a reply that cannot be decoded. `next` says how to fix it, if that is known. */
export function createMalformedHostReplyError(
  host: string,
  what: string,
  cause?: unknown,
  next?: string,
): MalformedHostReplyError {
  return failed('malformed-reply', host, {
    what: `cannot parse the response from ${host}: ${what}`,
    now: 'the state of the host is unknown',
    next: next ?? `check that /, /run and /var/lib/quorate are not full on ${host}`,
    cause,
    errorClass: MalformedHostReplyError,
  })
}

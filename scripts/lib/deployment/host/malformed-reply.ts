import { ReachableHostError } from '../ssh/reachable-host-error.ts'

export class MalformedReplyError extends ReachableHostError {}

/** The error for a reply that cannot be decoded. `next` says how to fix it, if that is known. */
export function malformedReply(host: string, what: string, cause?: unknown, next?: string): MalformedReplyError {
  return new MalformedReplyError(
    {
      code: 'malformed-reply',
      what: `the answer of ${host} cannot be understood: ${what}`,
      where: host,
      now: 'what the host is in is not known',
      next: next ?? `see on ${host} that /, /run and /var/lib/quorate are not full`,
    },
    4,
    { cause },
  )
}

/** The errors for a host that has answered a call, but has refused it or sent a reply that cannot be decoded. */
import { UnusableHostError } from '../ssh/remote.ts'
import { timeoutAdvice, raiseTimeoutFactor } from '../ssh/too-slow.ts'
import {
  type ExitCode,
  type SuggestedOptions,
  failed,
  traitsOfHostOutput,
  type Failure,
  FailureError,
} from '../failure.ts'
import { hidePlaintextSecrets } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'

/** The host answered and refused the call. After any other FailureError from a call, it is unknown what the host did. */
export class HostRefusedCallError extends UnusableHostError {
  /** The host script's word for the kind of reason, such as "busy" or "fenced". */
  readonly reason: string
  /** The host script's message. */
  readonly detail: string

  constructor({ code, text }: ScriptRefusal, failure: Failure, exit: ExitCode) {
    super(failure, exit, { traits: traitsOfHostOutput(text) })
    this.reason = code
    this.detail = text
  }
}

interface ScriptRefusal {
  readonly code: string
  readonly text: string
}

/**
 * `purpose` completes the message "pve1 refuses to …". The exit code is 5 if a newer run has locked this run out with a
 * higher fencing number.
 */
export function refusedCallError(host: string, purpose: string, { code, text }: ScriptRefusal): HostRefusedCallError {
  // The host quotes a command that has failed.
  const refused = { code, text: hidePlaintextSecrets(text) }
  const isFenced = refused.code === 'fenced'
  const failure: Failure = {
    code: isFenced ? 'lease-lost' : 'host-refused',
    what: `${host} refuses to ${purpose}: ${refused.text}`,
    where: host,
    now: `the host script made no further changes (${refused.code})`,
    next: isFenced
      ? 'run "quorate status" to see which run holds the lock'
      : 'fix the reported problem and run the command again',
  }
  if (refused.code === 'slow' || refused.code === 'late') {
    const what = `${host} is too slow: ${refused.text} (${timeoutAdvice})`
    return new HostRefusedCallError(refused, { ...failure, code: 'host-too-slow', what, next: raiseTimeoutFactor }, 4)
  }
  return new HostRefusedCallError(refused, failure, isFenced ? 5 : 4)
}

export class MalformedHostReplyError extends UnusableHostError {}

/** Returns the error if hosts did not respond. Throws a refusal, and the error of a run that another has superseded. */
export function tolerateLostConnection(error: unknown): FailureError {
  const hasResponded = error instanceof HostRefusedCallError || error instanceof MalformedHostReplyError
  if (hasResponded || !(error instanceof FailureError) || error.exit === 5) throw error
  return error
}

/** The error for a reply that cannot be decoded. `next` says how to fix it, if that is known. */
export function malformedReplyError(
  host: string,
  what: string,
  cause?: unknown,
  next?: string,
  suggests: SuggestedOptions = {},
): FailureError {
  return failed('malformed-reply', host, {
    what: `cannot parse the response from ${host}: ${what}`,
    now: 'the state of the host is unknown',
    next: next ?? `check that /, /run and /var/lib/quorate are not full on ${host}`,
    suggests,
    cause,
    errorClass: MalformedHostReplyError,
  })
}

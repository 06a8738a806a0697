import { FailureError } from '../failure.ts'

/**
 * An error from a host that did respond, so the host must not be treated as down. The error's `next` field says how to
 * regain access.
 */
export class HostRespondedButUnusableError extends FailureError {}

import { FailureError } from '../../failure.ts'

/**
 * An error from a host that did respond, and therefore must not be treated as lost. Its `next` says how to regain
 * access.
 */
export class ReachableHostError extends FailureError {}

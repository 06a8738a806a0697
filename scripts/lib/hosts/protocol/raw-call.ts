/**
 * The untyped call to the host script, on which the typed functions in client/ are built. Only deployment/host/ may
 * import this folder.
 */
import type { TabSeparatedFields, HostScriptResponse } from '../script-call.ts'
import type { TimeoutFactors } from '../../bundle/timeout-factors.ts'

export interface RawHostScriptCall {
  readonly verb: string
  readonly args: TabSeparatedFields
  readonly input: readonly TabSeparatedFields[]
  readonly timeoutMs: number
  /** Puts the run's fencing number before the input. */
  readonly isFenced: boolean
}

/** The method's key is a symbol, so that only code that may import this file can send a raw call through a session. */
export const sendRawHostScriptCall: unique symbol = Symbol('sendRawHostScriptCall')

export interface RawHostScriptCallSender {
  /** The connection applies these to `timeoutMs`. A caller applies them only to its own deadlines. */
  readonly timeoutFactors?: TimeoutFactors
  /** Throws a FailureError if the connection is lost or the reply is cut off. A refusal is returned. */
  [sendRawHostScriptCall](host: string, call: RawHostScriptCall): Promise<HostScriptResponse>
}

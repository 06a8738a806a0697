/** The untyped call beneath the client. Only deployment/host/ may import this folder. */
import type { LineFields, HostScriptResponse } from '../script-call.ts'

export interface RawCall {
  readonly verb: string
  readonly args: LineFields
  readonly input: readonly LineFields[]
  readonly timeoutMs: number
  /** Puts the run's fencing number before the input. */
  readonly isFenced: boolean
}

/** A symbol, so that code which holds a session but cannot import this file cannot send a raw call. */
export const sendRawCall: unique symbol = Symbol('sendRawCall')

export interface RawCallSender {
  /** Throws a FailureError if the connection is lost or the reply is cut off. A refusal is returned. */
  [sendRawCall](host: string, call: RawCall): Promise<HostScriptResponse>
}

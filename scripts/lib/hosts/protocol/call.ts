/** Calls a command (verb) of the host script and decodes its reply. Only hosts/ may import this folder. */
import type { TabSeparatedFields, HostScriptResponse } from '../script-call.ts'
import { timeoutFactor, type TimeoutFactors } from '../../bundle/timeout-factors.ts'
import { setScriptTimeoutFactor, fullHostShellScript } from '../../host-script/host-script.ts'
import { refusedCallError, type HostRefusedCallError } from '../call-errors.ts'
import { whileWaiting } from '../../waits.ts'
import { retryIfTooSlow } from '../../ssh/too-slow.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'
import { decodeHostScriptReply, type ReplyRecordLayout } from './records.ts'
import {
  hostScriptVerbs,
  readOnlyVerbs,
  awaitedActivities,
  type HostScriptVerb,
  type VerbReply,
  type VerbName,
} from './verbs.ts'

/** The untyped call to the host script, on which the typed functions in client/ are built. */
export interface RawVerbCall {
  readonly verb: string
  readonly args: TabSeparatedFields
  readonly input: readonly TabSeparatedFields[]
  readonly timeoutMs: number
  /** Puts the run's fencing number before the input. */
  readonly isFenced: boolean
}

/** The method's key is a symbol, so that only code that may import this file can send a raw call through a session. */
export const sendRawHostScriptCall: unique symbol = Symbol('sendRawHostScriptCall')

export interface RawCallSender {
  /** The connection applies these to `timeoutMs`. A caller applies them only to its own deadlines. */
  readonly timeoutFactors?: TimeoutFactors
  /** Throws a FailureError if the connection is lost or the reply is cut off. A refusal is returned. */
  [sendRawHostScriptCall](host: string, call: RawVerbCall): Promise<HostScriptResponse>
}

export interface VerbCallOptions {
  readonly args?: readonly (string | number)[]
  readonly input?: readonly TabSeparatedFields[]
  /** The connection multiplies it by the host's timeout factor. */
  readonly timeoutMs: number
  /** Whether the call may be repeated after a timeout. Defaults to what holds for the verb. */
  readonly isReadOnly?: boolean
  /** Completes "waiting for pve1 to …". */
  readonly activity?: string
  /** Overrides the command's fencing and purpose, for commands in which both depend on the first argument. */
  readonly overrides?: Partial<Pick<HostScriptVerb, 'isFenced' | 'purpose'>>
}

/** Throws a HostRefusedCallError if the host refuses, and another FailureError if the outcome is unknown. */
export async function callVerb<Verb extends VerbName>(
  session: RawCallSender,
  host: string,
  verb: Verb,
  options: VerbCallOptions,
): Promise<VerbReply<Verb>> {
  const result = await tryVerb(session, host, verb, options)
  if (result.refusal !== null) throw result.refusal
  return result.reply
}

type CallResult<Reply> =
  | { readonly refusal: null; readonly reply: Reply }
  /** The records that the host printed before it refused. */
  | { readonly refusal: HostRefusedCallError; readonly reply: Partial<Reply> }

/** Like `callVerb`, but returns a refusal instead of throwing it. */
export async function tryVerb<Verb extends VerbName>(
  session: RawCallSender,
  host: string,
  verb: Verb,
  options: VerbCallOptions,
): Promise<CallResult<VerbReply<Verb>>> {
  const { args = [], input = [], timeoutMs, overrides, isReadOnly = readOnlyVerbs.has(verb) } = options
  const { isFenced, reply, purpose }: HostScriptVerb = { ...hostScriptVerbs[verb], ...overrides }
  const send = () => session[sendRawHostScriptCall](host, { verb, args: args.map(String), input, timeoutMs, isFenced })
  // The lease is renewed in the background, so it is rarely what the run waits for.
  const kind = verb === 'lease' ? 'ssh' : 'call'
  const awaited = `${host} to ${options.activity ?? awaitedActivities[verb] ?? purpose}`
  const { records, refused } = await whileWaiting(kind, awaited, () => (isReadOnly ? retryIfTooSlow(send) : send()))
  const layout = refused === null ? reply : mapValues(reply, makeOptional)
  const decoded = decodeHostScriptReply(host, layout, records) as VerbReply<Verb>
  return { refusal: refused === null ? null : refusedCallError(host, purpose, refused), reply: decoded }
}

function makeOptional(layout: ReplyRecordLayout): ReplyRecordLayout {
  return layout.count === 'one' ? { ...layout, count: 'optional' } : layout
}

/**
 * Returns an input line that makes the host save the whole script, so that a systemd unit can run the script after the
 * connection has closed.
 */
export function scriptUploadLine(session: RawCallSender, host: string): TabSeparatedFields {
  return ['script', encodeBase64(setScriptTimeoutFactor(fullHostShellScript, timeoutFactor(session, host)))]
}

export function encodeBase64(text: string, encoding: 'utf8' | 'latin1' = 'utf8'): string {
  return Buffer.from(text, encoding).toString('base64')
}

/** Calls a command (verb) of the host script and decodes its reply. */
import { setScriptTimeoutFactor, fullHostShellScript } from '../../host-script/host-script.ts'
import { createHostRefusedCallError, type HostRefusedCallError } from '../host-refusal.ts'
import type { TabSeparatedFields } from '../script-call.ts'
import { encodeBase64 } from './fields.ts'
import { sendRawHostScriptCall, type RawHostScriptCallSender } from './raw-call.ts'
import { decodeHostScriptReply, type DecodedHostReply, type HostReplyLayout } from './records.ts'
import { hostScriptVerbs, type HostScriptVerb } from './verbs.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { whileWaiting } from '../../waits.ts'
import { retryIfTooSlow } from '../../ssh/too-slow.ts'
import { readOnlyVerbs, awaitedActivities } from './slow-calls.ts'

export type HostScriptVerbName = keyof typeof hostScriptVerbs
export type HostScriptVerbReply<Verb extends HostScriptVerbName> = DecodedHostReply<
  (typeof hostScriptVerbs)[Verb]['reply']
>

interface CallOptions {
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
export async function callHostScriptVerb<Verb extends HostScriptVerbName>(
  session: RawHostScriptCallSender,
  host: string,
  verb: Verb,
  options: CallOptions,
): Promise<HostScriptVerbReply<Verb>> {
  const result = await tryHostScriptVerb(session, host, verb, options)
  if (result.refusal !== null) throw result.refusal
  return result.reply
}

type CallResult<Reply> =
  | { readonly refusal: null; readonly reply: Reply }
  /** The records that the host printed before it refused. */
  | { readonly refusal: HostRefusedCallError; readonly reply: Partial<Reply> }

/** Like `callHostScriptVerb`, but returns a refusal instead of throwing it. */
export async function tryHostScriptVerb<Verb extends HostScriptVerbName>(
  session: RawHostScriptCallSender,
  host: string,
  verb: Verb,
  {
    args = [],
    input = [],
    timeoutMs,
    overrides,
    isReadOnly = readOnlyVerbs.has(verb),
    activity = awaitedActivities[verb],
  }: CallOptions,
): Promise<CallResult<HostScriptVerbReply<Verb>>> {
  const { isFenced, reply, purpose = `run "${verb}"` }: HostScriptVerb = { ...hostScriptVerbs[verb], ...overrides }
  const raw = { verb, args: args.map(String), input, timeoutMs, isFenced }
  const send = () => session[sendRawHostScriptCall](host, raw)
  // The lease is renewed in the background, so it is rarely what the run waits for.
  const { records, refused } = await whileWaiting(
    verb === 'lease' ? 'ssh' : 'call',
    `${host} to ${activity ?? purpose}`,
    () => (isReadOnly ? retryIfTooSlow(send) : send()),
  )
  const decoded = decodeHostScriptReply(
    host,
    refused === null ? reply : allOptional(reply),
    records,
  ) as HostScriptVerbReply<Verb>
  return { refusal: refused === null ? null : createHostRefusedCallError(host, purpose, refused), reply: decoded }
}

function allOptional(reply: HostReplyLayout): HostReplyLayout {
  return Object.fromEntries(
    Object.entries(reply).map(([kind, layout]) => [
      kind,
      layout.count === 'one' ? { ...layout, count: 'optional' } : layout,
    ]),
  )
}

/**
 * Returns an input line that makes the host save the whole script, so that a systemd unit can run the script after the
 * connection has closed.
 */
export function hostScriptUploadInputLine(session: RawHostScriptCallSender, host: string): TabSeparatedFields {
  return ['script', encodeBase64(setScriptTimeoutFactor(fullHostShellScript, timeoutFactor(session, host)))]
}

/** Calls a command (verb) of the host script and decodes its reply. */
import { fullHostShellScript } from '../../host-script/host-script.ts'
import { createHostRefusedCallError, type HostRefusedCallError } from '../host-refusal.ts'
import type { TabSeparatedFields } from '../script-call.ts'
import { encodeBase64 } from './fields.ts'
import { sendRawHostScriptCall, type RawHostScriptCallSender } from './raw-call.ts'
import { decodeHostScriptReply, type DecodedHostReply, type HostReplyLayout } from './records.ts'
import { hostScriptVerbs, type HostScriptVerb } from './verbs.ts'

export type HostScriptVerbName = keyof typeof hostScriptVerbs
export type HostScriptVerbReply<Verb extends HostScriptVerbName> = DecodedHostReply<
  (typeof hostScriptVerbs)[Verb]['reply']
>

interface CallOptions {
  readonly args?: readonly (string | number)[]
  readonly input?: readonly TabSeparatedFields[]
  readonly timeoutMs: number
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
  { args = [], input = [], timeoutMs, overrides }: CallOptions,
): Promise<CallResult<HostScriptVerbReply<Verb>>> {
  const { isFenced, reply, purpose = `run "${verb}"` }: HostScriptVerb = { ...hostScriptVerbs[verb], ...overrides }
  const raw = { verb, args: args.map(String), input, timeoutMs, isFenced }
  const { records, refused } = await session[sendRawHostScriptCall](host, raw)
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
export function hostScriptUploadInputLine(): TabSeparatedFields {
  return ['script', encodeBase64(fullHostShellScript)]
}

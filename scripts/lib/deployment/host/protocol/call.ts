/** Calls a verb of the host script and decodes its reply. */
import { hostScript } from '../../host-script/host-script.ts'
import { hostRefusal, type HostRefusal } from '../host-refusal.ts'
import type { LineFields } from '../script-call.ts'
import { encodeBase64 } from './fields.ts'
import { sendRawCall, type RawCallSender } from './raw-call.ts'
import { decodeReply, type DecodedReply, type ReplyLayout } from './records.ts'
import { hostVerbs, type HostVerb } from './verbs.ts'

export type VerbName = keyof typeof hostVerbs
export type VerbReply<Verb extends VerbName> = DecodedReply<(typeof hostVerbs)[Verb]['reply']>

interface CallOptions {
  readonly args?: readonly (string | number)[]
  readonly input?: readonly LineFields[]
  readonly timeoutMs: number
  /** For a verb whose first argument decides these. */
  readonly overrides?: Partial<Pick<HostVerb, 'isFenced' | 'purpose'>>
}

/** Throws a HostRefusal if the host refuses, and another FailureError if the outcome is unknown. */
export async function call<Verb extends VerbName>(
  session: RawCallSender,
  host: string,
  verb: Verb,
  options: CallOptions,
): Promise<VerbReply<Verb>> {
  const result = await tryCall(session, host, verb, options)
  if (result.refusal !== null) throw result.refusal
  return result.reply
}

type CallResult<Reply> =
  | { readonly refusal: null; readonly reply: Reply }
  /** The records that the host printed before it refused. */
  | { readonly refusal: HostRefusal; readonly reply: Partial<Reply> }

/** Like `call`, but returns a refusal. */
export async function tryCall<Verb extends VerbName>(
  session: RawCallSender,
  host: string,
  verb: Verb,
  { args = [], input = [], timeoutMs, overrides }: CallOptions,
): Promise<CallResult<VerbReply<Verb>>> {
  const { isFenced, reply, purpose = `run "${verb}"` }: HostVerb = { ...hostVerbs[verb], ...overrides }
  const raw = { verb, args: args.map(String), input, timeoutMs, isFenced }
  const { records, refused } = await session[sendRawCall](host, raw)
  const decoded = decodeReply(host, refused === null ? reply : allOptional(reply), records) as VerbReply<Verb>
  return { refusal: refused === null ? null : hostRefusal(host, purpose, refused), reply: decoded }
}

function allOptional(reply: ReplyLayout): ReplyLayout {
  return Object.fromEntries(
    Object.entries(reply).map(([kind, layout]) => [
      kind,
      layout.count === 'one' ? { ...layout, count: 'optional' } : layout,
    ]),
  )
}

/** The input line that leaves the whole script on a host, for a systemd unit that outlives the connection. */
export function scriptLine(): LineFields {
  return ['script', encodeBase64(hostScript)]
}

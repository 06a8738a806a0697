/**
 * Calls that bypass the typed client, for tests of the host script itself and for sessions whose replies a test
 * supplies.
 */
import { refusedCallError } from '../../scripts/lib/hosts/call-errors.ts'
import type { TabSeparatedFields, HostScriptResponse } from '../../scripts/lib/hosts/script-call.ts'
import { sendRawHostScriptCall } from '../../scripts/lib/hosts/protocol/call.ts'
import { decodeHostScriptReply } from '../../scripts/lib/hosts/protocol/records.ts'
import { hostScriptVerbs } from '../../scripts/lib/hosts/protocol/verbs.ts'
import type { Session } from '../../scripts/lib/hosts/session.ts'

type CallArguments = [
  host: string,
  verb: string,
  args: TabSeparatedFields,
  input: readonly TabSeparatedFields[],
  timeoutMs: number,
]

/** Calls a verb without the fence. A refusal is returned, not thrown. */
export function rawQuery(
  session: Session,
  ...[host, verb, args, input, timeoutMs]: CallArguments
): Promise<HostScriptResponse> {
  return session[sendRawHostScriptCall](host, { verb, args, input, timeoutMs, isFenced: false })
}

/** Calls a verb with the fence. A refusal is thrown. */
export async function rawWrite(
  session: Session,
  ...[host, verb, args, input, timeoutMs]: CallArguments
): Promise<HostScriptResponse> {
  const response = await session[sendRawHostScriptCall](host, { verb, args, input, timeoutMs, isFenced: true })
  if (response.refused !== null) throw refusedCallError(host, verb, response.refused)
  return response
}

/** Returns a test double that supports only calls. */
export function fakeSession(reply: (...call: CallArguments) => Promise<HostScriptResponse>): Session {
  const send: Session[typeof sendRawHostScriptCall] = (host, { verb, args, input, timeoutMs }) =>
    reply(host, verb, args, input, timeoutMs)
  return { [sendRawHostScriptCall]: send } as Session
}

/** Decodes the report of an unfinished rollback from a reply to "revert" or from the output of a timer. */
export function decodeStuckRollback(records: readonly TabSeparatedFields[]) {
  const { stuck } = decodeHostScriptReply('host', { stuck: hostScriptVerbs.revert.reply.stuck }, records)
  return stuck === undefined ? null : { ...stuck, problem: stuck.problem.trim() }
}

const sampleRecords: Readonly<Record<string, readonly TabSeparatedFields[]>> = {
  inspect: [
    ['root', '/'],
    ['clock', '0', 'boot'],
    ['fence', '0'],
    ['free', '1000000'],
    ['ha', 'unknown'],
  ],
  fencing: [['ha', 'unknown']],
  lease: [['fence', '0']],
  fence: [['fence', '0']],
  arm: [['armed', '60']],
  'note-ha': [['noted', '60']],
  revert: [['reverted', 'deployer']],
  release: [['released']],
  'disarm-ha': [['told']],
  'cluster-enter': [['enters', 'elsewhere']],
  'cluster-key': [['key', 'a2V5']],
  validate: [['checked', 'real']],
  sockets: [['client', '-']],
}

/** Adds the records that a successful reply to this verb needs, unless `records` has them. */
export function completeReply(
  verb: string,
  records: readonly TabSeparatedFields[] = [],
): readonly TabSeparatedFields[] {
  const layouts = Object.entries(hostScriptVerbs[verb as keyof typeof hostScriptVerbs].reply)
  const flags = layouts.filter(([, { count, fields }]) => count === 'one' && Object.keys(fields).length === 0)
  const needed = [...flags.map(([kind]) => [kind]), ...(sampleRecords[verb] ?? [])]
  return [...records, ...needed.filter(([kind]) => !records.some((record) => record[0] === kind))]
}

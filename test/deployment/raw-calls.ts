/** Calls below the typed client, for tests of the host script itself and for sessions whose replies a test supplies. */
import { hostRefusal } from '../../scripts/lib/deployment/host/host-refusal.ts'
import type { Fields, HostAnswer } from '../../scripts/lib/deployment/host/host-side.ts'
import { sendRawCall } from '../../scripts/lib/deployment/host/protocol/raw-call.ts'
import { decodeReply } from '../../scripts/lib/deployment/host/protocol/records.ts'
import { hostVerbs } from '../../scripts/lib/deployment/host/protocol/verbs.ts'
import type { Session } from '../../scripts/lib/deployment/host/session.ts'

type CallArguments = [host: string, verb: string, args: Fields, input: readonly Fields[], timeoutMs: number]

/** Without the fence. Returns a refusal. */
export function rawQuery(
  session: Session,
  ...[host, verb, args, input, timeoutMs]: CallArguments
): Promise<HostAnswer> {
  return session[sendRawCall](host, { verb, args, input, timeoutMs, isFenced: false })
}

/** With the fence. Throws a refusal. */
export async function rawWrite(
  session: Session,
  ...[host, verb, args, input, timeoutMs]: CallArguments
): Promise<HostAnswer> {
  const answer = await session[sendRawCall](host, { verb, args, input, timeoutMs, isFenced: true })
  if (answer.refused !== null) throw hostRefusal(host, verb, answer.refused)
  return answer
}

/** A test double that has nothing but calls. */
export function fakeSession(reply: (...call: CallArguments) => Promise<HostAnswer>): Session {
  const send: Session[typeof sendRawCall] = (host, { verb, args, input, timeoutMs }) =>
    reply(host, verb, args, input, timeoutMs)
  return { [sendRawCall]: send } as Session
}

/** What a reply to "revert", or the output of a timer, says about a rollback that could not finish. */
export function stuckRollback(records: readonly Fields[]) {
  const { stuck } = decodeReply('host', { stuck: hostVerbs.revert.reply.stuck }, records)
  return stuck === undefined ? null : { ...stuck, problem: stuck.problem.trim() }
}

const sampleRecords: Readonly<Record<string, readonly Fields[]>> = {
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
export function completeReply(verb: string, records: readonly Fields[] = []): readonly Fields[] {
  const layouts = Object.entries(hostVerbs[verb as keyof typeof hostVerbs].reply)
  const flags = layouts.filter(([, { count, fields }]) => count === 'one' && Object.keys(fields).length === 0)
  const needed = [...flags.map(([kind]) => [kind]), ...(sampleRecords[verb] ?? [])]
  return [...records, ...needed.filter(([kind]) => !records.some((record) => record[0] === kind))]
}

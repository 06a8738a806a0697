/** Checks or changes Proxmox VE's configuration outside of a step. */
import { createHash } from 'node:crypto'
import { callVerb, encodeBase64 } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'

interface ParserInput {
  /** All nodes of the cluster. */
  readonly nodes: readonly string[]
  /** The files, named relative to /etc/pve. The texts have one character per byte. */
  readonly files: readonly { readonly name: string; readonly before: string; readonly after: string }[]
}

/** Returns the messages that Proxmox VE's parsers print for the new texts but not the old ones, or null if the node lacks those Perl modules. */
export async function runPveConfigParsersOnNode(
  session: Session,
  node: string,
  { nodes, files }: ParserInput,
): Promise<VerbReply<'parse'>['complaint'] | null> {
  const encode = (text: string) => encodeBase64(`${text}\n`, 'latin1')
  const input = files.map(({ name, before, after }) => ['file', name, encode(before), encode(after)])
  const reply = await callVerb(session, node, 'parse', { args: nodes, input, timeoutMs: 150_000 })
  return reply.parsed === undefined ? null : reply.complaint
}

/** Both texts have one character per byte. The host refuses the call unless jobs.cfg still is `before`. */
export async function replaceJobsFile(session: Session, node: string, before: string, after: string): Promise<void> {
  const input = [['config', createHash('sha256').update(before, 'latin1').digest('hex'), encodeBase64(after, 'latin1')]]
  await callVerb(session, node, 'jobs', { input, timeoutMs: 120_000 })
}

/** Records the earlier places of the backup jobs. */
export async function writeFormerJobs(session: Session, node: string, json: string): Promise<void> {
  await callVerb(session, node, 'jobs', { input: [['former', json]], timeoutMs: 120_000 })
}

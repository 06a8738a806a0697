/** Changes the backup jobs outside of a step's files, and records their earlier places. */
import { createHash } from 'node:crypto'
import { callHostScriptVerb } from '../protocol/call.ts'
import { encodeBase64 } from '../protocol/fields.ts'
import type { Session } from '../session.ts'

const timeoutMs = 120_000

/** Both texts have one character per byte. The host refuses the call unless jobs.cfg still is `before`. */
export async function replaceJobsFile(session: Session, node: string, before: string, after: string): Promise<void> {
  const input = [['config', createHash('sha256').update(before, 'latin1').digest('hex'), encodeBase64(after, 'latin1')]]
  await callHostScriptVerb(session, node, 'jobs', { input, timeoutMs })
}

export async function writeFormerJobs(session: Session, node: string, json: string): Promise<void> {
  await callHostScriptVerb(session, node, 'jobs', { input: [['former', json]], timeoutMs })
}

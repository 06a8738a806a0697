/** Runs a Proxmox VE program that changes nothing. Each needs about a second of processor time, so a probe's time limit is too short on a busy node. */
import type { Fields } from '../host/host-side.ts'
import type { Answered } from '../host/probe-fault.ts'
import type { Session } from '../host/session.ts'
import { runQueryCommand } from '../host/client/commands.ts'

/** After a timeout, `stderr` says so. Throws a FailureError if the node does not answer. */
export async function askProxmox(session: Session, node: string, words: Fields): Promise<Answered> {
  const answer = await runQueryCommand(session, node, words)
  return answer.exit === 124 ? { ...answer, stderr: 'timed out' } : answer
}

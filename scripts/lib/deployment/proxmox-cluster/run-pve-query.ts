/**
 * Runs a read-only Proxmox VE command. Each needs about a second of CPU time, so the timeout for probes would be too
 * short on a busy node.
 */
import type { TabSeparatedFields } from '../host/script-call.ts'
import type { CommandResult } from '../host/probe-failure.ts'
import type { Session } from '../host/session.ts'
import { runReadOnlyHostCommand } from '../host/client/commands.ts'
import { describeTimeout } from '../host/probe-failure.ts'

/** A timeout is reported in `stderr`. Throws a FailureError if the node does not respond. */
export async function runReadOnlyPveCommand(
  session: Session,
  node: string,
  args: TabSeparatedFields,
): Promise<CommandResult> {
  const result = await runReadOnlyHostCommand(session, node, args)
  return result.exit === 124 ? { ...result, stderr: describeTimeout(result) } : result
}

/** Runs the `ceph` program with time limits. Without a quorum of monitors it would wait for minutes. */
import { asFailure } from '../../failure.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { hasTimedOut, describeTimeout, type CommandResult } from '../../hosts/probe-failure.ts'
import type { Session } from '../../hosts/session.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

const connectSeconds = 10
const commandSeconds = 15

/** ssh's exit code, which stands for a host that could not be asked. */
const unreachableExit = 255

export interface CephCommandResult extends CommandResult {
  readonly host: string
  /** For messages, such as "ceph osd dump". */
  readonly command: string
}

/** Runs `ceph ARGS --format json` on one host. A host that does not answer gives a failed result, not an error. */
export async function runCeph(
  session: Session,
  host: string,
  args: readonly string[],
  options: { readonly retry?: boolean } = {},
): Promise<CephCommandResult> {
  const argv = [
    'ceph',
    '--connect-timeout',
    String(connectSeconds * timeoutFactor(session, host)),
    ...args,
    '--format',
    'json',
  ]
  const result = await runReadOnlyHostCommand(session, host, argv, commandSeconds, options).catch((error: unknown) => {
    return { exit: unreachableExit, stdout: '', stderr: asFailure(error).failure.what }
  })
  return { ...result, host, command: ['ceph', ...args].join(' ') }
}

/**
 * Returns the first successful result, or else the first host's. The other hosts are asked only if the first fails, and
 * all at once, so that a cluster without quorum costs two timeouts.
 */
export async function runCephOnAnyHost(
  session: Session,
  [first, ...others]: readonly [string, ...string[]],
  args: readonly string[],
): Promise<CephCommandResult> {
  const result = await runCeph(session, first, args, { retry: others.length === 0 })
  if (result.exit === 0) return result
  const results = await Promise.all(others.map((host) => runCeph(session, host, args, { retry: false })))
  return results.find(({ exit }) => exit === 0) ?? result
}

export function describeCephCommandFailure(result: CephCommandResult): string {
  const subject = `"${result.command}" on ${result.host}`
  if (hasTimedOut(result)) return `${subject} ${describeTimeout(result)}`
  if (result.exit === 0) return `${subject} printed unexpected output`
  const lastLine = result.stderr.trim().split('\n').at(-1) ?? ''
  return `${subject} exited with ${result.exit}${lastLine === '' ? '' : ` (${truncateOutput(lastLine, 200)})`}`
}

/** `quorate restore`: brings missing guests back from their backups. */
import { sshTransport } from '../cli/host-transport.ts'
import { loadRecoveryTools, refuseUnknownGuests, type RecoveryCommandOptions } from '../cli/recovery-tools.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { restoreAndDeploy } from '../lib/procedures/restore/recovery.ts'
import { usageError, type ExitCode } from '../lib/failure.ts'

export interface RestoreCommandOptions extends RecoveryCommandOptions {
  /** Positional arguments: the guests. */
  readonly positionals: readonly string[]
}

export async function runRestoreCommand(
  options: RestoreCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  if (options.backup !== undefined && (options.positionals.length > 1 || options.before !== undefined))
    throw usageError('usage', '--backup', {
      what: '--backup selects one backup of one guest',
      next: 'name only one guest, and omit --before',
    })
  const tools = await loadRecoveryTools('restore', options, terminal, transport)
  refuseUnknownGuests(tools.target, options.positionals, 'quorate restore')
  return tools.finish(await restoreAndDeploy(tools, options.positionals, options))
}

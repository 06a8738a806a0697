/** `quorate rebuild`: takes freshly installed nodes to the running lab, with the guests from their backups. */
import { resolve } from 'node:path'
import { sshTransport } from '../cli/host-transport.ts'
import { loadRecoveryTools, type RecoveryCommandOptions } from '../cli/recovery-tools.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { refuseUncreatableGuests } from '../lib/bundle/select-hosts.ts'
import { rebuildLab } from '../lib/procedures/restore/rebuild.ts'
import type { ExitCode } from '../lib/failure.ts'
import { readNewestNodeBackups } from '../lib/inventory/node-backups/node-backups.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { findNodeBackupSopsRule } from '../lib/secrets/encrypt-backups.ts'
import { filterValues } from '../../renderers/shared/collections.ts'

export interface RebuildCommandOptions extends RecoveryCommandOptions {
  readonly offForGood: boolean
  readonly createEmpty: readonly string[]
  /** The folder of `quorate keep`. */
  readonly from?: string
}

export async function runRebuildCommand(
  options: RebuildCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const tools = await loadRecoveryTools('rebuild', options, terminal, transport)
  refuseUncreatableGuests(tools.target, options.createEmpty)
  if (options.from === undefined) return tools.finish(await rebuildLab(tools, { ...options, archives: [] }))
  const nodes = Object.keys(filterValues(tools.target.hosts, ({ kind }) => kind === 'node'))
  const rule = await findNodeBackupSopsRule(resolve(options.lab), findRepoRoot(options.lab))
  const archives = await readNewestNodeBackups(resolve(options.from), nodes, rule?.recipients ?? [])
  return tools.finish(await rebuildLab(tools, { ...options, archives }))
}

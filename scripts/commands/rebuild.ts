/** `quorate rebuild`: takes freshly installed nodes to the running lab, with the guests from their backups. */
import { resolve } from 'node:path'
import { sshConnectorAndClock, type HostConnectorAndClock } from '../cli/host-transport.ts'
import { loadRecoveryTools, type RecoveryCommandOptions } from '../cli/recovery-tools.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { refuseUncreatableGuests } from '../lib/bundle/select-hosts.ts'
import { rebuildLab } from '../lib/procedures/restore/rebuild.ts'
import type { ExitCode } from '../lib/failure.ts'
import { readNewestNodeBackups } from '../lib/inventory/node-backups/read-backups.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { findNodeBackupSopsRule } from '../lib/secrets/encrypt-backups.ts'

export interface RebuildCommandOptions extends RecoveryCommandOptions {
  readonly offForGood: boolean
  readonly createEmpty: readonly string[]
  /** The folder of `quorate keep`. */
  readonly from?: string
}

export async function runRebuildCommand(
  options: RebuildCommandOptions,
  terminal: TerminalOutput,
  transport: HostConnectorAndClock = sshConnectorAndClock,
): Promise<ExitCode> {
  const tools = await loadRecoveryTools('rebuild', options, terminal, transport)
  refuseUncreatableGuests(tools.target, options.createEmpty)
  const readArchives = async (folder: string) => {
    const lab = resolve(options.lab)
    const nodes = Object.values(tools.target.hosts).flatMap(({ host, kind }) => (kind === 'node' ? [host] : []))
    const rule = await findNodeBackupSopsRule(lab, findRepoRoot(lab))
    return await readNewestNodeBackups(resolve(folder), nodes, rule?.recipients ?? [])
  }
  const archives = options.from === undefined ? [] : await readArchives(options.from)
  return tools.finish(await rebuildLab(tools, { ...options, archives }))
}

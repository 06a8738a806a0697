/** `quorate keep`: saves encrypted node backups outside the lab, with everything needed to rebuild the nodes. */
import { join, resolve } from 'node:path'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { readNodeBackupSettings } from '../lib/definition/resolve/node-backup-settings.ts'
import { sanitizeForDisplay } from '../../renderers/shared/display-value.ts'
import { asFailure, failed, type FailureError, type ExitCode } from '../lib/failure.ts'
import {
  nodesDueForBackup,
  saveNodeBackup,
  listNodeBackups,
  downloadNodeBackup,
} from '../lib/inventory/node-backups/node-backups.ts'
import { findNodeBackupSopsRule, createAgeEncrypter } from '../lib/secrets/encrypt-backups.ts'
import { sshTransport, createLabConnector } from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import { printResult } from '../cli/print-result.ts'
import { unique } from '../../renderers/shared/collections.ts'
import { loadLab, withoutWarnings } from '../cli/load-lab.ts'

export interface KeepCommandOptions extends HostCommandOptions {
  /** Destination folder for the backups. */
  readonly to: string
  /** Also back up nodes whose latest backup is still recent enough. */
  readonly now: boolean
}

/**
 * Returns 0 if every node has a recent enough backup. Tries all nodes first, then throws a FailureError that names
 * those that failed.
 */
export async function runKeepCommand(
  options: KeepCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const { folder: lab, repoRoot, sources, rendering } = await loadLab(options.lab, withoutWarnings(terminal))
  const encrypt = await createAgeEncrypter(await findNodeBackupSopsRule(lab, repoRoot))
  const { hours, copies } = readNodeBackupSettings(sources)
  const folder = resolve(options.to)
  const existing = await listNodeBackups(folder)
  const nodes = Object.values(rendering.hosts).filter(({ kind }) => kind === 'node')
  const names = nodes.map(({ host }) => host)
  const due = options.now ? names : nodesDueForBackup(names, existing, transport.clock.now(), hours)
  const connect = due.length === 0 ? null : await createLabConnector(rendering, options, transport)
  const backups: NewestBackups = {}
  const failures: FailureError[] = []
  for (const { host, way } of nodes) {
    backups[host] = { newest: existing.find(({ node }) => node === host)?.name ?? null, isNew: false }
    if (connect === null || !due.includes(host)) continue
    try {
      const remote = await connect(host, way)
      const archive = await downloadNodeBackup(host, remote).finally(() => remote.close())
      const newest = await saveNodeBackup(folder, host, transport.clock.now(), await encrypt(archive), copies)
      backups[host] = { newest, isNew: true }
    } catch (error) {
      failures.push(asFailure(error))
    }
  }
  const document = { format: 1, lab: rendering.lab, folder, nodes: backups }
  printResult(terminal, options.json && sortKeysDeep(document), () => formatNodeBackups(folder, backups))
  if (failures.length > 0) throw combineFailures(failures)
  return 0
}

/** By node. `newest` is a file name, and `isNew` says whether this run has saved it. */
type NewestBackups = Record<string, { readonly newest: string | null; readonly isNew: boolean }>

function formatNodeBackups(folder: string, backups: NewestBackups): string {
  const lines = Object.entries(backups).map(([node, { newest, isNew }]) => {
    if (newest === null) return `${node}  has no backup`
    return `${node}  ${isNew ? 'backed up' : 'latest backup'}: ${join(folder, newest)}`
  })
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}

function combineFailures(failures: readonly FailureError[]): FailureError {
  const distinct = (key: 'what' | 'where' | 'next') => unique(failures.map(({ failure }) => failure[key]))
  return failed(failures[0]?.failure.code ?? 'node-backup-failed', distinct('where').join(', '), {
    what: distinct('what').join('; '),
    now: 'earlier backups of these nodes are unchanged',
    next: distinct('next').join('; '),
    cause: failures[0],
  })
}

/** `quorate keep`: saves encrypted node backups outside the lab, with everything needed to rebuild the nodes. */
import { join, resolve } from 'node:path'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import { renderLabOrThrow } from '../lib/bundle/load-lab.ts'
import { readNodeBackupSettings } from '../lib/definition/resolve/node-backup-settings.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { sanitizeForDisplay } from '../lib/definition/display-value.ts'
import { readLabSourceFiles } from '../lib/definition/read-sources.ts'
import { mergeOldAndNewSshRoutes } from '../lib/ssh/routes.ts'
import { asFailure, failed, type FailureError, type ExitCode } from '../lib/failure.ts'
import { nodesDueForBackup, saveNodeBackup, listNodeBackups } from '../lib/inventory/node-backups/backup-folder.ts'
import { downloadNodeBackup } from '../lib/inventory/node-backups/download-backup.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { findNodeBackupSopsRule, createAgeEncrypter } from '../lib/secrets/encrypt-backups.ts'
import { sshConnectorAndClock, type HostConnectorAndClock } from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import { printResult } from '../cli/print-result.ts'
import { unique } from '../../renderers/shared/collections.ts'

export interface NodeBackupCommandOptions extends HostCommandOptions {
  /** Destination folder for the backups. */
  readonly to: string
  /** Also back up nodes whose latest backup is still recent enough. */
  readonly now: boolean
}

/**
 * Returns 0 if every node has a recent enough backup. Tries all nodes first, then throws a FailureError that names
 * those that failed.
 */
export async function runNodeBackupCommand(
  options: NodeBackupCommandOptions,
  terminal: TerminalOutput,
  transport: HostConnectorAndClock = sshConnectorAndClock,
): Promise<ExitCode> {
  const lab = resolve(options.lab)
  const repoRoot = findRepoRoot(lab)
  const report = {
    note: (text: string) => terminal.note(text),
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    warnings: false,
  }
  const rendering = await renderLabOrThrow(lab, repoRoot, await loadServiceRenderers(repoRoot), report)
  const encrypt = await createAgeEncrypter(await findNodeBackupSopsRule(lab, repoRoot))
  const { hours, copies } = readNodeBackupSettings(readLabSourceFiles(lab))
  const folder = resolve(options.to)
  const existing = await listNodeBackups(folder)
  const nodes = Object.values(rendering.hosts).filter(({ kind }) => kind === 'node')
  const names = nodes.map(({ host }) => host)
  const due = options.now ? names : nodesDueForBackup(names, existing, transport.clock.now(), hours)
  const connect =
    due.length === 0 ? null : await transport.connect(mergeOldAndNewSshRoutes(rendering, {}), { ...options, lab })
  const saved: Record<string, string> = {}
  const failures: FailureError[] = []
  for (const { host, way } of nodes) {
    if (connect === null || !due.includes(host)) continue
    try {
      const remote = await connect(host, way)
      const archive = await downloadNodeBackup(host, remote).finally(() => remote.close())
      saved[host] = await saveNodeBackup(folder, host, transport.clock.now(), await encrypt(archive), copies)
    } catch (error) {
      failures.push(asFailure(error))
    }
  }
  const document = buildNodeBackupJsonOutput(
    rendering.lab,
    folder,
    names,
    { ...newestBackupPerNode(existing), ...saved },
    Object.keys(saved),
  )
  printResult(terminal, options.json && sortKeysDeep(document), () => formatNodeBackups(document))
  if (failures.length > 0) throw combineFailures(failures)
  return 0
}

function combineFailures(failures: readonly FailureError[]): FailureError {
  const distinct = (key: 'what' | 'where' | 'next') => unique(failures.map(({ failure }) => failure[key]))
  const [what, where, next] = [distinct('what').join('; '), distinct('where').join(', '), distinct('next').join('; ')]
  return failed(failures[0]?.failure.code ?? 'node-backup-failed', where, {
    what,
    now: 'earlier backups of these nodes are unchanged',
    next,
    cause: failures[0],
  })
}

/** Builds the --json output of `quorate keep`. */
export function buildNodeBackupJsonOutput(
  lab: string,
  folder: string,
  nodes: readonly string[],
  newest: Readonly<Record<string, string>>,
  savedNow: readonly string[],
) {
  const entries = nodes.map((node) => [node, { newest: newest[node] ?? null, isNew: savedNow.includes(node) }] as const)
  return { format: 1, lab, folder, nodes: Object.fromEntries(entries) }
}

function formatNodeBackups({ folder, nodes }: ReturnType<typeof buildNodeBackupJsonOutput>): string {
  const lines = Object.entries(nodes).map(([node, { newest, isNew }]) => {
    if (newest === null) return `${node}  has no backup`
    return `${node}  ${isNew ? 'backed up' : 'latest backup'}: ${join(folder, newest)}`
  })
  return `${lines.map(sanitizeForDisplay).join('\n')}\n`
}

function newestBackupPerNode(files: Awaited<ReturnType<typeof listNodeBackups>>): Readonly<Record<string, string>> {
  return Object.fromEntries(files.toReversed().map(({ node, name }) => [node, name]))
}

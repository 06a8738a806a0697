/**
 * `quorate import`: reads running hosts and writes a lab that renders to their current configuration. Changes nothing
 * on the hosts.
 */
import { readFile } from 'node:fs/promises'
import { join, relative, resolve } from 'node:path'
import { createRedactingTerminal } from '../cli/redacting-terminal.ts'
import { createConnectorFromOptions } from '../lib/ssh/trust/access.ts'
import { filterKnownHostsByEndpoints } from '../lib/ssh/known-hosts.ts'
import type { ExitCode } from '../lib/failure.ts'
import { parseImportHostArguments } from '../lib/inventory/host-arguments.ts'
import { importHosts, writeImportedLab } from '../lib/inventory/import-hosts.ts'
import { resolveLabFolderPaths, requireEmptyLabFolder, readEarlierSettings } from '../lib/inventory/lab-folder.ts'
import {
  buildImportJsonOutput,
  isImportedLabDeployable,
  formatLabImportReport,
} from '../lib/review/text/import-text.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { locateLab } from '../cli/lab-folder.ts'

export interface ImportCommandOptions {
  /** Positional arguments: the hosts, as NAME=ADDRESS. */
  readonly positionals: readonly string[]
  /** Folder for the new lab. */
  readonly out: string
  readonly user: string
  readonly port: string
  readonly identity?: string
  readonly knownHosts?: string
  readonly json: boolean
}

/** Returns 0 if the lab can be deployed without changing any host, and 1 if it needs manual work first. */
export async function runImportCommand(options: ImportCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const lab = resolve(options.out)
  const routes = parseImportHostArguments(options.positionals, options.user, Number(options.port))
  await requireEmptyLabFolder(lab)
  const connect = await createConnectorFromOptions(routes, { ...options, lab }, process.env['SSH_AUTH_SOCK'])
  const { repoRoot, renderers } = await locateLab(lab)
  const earlierSettings = readEarlierSettings(resolve('lab'), routes)
  const target = { ...resolveLabFolderPaths(lab, repoRoot), earlierSettings }
  const { inventory } = await importHosts(routes, connect, renderers, target)
  const redacted = createRedactingTerminal(terminal)
  redacted.maskSecrets(inventory.seenSecrets)
  const endpoints = Object.values(routes).map(({ addresses: [address = ''], port }) => ({ address, port }))
  const knownHosts = await readFile(options.knownHosts ?? join(lab, 'known_hosts'), 'utf8')
  const pins = filterKnownHostsByEndpoints(knownHosts, endpoints)
  const written = await writeImportedLab(lab, inventory, pins)
  const document = buildImportJsonOutput(relative('', lab), written.inventory, written.secrets)
  const exit = isImportedLabDeployable(document) ? 0 : 1
  return printResult(redacted, options.json && document, () => formatLabImportReport(document, terminal.colour), exit)
}

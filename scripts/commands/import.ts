/**
 * `quorate import`: reads running hosts and writes a lab that renders to their current configuration. Changes nothing
 * on the hosts.
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'
import { createRedactingTerminal } from '../cli/redacting-terminal.ts'
import { createConnectorFromOptions } from '../lib/ssh/trust/access.ts'
import { filterKnownHostsByEndpoints } from '../lib/ssh/known-hosts.ts'
import type { ExitCode } from '../lib/failure.ts'
import { parseImportHostArguments } from '../lib/inventory/host-arguments.ts'
import { readCephForImport } from '../lib/inventory/import-ceph.ts'
import { scanHostsForImport, loadImportReaders } from '../lib/inventory/scan-hosts.ts'
import { buildLabFromScannedHosts } from '../lib/inventory/inventory.ts'
import { encryptImportedSecrets, excludeFilesWithUnencryptedSecrets } from '../lib/inventory/encrypt-secrets.ts'
import {
  resolveLabFolderPaths,
  requireEmptyLabFolder,
  writeNewLabFolder,
  readEarlierSettings,
} from '../lib/inventory/lab-folder.ts'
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
  const readers = await loadImportReaders(renderers)
  const hosts = await scanHostsForImport(routes, connect, readers)
  const paths = resolveLabFolderPaths(lab, repoRoot)
  const earlierSettings = readEarlierSettings(resolve('lab'), routes)
  const ceph = await readCephForImport(hosts, routes, connect)
  const inventory = buildLabFromScannedHosts(hosts, renderers, readers, routes, { ...paths, earlierSettings }, ceph)
  const redacted = createRedactingTerminal(terminal)
  redacted.maskSecrets(inventory.seenSecrets)
  const endpoints = Object.values(routes).map(({ addresses: [address = ''], port }) => ({ address, port }))
  const knownHosts = await readFile(options.knownHosts ?? join(lab, 'known_hosts'), 'utf8')
  const pins = filterKnownHostsByEndpoints(knownHosts, endpoints)
  await writeNewLabFolder(lab, [...inventory.sources, { path: 'known_hosts', text: pins }])
  const secrets = await encryptImportedSecrets(lab, inventory.secrets)
  const unset = secrets.unset.map(({ secret }) => secret.id)
  const stripped = excludeFilesWithUnencryptedSecrets(inventory, unset)
  for (const { path, text } of stripped.emptied) {
    await mkdir(dirname(join(lab, path)), { recursive: true })
    await writeFile(join(lab, path), text)
  }
  const document = buildImportJsonOutput(relative('', lab), stripped.inventory, secrets)
  const exit = isImportedLabDeployable(document) ? 0 : 1
  return printResult(redacted, options.json && document, () => formatLabImportReport(document, terminal.colour), exit)
}

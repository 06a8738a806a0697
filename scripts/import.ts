/** `quorate import`: running hosts → a lab that renders to what they have. It changes nothing on them. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'
import { redacting } from './cli/redacting-terminal.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { access } from './lib/deployment/trust/access.ts'
import { linesFor } from './lib/deployment/ssh/known-hosts.ts'
import type { Exit } from './lib/failure.ts'
import { askedHosts } from './lib/inventory/asked-hosts.ts'
import { foundHosts } from './lib/inventory/found-hosts.ts'
import { inventoryOf } from './lib/inventory/inventory.ts'
import { keptSecrets } from './lib/inventory/secrets/kept-secrets.ts'
import { labPlace } from './lib/inventory/lab-place.ts'
import { requireNew, writeNew } from './lib/inventory/new-folder.ts'
import { readersOf } from './lib/inventory/readers.ts'
import { withoutSecrets } from './lib/inventory/secrets/without-secrets.ts'
import { inventoryDocument, needsNothing } from './lib/review/inventory-document.ts'
import { inventoryText } from './lib/review/text/inventory-text.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'

export interface ImportOptions {
  /** The hosts, as NAME=ADDRESS. */
  readonly words: readonly string[]
  /** The folder of the new lab. */
  readonly out: string
  readonly user: string
  readonly port: string
  readonly identity?: string
  readonly knownHosts?: string
  readonly json: boolean
}

/** 0: the lab can be deployed, and nothing changes on any host; 1: something has to be done first. */
export async function importHosts(options: ImportOptions, terminal: Terminal): Promise<Exit> {
  const lab = resolve(options.out)
  const ways = askedHosts(options.words, options.user, Number(options.port))
  await requireNew(lab)
  const connect = await access(ways, { ...options, lab }, process.env['SSH_AUTH_SOCK'])
  const repoRoot = repoRootOf(lab)
  const renderers = await loadRenderers(repoRoot)
  const readers = await readersOf(renderers)
  const hosts = await foundHosts(ways, connect, readers)
  const inventory = inventoryOf(hosts, renderers, readers, ways, labPlace(lab, repoRoot))
  const quiet = redacting(terminal)
  quiet.hide(inventory.hidden)
  const places = Object.values(ways).map(({ addresses: [address = ''], port }) => ({ address, port }))
  const pins = linesFor(await readFile(options.knownHosts ?? join(lab, 'known_hosts'), 'utf8'), places)
  await writeNew(lab, [...inventory.sources, { path: 'known_hosts', text: pins }])
  const secrets = await keptSecrets(lab, inventory.secrets)
  const without = withoutSecrets(
    inventory,
    secrets.unset.map(({ secret }) => secret.id),
  )
  for (const { path, text } of without.emptied) {
    await mkdir(dirname(join(lab, path)), { recursive: true })
    await writeFile(join(lab, path), text)
  }
  const document = inventoryDocument(relative('', lab), without.inventory, secrets)
  quiet.out(options.json ? `${JSON.stringify(document, null, 2)}\n` : inventoryText(document, terminal.colour))
  return needsNothing(document) ? 0 : 1
}

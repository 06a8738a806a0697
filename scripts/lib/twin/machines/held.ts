/** What a machine holds when it is over: the files of before, or those of after. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { compare } from '../../bundle/compare.ts'
import { fill, type Secrets } from '../../bundle/fill.ts'
import { sameMeaning } from '../../bundle/meaning/same-meaning.ts'
import type { FileManifest, Rendering } from '../../bundle/rendering.ts'
import type { Twin } from '../twin.ts'

export interface Sided {
  readonly rendering: Rendering
  readonly secrets: Secrets
}

/**
 * "new" or "old" where every file that the two sides hold differently is one side's, "unchanged" where there is none; else the paths.
 * `nobodys`: files that stay there although the second side has them no more.
 */
async function heldBy(
  host: string,
  root: string,
  before: Sided,
  after: Sided,
  nobodys: ReadonlySet<string>,
): Promise<string> {
  const both = new Set([...files(before, host).keys(), ...files(after, host).keys()])
  const paths = [...both].filter((path) => !nobodys.has(path)).toSorted()
  const held: { readonly path: string; readonly is: 'old' | 'new' | 'neither' }[] = []
  for (const path of paths) {
    const [old, now] = [expected(before, host, path), expected(after, host, path)]
    if (old?.source === now?.source) continue
    const content = await readFile(join(root, path), 'utf8').catch(() => null)
    const isNew = matches(now, content) && !(matches(old, content) && now?.source.includes(anyKey) === true)
    // A file that says the same already is not written, so a machine may have it as it was made.
    const said = () =>
      means(after, host, path, content) ? 'new' : means(before, host, path, content) ? 'old' : 'neither'
    held.push({ path, is: isNew ? 'new' : matches(old, content) ? 'old' : said() })
  }
  const kinds = new Set(held.map(({ is }) => is))
  if (kinds.size === 0) return 'unchanged'
  if (kinds.size === 1 && !kinds.has('neither')) return held[0]?.is ?? 'unchanged'
  return `mixed: ${held.map(({ path, is }) => `${path} ${is}`).join(', ')}`
}

function files({ rendering }: Sided, host: string): ReadonlyMap<string, FileManifest> {
  const parts = rendering.hosts[host]?.parts ?? []
  // What a twin's nodes share is not on a node's own disk.
  const own = parts.flatMap((part) => part.files).filter(({ store }) => store === 'disk')
  return new Map(own.map((file) => [file.path, file]))
}

/** Of a pair that the machine made by itself. */
const anyKey = String.raw`-----BEGIN RSA \w+ KEY-----[^-]+-----END RSA \w+ KEY-----\n?`

/** The text as it must be, whatever number the cluster has come to; null: no such file. */
function expected(side: Sided, host: string, path: string): RegExp | null {
  const file = files(side, host).get(path)
  const text = file === undefined ? undefined : side.rendering.contents[file.content]
  if (text === undefined) return null
  const pieces = text.map((piece, index) => {
    if (typeof piece !== 'string' && 'serial' in piece) return String.raw`\d+`
    if (typeof piece !== 'string' && piece.madeOn !== undefined)
      return piece.kind === 'x25519-key-pair' ? '[A-Za-z0-9+/]{43}=' : anyKey
    const next = text[index + 1]
    const filled = fill(typeof next === 'string' ? [piece, next] : [piece], side.secrets, {})
    const own = typeof piece === 'string' ? piece : filled.slice(0, typeof next === 'string' ? -next.length : undefined)
    return own.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)
  })
  return new RegExp(`^${pieces.join('')}$`)
}

/** Whether the file says the same as that side's, in other words. */
function means(side: Sided, host: string, path: string, content: string | null): boolean {
  const file = files(side, host).get(path)
  const text = file === undefined ? undefined : side.rendering.contents[file.content]
  if (file?.syntax === undefined || text === undefined || content === null) return false
  const isPlain = text.every(
    (piece) => typeof piece === 'string' || (!('serial' in piece) && piece.madeOn === undefined),
  )
  return isPlain && sameMeaning(file.syntax, fill(text, side.secrets, {}), content)
}

function matches(expectation: RegExp | null, content: string | null): boolean {
  if (expectation === null || content === null) return expectation === null && content === null
  return expectation.test(content)
}

/** What each machine of either side holds, by host. */
export async function heldByAll(
  { machine }: Pick<Twin, 'machine'>,
  { before, after }: { readonly before: Sided; readonly after: Sided },
): Promise<Readonly<Record<string, string>>> {
  const hosts = Object.keys({ ...before.rendering.hosts, ...after.rendering.hosts })
  const staying = compare(before.rendering, after.rendering).filter(({ stays }) => stays === true)
  const held = hosts.map(async (host) => {
    const nobodys = new Set(staying.filter((change) => change.host === host).map(({ path }) => path))
    return [host, await heldBy(host, machine(host).root, before, after, nobodys)] as const
  })
  return Object.fromEntries(await Promise.all(held))
}

/** Determines whether each machine ends up with the files of the old or the new revision. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { listRenderedFileChanges } from '../../bundle/compare.ts'
import { fillSecretAndSerialPlaceholders, type SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import { isEquivalentConfig } from '../../bundle/equivalent-config.ts'
import type { ManagedFileMetadata, LabRendering } from '../../bundle/rendering.ts'
import type { RehearsalEnvironment } from '../twin.ts'

export interface RenderedLabWithSecrets {
  readonly rendering: LabRendering
  readonly secrets: SecretValueProvider
}

/**
 * Looks at the files that differ between the revisions. Returns "new" or "old" if all match one revision, "unchanged"
 * if there are none, and otherwise lists the paths. `unmanaged` are files that stay on the host although the new
 * revision no longer has them.
 */
async function classifyFiles(
  host: string,
  root: string,
  before: RenderedLabWithSecrets,
  after: RenderedLabWithSecrets,
  unmanaged: ReadonlySet<string>,
): Promise<string> {
  const allPaths = new Set([...diskFiles(before, host).keys(), ...diskFiles(after, host).keys()])
  const paths = [...allPaths].filter((path) => !unmanaged.has(path)).toSorted()
  const states: { readonly path: string; readonly state: 'old' | 'new' | 'neither' }[] = []
  for (const path of paths) {
    const [old, next] = [expectedPattern(before, host, path), expectedPattern(after, host, path)]
    if (old?.source === next?.source) continue
    const content = await readFile(join(root, path), 'utf8').catch(() => null)
    const isNew = matches(next, content) && !(matches(old, content) && next?.source.includes(anyRsaKeyPattern) === true)
    // A file with equivalent content is not rewritten, so the machine may still have its original version.
    const classifyByMeaning = () =>
      isEquivalent(after, host, path, content) ? 'new' : isEquivalent(before, host, path, content) ? 'old' : 'neither'
    states.push({ path, state: isNew ? 'new' : matches(old, content) ? 'old' : classifyByMeaning() })
  }
  const kinds = new Set(states.map(({ state }) => state))
  if (kinds.size === 0) return 'unchanged'
  if (kinds.size === 1 && !kinds.has('neither')) return states[0]?.state ?? 'unchanged'
  return `mixed: ${states.map(({ path, state }) => `${path} ${state}`).join(', ')}`
}

function diskFiles({ rendering }: RenderedLabWithSecrets, host: string): ReadonlyMap<string, ManagedFileMetadata> {
  const parts = rendering.hosts[host]?.parts ?? []
  // Skip files that the nodes share, because they are not on a node's own disk.
  const onDisk = parts.flatMap((part) => part.files).filter(({ store }) => store === 'disk')
  return new Map(onDisk.map((file) => [file.path, file]))
}

/** Matches a key that the machine generated itself. */
const anyRsaKeyPattern = String.raw`-----BEGIN RSA \w+ KEY-----[^-]+-----END RSA \w+ KEY-----\n?`

/**
 * Returns a pattern for the file's content that accepts any serial number, or null if the revision has no such file.
 */
function expectedPattern(revision: RenderedLabWithSecrets, host: string, path: string): RegExp | null {
  const file = diskFiles(revision, host).get(path)
  const text = file === undefined ? undefined : revision.rendering.contents[file.content]
  if (text === undefined) return null
  const pieces = text.map((piece, index) => {
    if (typeof piece !== 'string' && 'serial' in piece) return String.raw`\d+`
    if (typeof piece !== 'string' && piece.madeOn !== undefined)
      return piece.kind === 'x25519-key-pair' ? '[A-Za-z0-9+/]{43}=' : anyRsaKeyPattern
    const next = text[index + 1]
    const filled = fillSecretAndSerialPlaceholders(
      typeof next === 'string' ? [piece, next] : [piece],
      revision.secrets,
      {},
    )
    const literal =
      typeof piece === 'string' ? piece : filled.slice(0, typeof next === 'string' ? -next.length : undefined)
    return literal.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)
  })
  return new RegExp(`^${pieces.join('')}$`)
}

/** Whether the content has the same meaning as the revision's file, even if the text differs. */
function isEquivalent(revision: RenderedLabWithSecrets, host: string, path: string, content: string | null): boolean {
  const file = diskFiles(revision, host).get(path)
  const text = file === undefined ? undefined : revision.rendering.contents[file.content]
  if (file?.syntax === undefined || text === undefined || content === null) return false
  const isPlain = text.every(
    (piece) => typeof piece === 'string' || (!('serial' in piece) && piece.madeOn === undefined),
  )
  return (
    isPlain && isEquivalentConfig(file.syntax, fillSecretAndSerialPlaceholders(text, revision.secrets, {}), content)
  )
}

function matches(expectation: RegExp | null, content: string | null): boolean {
  if (expectation === null || content === null) return expectation === null && content === null
  return expectation.test(content)
}

/** Returns the file state of every host in either revision, keyed by host. */
export async function classifyHostFilesAsOldOrNew(
  { machine }: Pick<RehearsalEnvironment, 'machine'>,
  { before, after }: { readonly before: RenderedLabWithSecrets; readonly after: RenderedLabWithSecrets },
): Promise<Readonly<Record<string, string>>> {
  const hosts = Object.keys({ ...before.rendering.hosts, ...after.rendering.hosts })
  const leftInPlace = listRenderedFileChanges(before.rendering, after.rendering).filter(({ stays }) => stays === true)
  const states = hosts.map(async (host) => {
    const unmanaged = new Set(leftInPlace.filter((change) => change.host === host).map(({ path }) => path))
    return [host, await classifyFiles(host, machine(host).root, before, after, unmanaged)] as const
  })
  return Object.fromEntries(await Promise.all(states))
}

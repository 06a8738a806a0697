/** Determines whether each machine ends up with the files of the old or the new revision. */
import { readFile, readlink } from 'node:fs/promises'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { listRenderedFileChanges } from '../../bundle/compare.ts'
import { buildFileBytes, fillPlaceholders, type SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import { isEquivalentConfig } from '../../bundle/equivalent-config.ts'
import type { FileManifest, LabRendering } from '../../bundle/rendering.ts'
import { filesOfBundle } from '../../hosts/state/bundle-lookup.ts'
import type { RehearsalEnvironment } from '../twin.ts'
import type { FileContent } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export interface RenderedLabWithSecrets {
  readonly rendering: LabRendering
  readonly secrets: SecretValueProvider
}

type Revisions = Readonly<Record<'before' | 'after', RenderedLabWithSecrets>>

/** A file as one revision has it. */
interface ExpectedFile {
  readonly text: FileContent
  readonly syntax: FileManifest['syntax']
  readonly acceptedLinks: FileManifest['acceptedLinks']
  readonly secrets: SecretValueProvider
}

type FileState = 'old' | 'new' | 'neither'

/**
 * Looks at the files that differ between the revisions. For every host in either revision, returns "new" or "old" if all
 * match one revision, "unchanged" if there are none, and otherwise lists the paths.
 */
export async function classifyHostFilesAsOldOrNew(
  { machine }: Pick<RehearsalEnvironment, 'machine'>,
  { before, after }: Revisions,
): Promise<Readonly<Record<string, string>>> {
  // These files stay on the host although the new revision no longer has them.
  const unmanaged = listRenderedFileChanges(before.rendering, after.rendering).filter(({ stays }) => stays === true)
  const results = Object.keys({ ...before.rendering.hosts, ...after.rendering.hosts }).map(async (host) => {
    const { root } = machine(host)
    const old = diskFiles(before, host)
    const next = diskFiles(after, host)
    const states = new Map<string, FileState>()
    for (const path of unique([...old.keys(), ...next.keys()]).toSorted()) {
      if (unmanaged.some((change) => change.host === host && change.path === path)) continue
      const state = await classifyFile(join(root, path), old.get(path), next.get(path))
      if (state !== null) states.set(path, state)
    }
    return [host, summarizeStates(states)] as const
  })
  return Object.fromEntries(await Promise.all(results))
}

function diskFiles({ rendering, secrets }: RenderedLabWithSecrets, host: string): ReadonlyMap<string, ExpectedFile> {
  const files = new Map<string, ExpectedFile>()
  for (const { path, store, content, syntax, acceptedLinks } of filesOfBundle(rendering.hosts[host])) {
    const text = rendering.contents[content]
    // Skip files that the nodes share, because they are not on a node's own disk.
    if (store === 'disk' && text !== undefined) files.set(path, { text, syntax, acceptedLinks, secrets })
  }
  return files
}

/** Returns null if the file is the same in both revisions, or is a link that is left alone. */
async function classifyFile(path: string, before?: ExpectedFile, after?: ExpectedFile): Promise<FileState | null> {
  const old = before && describeExpectedContent(before)
  const next = after && describeExpectedContent(after)
  if (isDeepStrictEqual(old, next)) return null
  if ((after ?? before)?.acceptedLinks?.includes(await readlink(path).catch(() => ''))) return null

  const bytes = await readFile(path).catch(() => null)
  const content = bytes?.toString() ?? null
  const matches = (expected?: Buffer | RegExp) => {
    if (bytes === null || expected === undefined) return bytes === null && expected === undefined
    return expected instanceof RegExp ? expected.test(bytes.toString()) : expected.equals(bytes)
  }
  const hasAnyKey = next instanceof RegExp && next.source.includes(anyRsaKeyPattern)
  if (matches(next) && !(matches(old) && hasAnyKey)) return 'new'
  if (matches(old)) return 'old'
  // A file with equivalent content is not rewritten, so the machine may still have its original version.
  if (isEquivalent(after, content)) return 'new'
  return isEquivalent(before, content) ? 'old' : 'neither'
}

function summarizeStates(states: ReadonlyMap<string, FileState>): string {
  const [first = 'unchanged', ...others] = unique(states.values())
  if (others.length === 0 && first !== 'neither') return first
  return `mixed: ${[...states].map(([path, state]) => `${path} ${state}`).join(', ')}`
}

/** Matches a key that the machine generated itself. */
const anyRsaKeyPattern = String.raw`-----BEGIN RSA \w+ KEY-----[^-]+-----END RSA \w+ KEY-----\n?`

/** A pattern if only the machine knows a serial number or a key. A large file would exceed the size limit of patterns. */
function describeExpectedContent({ text, secrets }: ExpectedFile): Buffer | RegExp {
  if (!text.some(isKnownOnlyOnHost)) return buildFileBytes(text, secrets, {})

  const quote = (literal: string) => literal.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)
  const pieces = text.map((piece, index) => {
    if (typeof piece === 'string') return quote(piece)
    if ('serial' in piece) return String.raw`\d+`
    if ('madeOn' in piece) return piece.kind === 'x25519-key-pair' ? '[A-Za-z0-9+/]{43}=' : anyRsaKeyPattern
    const next = text[index + 1]
    if (typeof next !== 'string') return quote(fillPlaceholders([piece], secrets, {}))
    return quote(fillPlaceholders([piece, next], secrets, {}).slice(0, -next.length))
  })
  return new RegExp(`^${pieces.join('')}$`)
}

function isKnownOnlyOnHost(piece: FileContent[number]): boolean {
  return typeof piece !== 'string' && ('serial' in piece || 'madeOn' in piece)
}

/** Whether the content has the same meaning as the revision's file, even if the text differs. */
function isEquivalent(file: ExpectedFile | undefined, content: string | null): boolean {
  if (file?.syntax === undefined || content === null) return false
  const { text, syntax, secrets } = file
  if (text.some(isKnownOnlyOnHost)) return false
  return isEquivalentConfig(syntax, fillPlaceholders(text, secrets, {}), content)
}

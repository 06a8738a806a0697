/** Turns file changes into line diffs for review. Secrets appear as placeholders, so a diff never contains a value. */
import { createRequire } from 'node:module'
import type { Id } from '../../../renderers/renderer.ts'
import { compareStringsByCodeUnit, unique } from '../../../renderers/shared/collections.ts'
import type { FileChange } from './file-change.ts'
import { findFileInHostBundle, type HostBundleFileEntry } from './file-index.ts'
import type { LabRendering } from './rendering.ts'
import { listSecretPlaceholders, formatTextWithPlaceholderNames } from './text.ts'

/** The diff of one path, shared by one or more hosts. */
export interface FileDiff {
  /** Sorted by name. */
  readonly hosts: readonly string[]
  readonly path: string
  readonly service: string
  readonly part: string
  readonly kind: FileChange['kind']
  /** Line counts. If the texts are too different to diff, every line counts as added or removed. */
  readonly added: number
  readonly removed: number
  /**
   * Unified diff hunks with 3 lines of context, or with no context if it differs between the hosts. Null if the texts
   * are too different or one is unknown.
   */
  readonly hunks: string | null
  /** Differences other than the text: mode, owner, part and secrets. */
  readonly notes: readonly string[]
  /** Set if the new text comes from as-found/ instead of the service. */
  readonly asFound?: true
}

/**
 * Texts that need more edits than this are too different to diff. The limit is a count instead of a timeout, so that
 * the result is the same on every machine.
 */
const maxEdits = 2000

/** Returns the diffs sorted by first host and path. Identical diffs on several hosts are merged. */
export function buildLineDiffsForFileChanges(
  before: LabRendering,
  after: LabRendering,
  changes: readonly FileChange[],
): readonly FileDiff[] {
  const merged = new Map<string, FileDiff & { readonly hosts: string[] }>()
  const lines = createCachedLineDiffer(before, after)
  for (const change of changes) {
    const { host, path, service, part, kind } = change
    const { hunksWithoutContext, ...wide } = lines(change)
    const origin = findChangedFile(after, change)?.file.asFound === true ? ({ asFound: true } as const) : {}
    const diff = { path, service, part, kind, ...wide, notes: changeNotes(before, after, change), ...origin }
    const key = JSON.stringify([
      path,
      service,
      part,
      kind,
      hunksWithoutContext,
      diff.added,
      diff.removed,
      diff.notes,
      origin,
    ])
    const existing = merged.get(key)
    const hosts = existing?.hosts ?? []
    hosts.push(host)
    // If the context differs between hosts, they share a diff without context.
    const hunks = existing === undefined || existing.hunks === diff.hunks ? diff.hunks : hunksWithoutContext
    merged.set(key, { hosts, ...diff, hunks })
  }
  const all = [...merged.values()].map((diff) => ({ ...diff, hosts: diff.hosts.toSorted(compareStringsByCodeUnit) }))
  return all.toSorted(
    (a, b) => compareStringsByCodeUnit(a.hosts[0] ?? '', b.hosts[0] ?? '') || compareStringsByCodeUnit(a.path, b.path),
  )
}

/**
 * Returns a function that counts the lines that a change adds or removes, whichever is more. The diffs are not kept,
 * because in a large lab they need more memory than the plan.
 */
export function createChangedLineCounter(before: LabRendering, after: LabRendering): (change: FileChange) => number {
  const cache = new Map<string, number>()
  const countChange = ({ contentBefore, contentAfter }: FileChange) => {
    const [old, next] = [contentText(before, contentBefore), contentText(after, contentAfter)]
    const { added, removed } = countChangedLines(old, next, unifiedDiff(old, next, 0))
    return Math.max(added, removed)
  }
  return (change) => {
    const key = `${change.contentBefore} ${change.contentAfter}`
    const lines = cache.get(key) ?? countChange(change)
    cache.set(key, lines)
    return lines
  }
}

type LineDiff = Pick<FileDiff, 'added' | 'removed' | 'hunks'> & { readonly hunksWithoutContext: string | null }

/** Diffs each pair of contents only once, however many hosts have it. */
function createCachedLineDiffer(before: LabRendering, after: LabRendering): (change: FileChange) => LineDiff {
  const [cache, byHunks] = [new Map<string, LineDiff>(), new Map<string, LineDiff>()]
  return ({ contentBefore, contentAfter }) => {
    const key = `${contentBefore} ${contentAfter}`
    const lines =
      cache.get(key) ?? diffLines(contentText(before, contentBefore), contentText(after, contentAfter), byHunks)
    cache.set(key, lines)
    return lines
  }
}

/** Returns an empty string if there is no file, and null if the content is unknown. */
function contentText(rendering: LabRendering, content: string | null): string | null {
  if (content === null) return ''
  const text = Object.hasOwn(rendering.contents, content) ? rendering.contents[content] : undefined
  return text === undefined ? null : formatTextWithPlaceholderNames(text)
}

/** `byHunks` caches earlier results, because host-specific files usually change in the same way. */
function diffLines(before: string | null, after: string | null, byHunks: Map<string, LineDiff>): LineDiff {
  const hunks = unifiedDiff(before, after, 3)
  if (hunks === null) return { ...countChangedLines(before, after, hunks), hunks, hunksWithoutContext: null }
  const found = byHunks.get(hunks) ?? {
    ...countChangedLines(before, after, hunks),
    hunks,
    hunksWithoutContext: unifiedDiff(before, after, 0),
  }
  byHunks.set(hunks, found)
  return found
}

function countChangedLines(
  before: string | null,
  after: string | null,
  hunks: string | null,
): Pick<LineDiff, 'added' | 'removed'> {
  if (hunks === null) return { added: countLines(after ?? ''), removed: countLines(before ?? '') }
  const lines = hunks.split('\n')
  return { added: countWithPrefix(lines, '+'), removed: countWithPrefix(lines, '-') }
}

/**
 * Returns unified diff hunks with `context` lines of context. Null if a text is unknown or the texts are too different.
 */
export function unifiedDiff(before: string | null, after: string | null, context: number): string | null {
  if (before === null || after === null) return null
  // A created or deleted file needs one edit per line and no search, so the limit does not apply.
  const maxEditLength = before === '' || after === '' ? Infinity : maxEdits
  const patch = loadDiffLibrary().structuredPatch('', '', before, after, '', '', { context, maxEditLength })
  const hunks = patch?.hunks.map(
    ({ oldStart, oldLines, newStart, newLines, lines }) =>
      `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@\n${lines.join('\n')}\n`,
  )
  return hunks?.join('') ?? null
}

/** Loads only the module that creates patches, and only when a file has changed. The whole library has 22 files. */
function loadDiffLibrary(): DiffLibrary {
  return (diffLibrary ??= createRequire(import.meta.url)('diff/lib/patch/create.js') as DiffLibrary)
}

type DiffLibrary = Pick<typeof import('diff'), 'structuredPatch'>

let diffLibrary: DiffLibrary | undefined

function countWithPrefix(lines: readonly string[], sign: string): number {
  return lines.filter((line) => line.startsWith(sign)).length
}

function countLines(text: string): number {
  return text === '' ? 0 : text.replace(/\n$/, '').split('\n').length
}

function changeNotes(before: LabRendering, after: LabRendering, change: FileChange): readonly string[] {
  const old = findChangedFile(before, change)
  const next = findChangedFile(after, change)
  const isSharedFile = (next ?? old)?.file.own !== undefined
  const sharedNotes = isSharedFile ? ['shared file: quorate manages only these entries'] : []
  if (change.stays === true) return [staysNote]
  if (old === null || next === null) return sharedNotes
  const notes: string[] = [...sharedNotes]
  if (old.part !== next.part) notes.push(`now written by ${next.part} instead of ${old.part}`)
  const onDisk = old.file.store === 'disk' && next.file.store === 'disk'
  if (onDisk && old.file.mode !== next.file.mode) notes.push(`mode ${old.file.mode} → ${next.file.mode}`)
  if (onDisk && old.file.owner !== next.file.owner) notes.push(`owner ${old.file.owner} → ${next.file.owner}`)
  if (Object.keys(next.file.secrets).length === 0) return notes
  return [...notes, ...secretNotes(before, after, change)]
}

/**
 * Covers only secrets that the file uses both before and after the change. An added or removed secret is visible in the
 * diff itself.
 */
function secretNotes(before: LabRendering, after: LabRendering, change: FileChange): readonly string[] {
  const old = new Set(secretIds(before, change.contentBefore))
  return secretIds(after, change.contentAfter)
    .filter((id) => old.has(id))
    .flatMap((id) => {
      const [from, to] = [before.secrets[id]?.madeOn, after.secrets[id]?.madeOn]
      if (from !== to)
        return [
          `${secretPrefix}${id} is a different key, now ${to === undefined ? 'stored in the lab' : `generated on ${to}`}`,
        ]
      const oldFingerprint = before.secrets[id]?.fingerprint ?? 'unset'
      const newFingerprint = after.secrets[id]?.fingerprint ?? 'unset'
      if (oldFingerprint === newFingerprint) return []
      if (oldFingerprint === 'unset') return [`${secretPrefix}${id} is now set (value not shown)`]
      return [
        newFingerprint === 'unset'
          ? `${secretPrefix}${id} is no longer set`
          : `${secretPrefix}${id} changed or was re-encrypted (value not shown)`,
      ]
    })
}

const staysNote = 'the file stays on the host, which may still need it'

export function isRemovedFileLeftOnHost({ notes }: FileDiff): boolean {
  return notes.includes(staysNote)
}

/** Every note about a secret begins with this, and no other note does. */
const secretPrefix = 'secret '

/** Whether the note reports a changed secret. */
export function isSecretChangeDiffNote(note: string): boolean {
  return note.startsWith(secretPrefix)
}

function secretIds(rendering: LabRendering, content: string | null): readonly Id[] {
  const text = content !== null && Object.hasOwn(rendering.contents, content) ? rendering.contents[content] : undefined
  return unique(listSecretPlaceholders(text ?? []).map(({ secret }) => secret))
}

function findChangedFile(rendering: LabRendering, { host, path }: FileChange): HostBundleFileEntry | null {
  const bundle = Object.hasOwn(rendering.hosts, host) ? rendering.hosts[host] : undefined
  return findFileInHostBundle(bundle, path) ?? null
}

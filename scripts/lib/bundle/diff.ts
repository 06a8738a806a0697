/** Turns file changes into line diffs for review. Secrets appear as placeholders or asterisks, never as values. */
import { createRequire } from 'node:module'
import type { Id } from '../../../renderers/renderer.ts'
import { compareStrings, unique, getOwn } from '../../../renderers/shared/collections.ts'
import { changesOnlyActions, findFileInHostBundle, type FileChange, type BundleFile } from './compare.ts'
import type { LabRendering } from './rendering.ts'
import { listSecretPlaceholders, formatWithPlaceholders } from './text.ts'
import { createValueHider, hidePlaintextSecrets } from '../../../renderers/shared/plaintext-secrets/hide-secrets.ts'
import { hideMovedValues, listValuesToHide } from './hide-secrets.ts'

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
export function buildFileDiffs(
  before: LabRendering,
  after: LabRendering,
  changes: readonly FileChange[],
): readonly FileDiff[] {
  const merged = new Map<string, FileDiff & { readonly hosts: string[] }>()
  const byHunks = new Map<string, LineDiff>()
  const hideValues = createValueHider([...listValuesToHide(before), ...listValuesToHide(after)])
  const lines = cacheByContents(before, after, (old, next, path) => diffLines(old, next, { path, hideValues }, byHunks))
  for (const change of changes) {
    const { host, path, service, part, kind } = change
    const { hunksWithoutContext, ...wide } = lines(change)
    const origin = findChangedFile(after, change)?.file.asFound === true ? ({ asFound: true } as const) : {}
    const diff = { path, service, part, kind, ...wide, notes: changeNotes(before, after, change), ...origin }
    const key = JSON.stringify({ ...diff, hunks: hunksWithoutContext })
    const existing = merged.get(key)
    const hosts = existing?.hosts ?? []
    hosts.push(host)
    // If the context differs between hosts, they share a diff without context.
    const hunks = existing === undefined || existing.hunks === diff.hunks ? diff.hunks : hunksWithoutContext
    merged.set(key, { hosts, ...diff, hunks })
  }
  return [...merged.values()]
    .map((diff) => ({ ...diff, hosts: diff.hosts.toSorted() }))
    .toSorted((a, b) => compareStrings(a.hosts[0]!, b.hosts[0]!) || compareStrings(a.path, b.path))
}

/**
 * Returns a function that counts the lines that a change adds or removes, whichever is more. The diffs are not kept,
 * because in a large lab they need more memory than the plan.
 */
export function createChangedLineCounter(before: LabRendering, after: LabRendering): (change: FileChange) => number {
  return cacheByContents(before, after, (old, next) => {
    const { added, removed } = countChangedLines(old, next, formatHunks(findHunks(old, next, 0)))
    return Math.max(added, removed)
  })
}

/** Compares each pair of contents only once, however many hosts have it. */
function cacheByContents<T>(
  before: LabRendering,
  after: LabRendering,
  compare: (old: string | null, next: string | null, path: string) => T,
): (change: FileChange) => T {
  const cache = new Map<string, T>()
  return ({ contentBefore: old, contentAfter: next, path }) =>
    cache.getOrInsertComputed(`${old} ${next}`, () => compare(contentText(before, old), contentText(after, next), path))
}

type LineCounts = Pick<FileDiff, 'added' | 'removed'>

type LineDiff = LineCounts & { readonly hunks: string | null; readonly hunksWithoutContext: string | null }

/** Returns an empty string if there is no file, and null if the content is unknown. */
function contentText(rendering: LabRendering, content: string | null): string | null {
  if (content === null) return ''
  const text = getOwn(rendering.contents, content)
  return text === undefined ? null : formatWithPlaceholders(text)
}

/** `byHunks` caches earlier results, because host-specific files usually change in the same way. */
function diffLines(
  before: string | null,
  after: string | null,
  file: DiffedFile,
  byHunks: Map<string, LineDiff>,
): LineDiff {
  const hunks = unifiedDiff(before, after, 3, file)
  if (hunks === null) return { ...countChangedLines(before, after, hunks), hunks, hunksWithoutContext: null }
  return byHunks.getOrInsertComputed(hunks, () => ({
    ...countChangedLines(before, after, hunks),
    hunks,
    hunksWithoutContext: unifiedDiff(before, after, 0, file),
  }))
}

function countChangedLines(before: string | null, after: string | null, hunks: string | null): LineCounts {
  if (hunks === null) return { added: countLines(after ?? ''), removed: countLines(before ?? '') }
  const lines = hunks.split('\n')
  const count = (sign: string) => lines.filter((line) => line.startsWith(sign)).length
  return { added: count('+'), removed: count('-') }
}

interface DiffedFile {
  /** Some files are secret only by their name. */
  readonly path?: string
  /** Hides the secrets that are known from other files. */
  readonly hideValues?: (text: string) => string
}

/**
 * Returns unified diff hunks with `context` lines of context. Null if a text is unknown or the texts are too different.
 * Plaintext secrets are hidden after the comparison, so a line in which only a secret has changed is still listed.
 */
export function unifiedDiff(
  before: string | null,
  after: string | null,
  context: number,
  file: DiffedFile = {},
): string | null {
  const hunks = findHunks(before, after, context)
  if (before === null || after === null || hunks === null) return null

  const { path, hideValues = (text) => text } = file
  const hide = (text: string, other: string) => hideValues(hideMovedValues(hidePlaintextSecrets(text, path), other))
  const [old, next] = [hide(before, after), hide(after, before)]
  if (old === before && next === after) return formatHunks(hunks)
  const [oldLines, newLines] = [old.split('\n'), next.split('\n')]
  return formatHunks(hunks.map((hunk) => replaceLines(hunk, oldLines, newLines)))
}

type Hunk = import('diff').StructuredPatchHunk

function findHunks(before: string | null, after: string | null, context: number): readonly Hunk[] | null {
  if (before === null || after === null) return null
  // A created or deleted file needs one edit per line and no search, so the limit does not apply.
  const maxEditLength = before === '' || after === '' ? Infinity : maxEdits
  return loadDiffLibrary().structuredPatch('', '', before, after, '', '', { context, maxEditLength })?.hunks ?? null
}

/** Takes each line of the hunk from the same position in other texts. */
function replaceLines(hunk: Hunk, oldLines: readonly string[], newLines: readonly string[]): Hunk {
  let [oldIndex, newIndex] = [hunk.oldStart - 1, hunk.newStart - 1]
  const lines = hunk.lines.map((line) => {
    if (line.startsWith('-')) return `-${oldLines[oldIndex++]}`
    if (line.startsWith('+')) return `+${newLines[newIndex++]}`
    if (!line.startsWith(' ')) return line
    // An unchanged line may be recognised as secret in only one of the texts.
    const [old, next] = [oldLines[oldIndex++], newLines[newIndex++]]
    return ` ${old === line.slice(1) ? next : old}`
  })
  return { ...hunk, lines }
}

function formatHunks(hunks: readonly Hunk[] | null): string | null {
  const texts = hunks?.map(
    ({ oldStart, oldLines, newStart, newLines, lines }) =>
      `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@\n${lines.join('\n')}\n`,
  )
  return texts?.join('') ?? null
}

/** Loads only the module that creates patches, and only when a file has changed. The whole library has 22 files. */
function loadDiffLibrary(): DiffLibrary {
  return (diffLibrary ??= createRequire(import.meta.url)('diff/lib/patch/create.js') as DiffLibrary)
}

type DiffLibrary = Pick<typeof import('diff'), 'structuredPatch'>

let diffLibrary: DiffLibrary | undefined

function countLines(text: string): number {
  return text === '' ? 0 : text.replace(/\n$/, '').split('\n').length
}

function changeNotes(before: LabRendering, after: LabRendering, change: FileChange): readonly string[] {
  const old = findChangedFile(before, change)
  const next = findChangedFile(after, change)
  if (change.stays === true) return [staysNote]
  if (changesOnlyActions(change)) return [`the file stays the same, but the onChange actions of ${change.part} differ`]
  const notes = (next ?? old)?.file.own === undefined ? [] : [sharedFileNote]
  if (old === undefined || next === undefined) return notes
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
  const notes: string[] = []
  for (const id of secretIds(after, change.contentAfter)) {
    const { madeOn: oldHost, fingerprint: from = 'unset' } = before.secrets[id] ?? {}
    const { madeOn: host, fingerprint: to = 'unset' } = after.secrets[id] ?? {}
    if (!old.has(id) || (host === oldHost && from === to)) continue
    const note = (text: string) => notes.push(`${secretPrefix}${id} ${text}`)
    if (host !== oldHost)
      note(`is a different key, now ${host === undefined ? 'stored in the lab' : `generated on ${host}`}`)
    else if (from === 'unset') note('is now set (value not shown)')
    else note(to === 'unset' ? 'is no longer set' : 'changed or was re-encrypted (value not shown)')
  }
  return notes
}

const sharedFileNote = 'shared file: quorate manages only these entries'

export function isSharedFileDiffNote(note: string): boolean {
  return note === sharedFileNote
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
  const text = content === null ? undefined : getOwn(rendering.contents, content)
  return unique(listSecretPlaceholders(text ?? []).map(({ secret }) => secret))
}

function findChangedFile(rendering: LabRendering, { host, path }: FileChange): BundleFile | undefined {
  return findFileInHostBundle(getOwn(rendering.hosts, host), path)
}

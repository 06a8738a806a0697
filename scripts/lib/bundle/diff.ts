/** Changes as lines: what a reviewer reads. Holes show as placeholders, so no value is ever in it. */
import { structuredPatch } from 'diff'
import type { Id } from '../../../renderers/renderer.ts'
import { byCodeUnits } from './canonical.ts'
import type { Change } from './change.ts'
import { placedFile, type PlacedFile } from './placed-file.ts'
import type { Rendering } from './rendering.ts'
import { secretsOf, shownText } from './text.ts'

/** The same difference of one path, on one or more hosts. */
export interface FileDiff {
  /** Sorted. */
  readonly hosts: readonly string[]
  readonly path: string
  readonly service: string
  readonly part: string
  readonly kind: Change['kind']
  /** Lines. Where the texts are too different to be matched: all lines of the one and of the other. */
  readonly added: number
  readonly removed: number
  /** Hunks in unified form with 3 lines around, or none where those differ among the hosts; null where the texts are too different, or one is not known. */
  readonly hunks: string | null
  /** What differs besides the text: mode, owner, part, secrets. */
  readonly notes: readonly string[]
}

/** Edits after which two texts count as too different. A number and not a time, so that every machine says the same. */
const mostEdits = 2000

/** What the changes change, equal differences on several hosts once; sorted by first host and path. */
export function diffChanges(before: Rendering, after: Rendering, changes: readonly Change[]): readonly FileDiff[] {
  const merged = new Map<string, FileDiff & { readonly hosts: string[] }>()
  const lines = rememberedLines(before, after)
  for (const change of changes) {
    const { host, path, service, part, kind } = change
    const { tight, ...wide } = lines(change)
    const diff = { path, service, part, kind, ...wide, notes: notesOf(before, after, change) }
    const key = JSON.stringify([path, service, part, kind, tight, diff.added, diff.removed, diff.notes])
    const same = merged.get(key)
    const hosts = same?.hosts ?? []
    hosts.push(host)
    // Hosts whose lines around the change differ share what changes, without what is around it.
    const hunks = same === undefined || same.hunks === diff.hunks ? diff.hunks : tight
    merged.set(key, { hosts, ...diff, hunks })
  }
  const all = [...merged.values()].map((diff) => ({ ...diff, hosts: diff.hosts.toSorted(byCodeUnits) }))
  return all.toSorted((a, b) => byCodeUnits(a.hosts[0] ?? '', b.hosts[0] ?? '') || byCodeUnits(a.path, b.path))
}

/** How many lines a change adds or removes, whichever are more. Keeps no differences: in a large lab they take more memory than its plan. */
export function changedLines(before: Rendering, after: Rendering): (change: Change) => number {
  const known = new Map<string, number>()
  const counted = ({ contentBefore, contentAfter }: Change) => {
    const [old, young] = [shown(before, contentBefore), shown(after, contentAfter)]
    const { added, removed } = countsOf(old, young, hunksBetween(old, young, 0))
    return Math.max(added, removed)
  }
  return (change) => {
    const key = `${change.contentBefore} ${change.contentAfter}`
    const lines = known.get(key) ?? counted(change)
    known.set(key, lines)
    return lines
  }
}

/** `tight`: the hunks without lines around. */
type Lines = Pick<FileDiff, 'added' | 'removed' | 'hunks'> & { readonly tight: string | null }

/** Equal pairs of contents are compared once, however many hosts have them. */
function rememberedLines(before: Rendering, after: Rendering): (change: Change) => Lines {
  const [known, byHunks] = [new Map<string, Lines>(), new Map<string, Lines>()]
  return ({ contentBefore, contentAfter }) => {
    const key = `${contentBefore} ${contentAfter}`
    const lines = known.get(key) ?? linesOf(shown(before, contentBefore), shown(after, contentAfter), byHunks)
    known.set(key, lines)
    return lines
  }
}

/** Empty where there is no file; null where the content is not known. */
function shown(rendering: Rendering, content: string | null): string | null {
  if (content === null) return ''
  const text = Object.hasOwn(rendering.contents, content) ? rendering.contents[content] : undefined
  return text === undefined ? null : shownText(text)
}

/** `byHunks`: what was found so far. Files that differ from host to host mostly change alike. */
function linesOf(before: string | null, after: string | null, byHunks: Map<string, Lines>): Lines {
  const hunks = hunksBetween(before, after, 3)
  if (hunks === null) return { ...countsOf(before, after, hunks), hunks, tight: null }
  const found = byHunks.get(hunks) ?? {
    ...countsOf(before, after, hunks),
    hunks,
    tight: hunksBetween(before, after, 0),
  }
  byHunks.set(hunks, found)
  return found
}

function countsOf(before: string | null, after: string | null, hunks: string | null): Pick<Lines, 'added' | 'removed'> {
  if (hunks === null) return { added: count(after ?? ''), removed: count(before ?? '') }
  const lines = hunks.split('\n')
  return { added: starting(lines, '+'), removed: starting(lines, '-') }
}

/** The difference of two texts in unified form, with so many lines around; null where one is not known, or where they are too different. */
export function hunksBetween(before: string | null, after: string | null, context: number): string | null {
  if (before === null || after === null) return null
  // A text that begins or ends to exist needs as many edits as it has lines, and no search.
  const maxEditLength = before === '' || after === '' ? Infinity : mostEdits
  const patch = structuredPatch('', '', before, after, '', '', { context, maxEditLength })
  const hunks = patch?.hunks.map(
    ({ oldStart, oldLines, newStart, newLines, lines }) =>
      `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@\n${lines.join('\n')}\n`,
  )
  return hunks?.join('') ?? null
}

function starting(lines: readonly string[], sign: string): number {
  return lines.filter((line) => line.startsWith(sign)).length
}

function count(text: string): number {
  return text === '' ? 0 : text.replace(/\n$/, '').split('\n').length
}

function notesOf(before: Rendering, after: Rendering, change: Change): readonly string[] {
  const old = find(before, change)
  const young = find(after, change)
  const isAmong = (young ?? old)?.file.own !== undefined
  const among = isAmong ? ['others write to this file too: only these entries come from the lab'] : []
  if (change.stays === true) return [staysNote]
  if (old === null || young === null) return among
  const notes: string[] = [...among]
  if (old.part !== young.part) notes.push(`now written by ${young.part}, before by ${old.part}`)
  const onDisk = old.file.store === 'disk' && young.file.store === 'disk'
  if (onDisk && old.file.mode !== young.file.mode) notes.push(`mode ${old.file.mode} → ${young.file.mode}`)
  if (onDisk && old.file.owner !== young.file.owner) notes.push(`owner ${old.file.owner} → ${young.file.owner}`)
  if (Object.keys(young.file.secrets).length === 0) return notes
  return [...notes, ...secretNotes(before, after, change)]
}

/** Only for secrets on both sides: one that comes or goes shows in the lines. */
function secretNotes(before: Rendering, after: Rendering, change: Change): readonly string[] {
  const old = new Set(secretIds(before, change.contentBefore))
  return secretIds(after, change.contentAfter)
    .filter((id) => old.has(id))
    .flatMap((id) => {
      const [from, to] = [before.secrets[id]?.madeOn, after.secrets[id]?.madeOn]
      if (from !== to)
        return [
          `${secretPrefix}${id} is another key: ${to === undefined ? 'the lab has it now' : `${to} makes it by itself`}`,
        ]
      const was = before.secrets[id]?.fingerprint ?? 'unset'
      const is = after.secrets[id]?.fingerprint ?? 'unset'
      if (was === is) return []
      if (was === 'unset') return [`${secretPrefix}${id} has a value now (not shown)`]
      return [
        is === 'unset'
          ? `${secretPrefix}${id} has no value any more`
          : `${secretPrefix}${id} changed or was re-encrypted (value not shown)`,
      ]
    })
}

const staysNote = 'it stays on the host, which may need it'

export function isLeftOnHost({ notes }: FileDiff): boolean {
  return notes.includes(staysNote)
}

/** Every note about a secret begins with this, and no other note does. */
const secretPrefix = 'secret '

/** Whether a note says which secret changed. */
export function isSecretNote(note: string): boolean {
  return note.startsWith(secretPrefix)
}

function secretIds(rendering: Rendering, content: string | null): readonly Id[] {
  const text = content !== null && Object.hasOwn(rendering.contents, content) ? rendering.contents[content] : undefined
  return [...new Set(secretsOf(text ?? []).map(({ secret }) => secret))]
}

function find(rendering: Rendering, { host, path }: Change): PlacedFile | null {
  const bundle = Object.hasOwn(rendering.hosts, host) ? rendering.hosts[host] : undefined
  return placedFile(bundle, path) ?? null
}

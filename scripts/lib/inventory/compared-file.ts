/** What a lab renders for a host, held against what the host has. */
import type { FoundSecret, Own, RunningHost, Text } from '../../../renderers/renderer.ts'
import { entriesIn, formatOf } from '../bundle/entries/format.ts'
import { merged } from '../bundle/entries/merged.ts'
import { fill } from '../bundle/fill.ts'
import { fileId, viewOfGuest } from '../bundle/guest-file.ts'
import { sameMeaning } from '../bundle/meaning/same-meaning.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { shownText } from '../bundle/text.ts'
import { foundValues, valueIn } from './secrets/found-values.ts'
import { shownChanges } from './shown-changes.ts'

export interface ComparedFile {
  readonly host: string
  readonly path: string
  readonly service: string
  /**
   * bytes: the same. meaning: only comments, order or spelling differ. found: it stays as it is, and the lab has it so. other: what it says differs.
   * absent: the host has no such file.
   */
  readonly same: 'bytes' | 'meaning' | 'found' | 'other' | 'absent'
  /** What differs besides: "mode 0600 → 0644". */
  readonly notes: readonly string[]
  /** Lines that only the host's has ("-…") or only the lab's ("+…"), without secrets; null where that says nothing. */
  readonly changes: readonly string[] | null
}

/** Every file that the rendering has for these hosts, in the order of hosts and paths. */
export function comparedFiles(
  rendering: Rendering,
  hosts: readonly RunningHost[],
  secrets: readonly FoundSecret[],
): readonly ComparedFile[] {
  const values = secrets.map(({ value }) => value)
  return hosts.flatMap((host) => {
    const parts = rendering.hosts[host.name]?.parts ?? []
    const files = parts.flatMap(({ service, files: own }) => own.map((file) => ({ service, file })))
    return files
      .toSorted((a, b) => (a.file.path < b.file.path ? -1 : 1))
      .map(({ service, file }): ComparedFile => {
        const { path, mode, owner, store } = file
        const there = host.files[path]
        const found = there === undefined || fileId(path) === path ? there : { ...there, text: viewOfGuest(there.text) }
        const about = { host: host.name, path, service }
        if (found === undefined) return { ...about, same: 'absent', notes: [], changes: null }
        const text = afterwards(
          file.own,
          found.text,
          filled(rendering.contents[file.content] ?? [], found.text, secrets),
        )
        const notes = [
          ...(store === 'disk' && mode !== found.mode ? [`mode ${found.mode} → ${mode}`] : []),
          ...(store === 'disk' && owner !== found.owner ? [`owner ${found.owner} → ${owner}`] : []),
        ]
        if (text === found.text) return { ...about, same: 'bytes', notes, changes: null }
        const same = sameMeaning(file.syntax, found.text, text) ? 'meaning' : 'other'
        return { ...about, same, notes, changes: shownChanges(found.text, text, values) }
      })
  })
}

/** What the file will say: one that others write too keeps all of theirs. */
function afterwards(own: Own | undefined, there: string, text: string): string {
  if (own === undefined) return text
  const format = formatOf(own)
  return merged(format, there, new Set(), entriesIn(format, text))
}

/** With the secrets as they were found, and the number that the file has there; holes stay where a secret is not known. */
function filled(text: Text, there: string, secrets: readonly FoundSecret[]): string {
  const values = foundValues(secrets)
  const serials: Record<string, number> = {}
  const known = text.map((piece, index) => {
    if (typeof piece === 'string') return piece
    if ('secret' in piece) return valueIn(piece, values) === null ? shownText([piece]) : piece
    serials[piece.serial] = numberBehind(text.slice(0, index), there)
    return piece
  })
  return fill(known, values, serials)
}

/** What stands there behind the same beginning of a line; 1 where there is none. */
function numberBehind(before: Text, there: string): number {
  const beginning = shownText(before).split('\n').at(-1)?.trim() ?? ''
  const line = there.split('\n').find((one) => one.trim().startsWith(beginning))
  return Number(/^\s*[1-9]\d{0,14}/.exec(line?.trim().slice(beginning.length) ?? '')?.[0] ?? 1)
}

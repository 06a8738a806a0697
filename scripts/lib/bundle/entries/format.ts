/** Files that others write too, read so that whatever is not understood stays as it is, byte by byte. */
import type { Own } from '../../../../renderers/renderer.ts'
import { keys } from './keys.ts'
import type { Layout } from './layout.ts'
import { records } from './records.ts'
import { sections } from './sections.ts'

/** What an entry is called, and its text as it stands in the file. */
export type Entry = readonly [name: string, text: string]

/** A stretch of a file. */
export interface Piece {
  readonly raw: string
  /** Empty for what is no entry: comments, empty lines, and lines that the file's readers leave out. */
  readonly entries: readonly Entry[]
}

export interface Format {
  /** The whole text: the pieces put together are the same text again. One character per byte. */
  pieces(text: string): readonly Piece[]
  /** Entries as a piece of the file. */
  print(entries: readonly Entry[]): string
  /** An entry's text in normal form: equal for two that mean the same. */
  meaning(text: string): string
  /** An entry's fields by key. */
  fields(text: string): ReadonlyMap<string, string>
  /** The entry with these fields set, or removed if undefined. The rest of its text is unchanged. */
  withFields(text: string, changes: ReadonlyMap<string, string | undefined>): string
  layout(key: string): Layout
  /** Whether a new entry has its place behind this one. */
  follows(name: string, other: string): boolean
}

export function formatOf(own: Own): Format {
  if (own.by === 'records') return records(own.kinds)
  return own.by === 'sections' ? sections : keys
}

/** All entries by name. Of two with one name the later one counts, as for the files' readers. */
export function entriesIn(format: Format, text: string): ReadonlyMap<string, string> {
  return new Map(format.pieces(text).flatMap(({ entries }) => entries))
}

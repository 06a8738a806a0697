/** Parses files that quorate shares with other writers. Anything that is not understood is preserved byte for byte. */
import type { EntryOwnership } from '../../../../renderers/renderer.ts'
import { keyValueFormat } from './key-value-format.ts'
import type { FieldLayout } from './field-layout.ts'
import { createRecordFormat } from './record-format.ts'
import { sectionFormat } from './section-format.ts'

/** An entry's name, and its text as written in the file. */
export type ConfigEntry = readonly [name: string, text: string]

/** A contiguous part of a file. */
export interface ConfigChunk {
  readonly raw: string
  /** Empty for comments, blank lines and lines that the file's consumers ignore. */
  readonly entries: readonly ConfigEntry[]
}

export interface SharedFileFormat {
  /** Splits a text into chunks that concatenate to the same text again. The text has one character per byte. */
  split(text: string): readonly ConfigChunk[]
  /** Serializes entries in the file's syntax. */
  print(entries: readonly ConfigEntry[]): string
  /** Returns an entry's text in normal form, which is equal for equivalent entries. */
  normalize(text: string): string
  /** An entry's fields by key. */
  fields(text: string): ReadonlyMap<string, string>
  /** The entry with these fields set, or removed if undefined. The rest of its text is unchanged. */
  withFields(text: string, changes: ReadonlyMap<string, string | undefined>): string
  layout(key: string): FieldLayout
  /** Whether the new entry `name` belongs after the entry `other`. */
  follows(name: string, other: string): boolean
}

export function sharedFileFormat(own: EntryOwnership): SharedFileFormat {
  if (own.by === 'records') return createRecordFormat(own.kinds)
  return own.by === 'sections' ? sectionFormat : keyValueFormat
}

/** Returns all entries by name. If a name occurs twice, the later entry wins, as it does for the file's consumers. */
export function parseConfigEntries(format: SharedFileFormat, text: string): ReadonlyMap<string, string> {
  return new Map(format.split(text).flatMap(({ entries }) => entries))
}

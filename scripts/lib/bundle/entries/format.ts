/** Parses files that quorate shares with other writers. Anything that is not understood is preserved byte for byte. */
import type { ConfigFieldValueFormat } from './field-layout.ts'

/** An entry's name, and its text as written in the file. */
export type SharedConfigFileEntry = readonly [name: string, text: string]

/** A contiguous part of a file. */
export interface SharedConfigFileTextSpan {
  readonly raw: string
  /** Empty for comments, blank lines and lines that the file's consumers ignore. */
  readonly entries: readonly SharedConfigFileEntry[]
}

export interface SharedConfigFileFormat {
  /** Splits a text into chunks that concatenate to the same text again. The text has one character per byte. */
  split(text: string): readonly SharedConfigFileTextSpan[]
  /** Serializes entries in the file's syntax. */
  print(entries: readonly SharedConfigFileEntry[]): string
  /** Returns an entry's text in normal form, which is equal for equivalent entries. */
  normalize(text: string): string
  /** An entry's fields by key. */
  fields(text: string): ReadonlyMap<string, string>
  /** The entry with these fields set, or removed if undefined. The rest of its text is unchanged. */
  withFields(text: string, changes: ReadonlyMap<string, string | undefined>): string
  /** Fills in the fields that a new entry cannot be without. */
  addRequiredFields?(text: string): string
  /** If the entry is a group or a pool, whose members are separate entries, returns it with only its name. */
  emptyParent?(text: string): string | undefined
  /** Whether the entry adds to an earlier one of the same name, instead of replacing it. */
  isCumulative?(text: string): boolean
  /** Returns the equivalent of two cumulative entries of the same name. */
  combine?(earlier: string, later: string): string
  layout(key: string): ConfigFieldValueFormat
  /** Whether the new entry `name` belongs after the entry `other`. */
  belongsAfter(name: string, other: string): boolean
}

/**
 * Returns all entries by name. If a name occurs twice, the later entry wins, as it does for the file's consumers, unless
 * the entries are cumulative.
 */
export function parseSharedConfigFileEntries(
  format: SharedConfigFileFormat,
  text: string,
): ReadonlyMap<string, string> {
  const byName = new Map<string, string>()
  for (const [name, entry] of format.split(text).flatMap(({ entries }) => entries)) {
    const earlier = byName.get(name)
    const isAddition = earlier !== undefined && format.isCumulative?.(entry) === true
    byName.set(name, isAddition && format.combine ? format.combine(earlier, entry) : entry)
  }
  return byName
}

/** Whether the entry is a group or a pool without a comment. */
export function isEmptyParent(format: SharedConfigFileFormat, text: string): boolean {
  return format.emptyParent?.(text) === text
}

/** Parses files that quorate shares with other writers. Anything that is not understood is preserved byte for byte. */
import type { FileContent } from '../../../../renderers/renderer.ts'
import { fillPlaceholders, type SecretValueProvider } from '../fill-placeholders.ts'

/** An entry's name, and its text as written in the file. */
export type SharedEntry = readonly [name: string, text: string]

/** The text of each entry, by name. */
export type EntryTexts = ReadonlyMap<string, string>

/** A contiguous part of a file. */
export interface EntryChunk {
  readonly raw: string
  /** Empty for comments, blank lines and lines that the file's consumers ignore. */
  readonly entries: readonly SharedEntry[]
}

export interface EntryFormat {
  /** Splits a text into chunks that concatenate to the same text again. The text has one character per byte. */
  split(text: string): readonly EntryChunk[]
  /** Serializes entries in the file's syntax. */
  print(entries: readonly SharedEntry[]): string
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
  layout(key: string): ValueLayout
  /** Whether the new entry `name` belongs after the entry `other`. */
  belongsAfter(name: string, other: string): boolean
}

/**
 * Returns all entries by name. If a name occurs twice, the later entry wins, as it does for the file's consumers, unless
 * the entries are cumulative.
 */
export function parseSharedEntries(format: EntryFormat, text: string): EntryTexts {
  const byName = new Map<string, string>()
  for (const [name, entry] of format.split(text).flatMap(({ entries }) => entries)) {
    const earlier = byName.get(name)
    const isAddition = earlier !== undefined && format.isCumulative?.(entry) === true
    byName.set(name, isAddition && format.combine ? format.combine(earlier, entry) : entry)
  }
  return byName
}

/** Whether the entry is a group or a pool without a comment. */
export function isEmptyParent(format: EntryFormat, text: string): boolean {
  return format.emptyParent?.(text) === text
}

/** The structure of a field's value, which lets quorate manage some settings in it and leave the rest to others. */
export type ValueLayout = ScalarLayout | ListLayout

interface ScalarLayout {
  readonly kind: 'scalar'
  /** The value that the file's consumer assumes if the field is absent. */
  readonly default?: string
  /** The field from which this value is derived. The value becomes stale when that field changes. */
  readonly derivedFrom?: string
}

/** A list, or a property string such as "order=1,up=30". */
export interface ListLayout {
  readonly kind: 'list'
  /** Default: a comma. */
  readonly separator?: ';'
  /** The character between an item's name and its value. Absent if items have no value. */
  readonly assign?: '=' | ':'
  /** The name of an item that is written as a bare value: "secure" means "type=secure". */
  readonly defaultKey?: string
  /** If set, removing quorate's items keeps the field and its entry, as long as items from other writers remain. */
  readonly keepsForeignItems?: true
  /**
   * Set if an item may be stored in lower case. Proxmox VE does that to all tags whenever it sets them, unless
   * datacenter.cfg says "tag-style: case-sensitive=1" (pve-guest-common, get_unique_tags).
   */
  readonly mayLowerCase?: true
  /**
   * Items that quorate manages even before it has deployed them, because a lab that sets this field specifies all of
   * these items.
   */
  readonly impliedItems?: string
  /**
   * If the lab's whole value is `value`, it is only a default. It is not written while another writer has set one of the
   * items in `unless`, and it never conflicts.
   */
  readonly fallback?: { readonly value: string; readonly unless: readonly string[] }
}

export const scalarLayout: ValueLayout = { kind: 'scalar' }
export const booleanLayout: ValueLayout = { kind: 'scalar', default: '0' }

interface Item {
  readonly value: string
  readonly text: string
}

/** Returns the items by name. */
export function parseListItems({ assign, defaultKey }: ListLayout, list: string): ReadonlyMap<string, Item> {
  const items = new Map<string, Item>()
  for (const text of list.split(assign === '=' ? ',' : /[,;\s]+/).map((item) => item.trim())) {
    const at = assign === undefined ? -1 : text.indexOf(assign)
    if (at !== -1) items.set(text.slice(0, at), { value: text.slice(at + 1), text })
    else if (text !== '') items.set(defaultKey ?? text, { value: defaultKey === undefined ? '' : text, text })
  }
  return items
}

/** Returns a form that is equal for equivalent values. A flag without a value is enabled. */
export function normalizeScalar(layout: ScalarLayout, value: string | undefined): string | undefined {
  if (value === undefined) return layout.default
  return value === '' && layout.default === '0' ? '1' : sortCommaList(value)
}

/**
 * Sorts a comma-separated list, because Proxmox VE may write it in a different order: "iso,backup" equals "backup,iso".
 */
export function sortCommaList(value: string): string {
  const items = value.split(',').map((item) => item.trim())
  return items.toSorted().join(',')
}

/** Splits a text into lines that keep their newline. The last line may have none. */
export function splitLinesKeepEnds(text: string): readonly string[] {
  return text.match(/[^\n]*\n|[^\n]+$/g) ?? []
}

/** A manifest has "<secret ID>" in place of a secret, which must be the whole value of its field. */
export function isSecretFieldValue(value: string | undefined): boolean {
  return value !== undefined && /^<secret \S+>$/.test(value)
}

/** Returns the entries with their real values, one character per byte. They must never be stored or shown. */
export function fillEntrySecrets(format: EntryFormat, content: FileContent, secrets: SecretValueProvider): EntryTexts {
  const text = Buffer.from(fillPlaceholders(content, secrets, {})).toString('latin1')
  return new Map(format.split(text).flatMap(({ entries }) => entries))
}

/** The field that holds a section's type. */
export const pveSectionTypeFieldName = ':type'

/**
 * Describes the structure of a field's value. This lets quorate manage some settings within the value and leave the
 * rest to other writers.
 */
import { sortCommaList } from './sort-comma-list.ts'

export type ConfigFieldValueFormat = ScalarLayout | ConfigListValueFormat

interface ScalarLayout {
  readonly kind: 'scalar'
  /** The value that the file's consumer assumes if the field is absent. */
  readonly default?: string
  /** The field from which this value is derived. The value becomes stale when that field changes. */
  readonly derivedFrom?: string
}

/** A list, or a property string such as "order=1,up=30". */
export interface ConfigListValueFormat {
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

export const scalarConfigValueFormat: ConfigFieldValueFormat = { kind: 'scalar' }
export const booleanConfigValueFormat: ConfigFieldValueFormat = { kind: 'scalar', default: '0' }

interface Item {
  readonly value: string
  readonly text: string
}

/** Returns the items by name. */
export function parseConfigListItems(
  { assign, defaultKey }: ConfigListValueFormat,
  text: string,
): ReadonlyMap<string, Item> {
  const all = text.split(assign === '=' ? ',' : /[,;\s]+/).map((item) => item.trim())
  const named = all.filter(Boolean).map((item): readonly [string, Item] => {
    const at = assign === undefined ? -1 : item.indexOf(assign)
    if (at !== -1) return [item.slice(0, at), { value: item.slice(at + 1), text: item }]
    return defaultKey === undefined ? [item, { value: '', text: item }] : [defaultKey, { value: item, text: item }]
  })
  return new Map(named)
}

/** Returns a form that is equal for equivalent values. A flag without a value is enabled. */
export function normalizeScalarConfigValue(layout: ScalarLayout, value: string | undefined): string | undefined {
  if (value === undefined) return layout.default
  return value === '' && layout.default === '0' ? '1' : sortCommaList(value)
}

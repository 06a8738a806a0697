/** The structure of a field's value, so that each of its settings can have its own owner. */
import { sortCommaList } from './sort-comma-list.ts'

export type FieldLayout = ScalarLayout | ListLayout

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
  /** When our items are removed, the field and its entry remain if they have items from other writers. */
  readonly keepsForeignItems?: true
  /**
   * Items that quorate manages from the first deployment on, because a lab that sets the field specifies all of them.
   */
  readonly implied?: string
}

export const scalarLayout: FieldLayout = { kind: 'scalar' }
export const flagLayout: FieldLayout = { kind: 'scalar', default: '0' }

interface Item {
  readonly value: string
  readonly text: string
}

/** Returns the items by name. */
export function parseListItems({ assign, defaultKey }: ListLayout, text: string): ReadonlyMap<string, Item> {
  const all = text.split(assign === '=' ? ',' : /[,;\s]+/).map((item) => item.trim())
  const named = all.filter(Boolean).map((item): readonly [string, Item] => {
    const at = assign === undefined ? -1 : item.indexOf(assign)
    if (at !== -1) return [item.slice(0, at), { value: item.slice(at + 1), text: item }]
    return defaultKey === undefined ? [item, { value: '', text: item }] : [defaultKey, { value: item, text: item }]
  })
  return new Map(named)
}

/** Returns a form that is equal for equivalent values. A flag without a value is enabled. */
export function normalizeScalar(layout: ScalarLayout, value: string | undefined): string | undefined {
  if (value === undefined) return layout.default
  return value === '' && layout.default === '0' ? '1' : sortCommaList(value)
}

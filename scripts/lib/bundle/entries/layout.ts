/** The structure of a field's value, so that each of its settings can have its own owner. */
import { inAnyOrder } from './in-any-order.ts'

export type Layout = Scalar | List

interface Scalar {
  readonly kind: 'scalar'
  /** What the file's reader assumes if the field is absent. */
  readonly default?: string
  /** The value is derived from this other field, and is wrong once that changes. */
  readonly derivedFrom?: string
}

/** Also a property string: "order=1,up=30". */
export interface List {
  readonly kind: 'list'
  /** Default: a comma. */
  readonly separator?: ';'
  /** Between an item's name and its value. Absent if items have no value. */
  readonly assign?: '=' | ':'
  /** The name of an item that is only a value: "secure" is "type=secure". */
  readonly defaultKey?: string
  /** Other writers' items keep the field, and its entry, when ours are removed. */
  readonly outlivesOurs?: true
  /** Items that count as ours from the first deployment on, because a lab that names the field names all of them. */
  readonly implied?: string
}

export const scalar: Layout = { kind: 'scalar' }
export const flag: Layout = { kind: 'scalar', default: '0' }

interface Item {
  readonly value: string
  readonly text: string
}

/** By name. */
export function parseItems({ assign, defaultKey }: List, text: string): ReadonlyMap<string, Item> {
  const all = text.split(assign === '=' ? ',' : /[,;\s]+/).map((item) => item.trim())
  const named = all.filter(Boolean).map((item): readonly [string, Item] => {
    const at = assign === undefined ? -1 : item.indexOf(assign)
    if (at !== -1) return [item.slice(0, at), { value: item.slice(at + 1), text: item }]
    return defaultKey === undefined ? [item, { value: '', text: item }] : [defaultKey, { value: item, text: item }]
  })
  return new Map(named)
}

/** A scalar in a form that is equal for equal meanings. A flag without a value is on. */
export function normalizeScalar(layout: Scalar, value: string | undefined): string | undefined {
  if (value === undefined) return layout.default
  return value === '' && layout.default === '0' ? '1' : inAnyOrder(value)
}

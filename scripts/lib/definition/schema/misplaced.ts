/** Keys that are indented too little: they stand beside the key that they belong to. */
import { nearest } from '../../../../renderers/shared/nearest.ts'
import { resolved, type Defs, type Schema } from './schema-keys.ts'
import { isMap } from '../is-map.ts'

export interface Misplaced {
  /** Of the map that holds both. */
  readonly path: readonly string[]
  /** The key that they belong to. */
  readonly owner: string
  /** In the order of the file, one at least. */
  readonly keys: readonly string[]
}

/** Of a value that its schema refuses. */
export function misplacedKeys(
  value: unknown,
  schema: Schema,
  defs: Defs,
  path: readonly string[] = [],
): readonly Misplaced[] {
  if (!isMap(value)) return []
  const shape = shapeOf(schema, defs)
  const found: Misplaced[] = []
  let owner: string | null = null
  let keys: string[] = []
  for (const [key, item] of Object.entries(value)) {
    if (owner !== null && belongsTo(shape, [owner, value[owner]], [key, keys.length > 0 ? null : item], defs)) {
      if (keys.push(key) === 1) found.push({ path, owner, keys })
      continue
    }
    ;[owner, keys] = [key, []]
    const inner = ownOf(shape.properties, key) ?? shape.named
    if (inner !== null) found.push(...misplacedKeys(item, inner, defs, [...path, key]))
  }
  return found
}

type Entry = readonly [key: string, value: unknown]

/** Whether what stands behind a key is a part of it, and has no place where it is. */
function belongsTo({ properties, named }: Shape, [owner, held]: Entry, [key, item]: Entry, defs: Defs): boolean {
  const isEmpty = held === null
  if (!isEmpty && (!isMap(held) || Object.hasOwn(held, key))) return false
  const known = ownOf(properties, owner)
  if (known !== null) {
    const within = shapeOf(known, defs)
    if (Object.hasOwn(properties, key)) return false
    if (Object.hasOwn(within.properties, key)) return true
    // With nothing behind the owner a name is more likely than two slips in one word: "services" is no "survives".
    return isEmpty && within.named !== null && nearest(key, Object.keys(properties), 1) === null
  }
  // Among names that the user gives, that of a part is one, unless it holds what a name holds.
  if (named === null || isMap(item)) return false
  return Object.hasOwn(shapeOf(named, defs).properties, key) && (isEmpty || !takesText(named, defs))
}

/** What may stand in a map: keys that the schema names, and those that the user does. */
interface Shape {
  readonly properties: Readonly<Record<string, Schema>>
  readonly named: Schema | null
}

function shapeOf(schema: Schema, defs: Defs): Shape {
  const { properties = {}, additionalProperties: others, anyOf = [], oneOf = [] } = resolved(schema, defs)
  const forms = [...anyOf, ...oneOf].map((form) => shapeOf(form, defs))
  return {
    properties: Object.fromEntries(
      [...forms.map((form) => form.properties), properties].flatMap(Object.entries<Schema>),
    ),
    named: typeof others === 'object' ? others : (forms.find(({ named }) => named !== null)?.named ?? null),
  }
}

function takesText(schema: Schema, defs: Defs): boolean {
  const { type, anyOf = [], oneOf = [] } = resolved(schema, defs)
  return [type].flat().includes('string') || [...anyOf, ...oneOf].some((form) => takesText(form, defs))
}

function ownOf(properties: Shape['properties'], key: string): Schema | null {
  return Object.hasOwn(properties, key) ? properties[key]! : null
}

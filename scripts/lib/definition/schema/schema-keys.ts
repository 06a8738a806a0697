/** The keys that a schema knows, through references, lists, names that the user gives, and several forms. */
import { isMap } from '../is-map.ts'

/** As much of JSON Schema as explains a key. */
export interface Schema {
  readonly $ref?: string
  readonly title?: string
  readonly description?: string
  readonly type?: string | readonly string[]
  readonly const?: string | number | boolean
  readonly enum?: readonly unknown[]
  readonly minimum?: number
  readonly maximum?: number
  readonly default?: unknown
  readonly examples?: readonly unknown[]
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: boolean | Schema
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
  readonly oneOf?: readonly Schema[]
}

export type Defs = Readonly<Record<string, Schema>>

export interface Key {
  /** "port"; behind a name that the user gives "NAME.port". */
  readonly way: string
  readonly schema: Schema
  readonly required: boolean
  /** What stands there in the examples. */
  readonly examples: readonly unknown[]
}

/** The schema with what it refers to; what it says itself counts first. */
export function resolved(schema: Schema, defs: Defs): Schema {
  const { $ref, ...own } = schema
  const target = $ref === undefined ? undefined : defs[$ref.replace('#/$defs/', '')]
  return target === undefined ? own : { ...resolved(target, defs), ...own }
}

/** Each key once, in the schema's order. `examples`: values that the schema holds for. */
export function keysWithin(schema: Schema, examples: readonly unknown[], defs: Defs): readonly Key[] {
  const { properties = {}, required = [], additionalProperties, items, anyOf = [], oneOf = [] } = resolved(schema, defs)
  const maps = examples.filter(isMap)
  const named = Object.entries(properties).map(([way, property]) => ({
    way,
    schema: resolved(property, defs),
    required: required.includes(way),
    examples: maps.flatMap((map) => (Object.hasOwn(map, way) ? [map[way]] : [])),
  }))
  const byName =
    typeof additionalProperties === 'object' ? keysWithin(additionalProperties, maps.flatMap(Object.values), defs) : []
  const listed = items === undefined ? [] : keysWithin(items, examples.filter(Array.isArray).flat(), defs)
  const forms = [...anyOf, ...oneOf].flatMap((form) => keysWithin(form, examples, defs))
  const all = [...named, ...byName.map((key) => ({ ...key, way: `NAME.${key.way}` })), ...listed, ...forms]
  return [...new Map(all.toReversed().map((key) => [key.way, key])).values()].toReversed()
}

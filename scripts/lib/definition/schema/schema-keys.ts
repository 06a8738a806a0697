/** Lists the keys that a schema allows, following references, lists, user-chosen names and alternatives. */
import { isRecord } from '../../../../renderers/shared/collections.ts'

/** The subset of JSON Schema that is needed to document a key. */
export interface JsonSchemaNode {
  readonly $ref?: string
  readonly title?: string
  readonly description?: string
  readonly type?: string | readonly string[]
  readonly const?: string | number | boolean
  readonly enum?: readonly unknown[]
  readonly pattern?: string
  readonly minimum?: number
  readonly maximum?: number
  readonly default?: unknown
  readonly examples?: readonly unknown[]
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, JsonSchemaNode>>
  readonly additionalProperties?: boolean | JsonSchemaNode
  readonly items?: JsonSchemaNode
  readonly anyOf?: readonly JsonSchemaNode[]
  readonly oneOf?: readonly JsonSchemaNode[]
}

export type JsonSchemaDefinitions = Readonly<Record<string, JsonSchemaNode>>

export interface SchemaKeyWithExamples {
  /** For example "port", or "NAME.port" below a user-chosen name. */
  readonly path: string
  readonly schema: JsonSchemaNode
  readonly required: boolean
  /** The key's values in the examples. */
  readonly examples: readonly unknown[]
}

/** Inlines a schema's $ref. The schema's own keywords take precedence. */
export function resolveSchemaRef(schema: JsonSchemaNode, defs: JsonSchemaDefinitions): JsonSchemaNode {
  const { $ref, ...local } = schema
  const target = $ref === undefined ? undefined : defs[$ref.replace('#/$defs/', '')]
  return target === undefined ? local : { ...resolveSchemaRef(target, defs), ...local }
}

/** Lists each key once, in schema order. `examples` are values that match the schema. */
export function listSchemaKeys(
  schema: JsonSchemaNode,
  examples: readonly unknown[],
  defs: JsonSchemaDefinitions,
): readonly SchemaKeyWithExamples[] {
  const {
    properties = {},
    required = [],
    additionalProperties,
    items,
    anyOf = [],
    oneOf = [],
  } = resolveSchemaRef(schema, defs)
  const maps = examples.filter(isRecord)
  const named = Object.entries(properties).map(([path, property]) => ({
    path,
    schema: resolveSchemaRef(property, defs),
    required: required.includes(path),
    examples: maps.flatMap((map) => (Object.hasOwn(map, path) ? [map[path]] : [])),
  }))
  const byName =
    typeof additionalProperties === 'object'
      ? listSchemaKeys(additionalProperties, maps.flatMap(Object.values), defs)
      : []
  const inItems = items === undefined ? [] : listSchemaKeys(items, examples.filter(Array.isArray).flat(), defs)
  const forms = [...anyOf, ...oneOf].flatMap((form) => listSchemaKeys(form, examples, defs))
  const all = [...named, ...byName.map((key) => ({ ...key, path: `NAME.${key.path}` })), ...inItems, ...forms]
  return [...new Map(all.toReversed().map((key) => [key.path, key])).values()].toReversed()
}

/** Finds out what a schema allows at a path without compiling it, which would take longer than all of `check`. */
import { valueAtPath } from '../value-at-path.ts'
import type { JsonSchemaDefinitions, JsonSchemaNode } from './schema-keys.ts'

/** One alternative of a schema. */
export interface SchemaForm extends JsonSchemaNode {
  readonly allOf?: readonly SchemaForm[]
  readonly patternProperties?: Readonly<Record<string, SchemaForm>>
  readonly propertyNames?: SchemaForm
  readonly minProperties?: number
  readonly maxLength?: number
}

/** Empty if the schema does not know a key of the path. */
export function listSchemaForms(
  defs: JsonSchemaDefinitions,
  def: string,
  path: readonly (string | number)[],
): readonly SchemaForm[] {
  return path.reduce(
    (forms, step) => forms.flatMap((form) => expand(findChild(form, step, defs), defs)),
    expand(defs[def] ?? false, defs),
  )
}

export function allowsType({ type, enum: choices, const: only }: SchemaForm, wanted: string): boolean {
  if (type !== undefined) return [type].flat().includes(wanted)
  return (choices ?? (only === undefined ? undefined : [only]))?.some((each) => typeof each === wanted) ?? true
}

export function allowsText(form: SchemaForm, text: string): boolean {
  const { enum: choices, const: only = text, pattern = '', maxLength = Infinity } = form
  const isChoice = only === text && choices?.includes(text) !== false
  return allowsType(form, 'string') && isChoice && text.length <= maxLength && new RegExp(pattern, 'u').test(text)
}

function findChild(form: SchemaForm, step: string | number, defs: JsonSchemaDefinitions): SchemaForm | boolean {
  if (typeof step === 'number') return allowsType(form, 'array') && (form.items ?? true)
  const { properties = {}, patternProperties = {}, propertyNames = true, additionalProperties = true } = form
  if (!allowsType(form, 'object') || !expand(propertyNames, defs).some((each) => allowsText(each, step))) return false
  if (Object.hasOwn(properties, step)) return properties[step]!
  const matching = Object.entries(patternProperties).find(([pattern]) => new RegExp(pattern, 'u').test(step))
  return matching?.[1] ?? additionalProperties
}

/** Cached, because hundreds of guests may each remove a default. */
const formsCache = new WeakMap<JsonSchemaDefinitions, Map<SchemaForm | boolean, readonly SchemaForm[]>>()

function expand(schema: SchemaForm | boolean, defs: JsonSchemaDefinitions): readonly SchemaForm[] {
  const cache = formsCache.get(defs) ?? new Map<SchemaForm | boolean, readonly SchemaForm[]>()
  formsCache.set(defs, cache)
  const forms = cache.get(schema) ?? listAlternatives(schema, defs)
  cache.set(schema, forms)
  return forms
}

function listAlternatives(schema: SchemaForm | boolean, defs: JsonSchemaDefinitions): readonly SchemaForm[] {
  if (typeof schema === 'boolean') return schema ? [{}] : []
  const { $ref, allOf = [], anyOf, oneOf, ...own } = schema
  const target = $ref === undefined ? true : ((valueAtPath(defs, $ref.split('/').slice(2)) ?? true) as SchemaForm)
  return [[target], ...allOf.map((part) => [part]), anyOf ?? [true], oneOf ?? [true]].reduce<readonly SchemaForm[]>(
    (forms, alternatives) =>
      alternatives
        .flatMap((each) => expand(each, defs))
        .flatMap((part) =>
          forms.map((form) => ({ ...form, ...part, properties: { ...form.properties, ...part.properties } })),
        ),
    [own],
  )
}

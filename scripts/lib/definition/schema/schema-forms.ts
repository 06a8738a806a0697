/** Finds out what a schema allows without compiling it, which would take longer than all of `check`. */
import { valueAtPath } from '../value-at-path.ts'
import type { YamlPath } from '../yaml/format-yaml.ts'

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

export type SchemaDefinitions = Readonly<Record<string, JsonSchemaNode>>

/** Inlines a schema's $ref. The schema's own keywords take precedence. */
export function resolveSchemaRef(schema: JsonSchemaNode, defs: SchemaDefinitions): JsonSchemaNode {
  const { $ref, ...local } = schema
  const target = $ref === undefined ? undefined : defs[$ref.replace('#/$defs/', '')]
  return target === undefined ? local : { ...resolveSchemaRef(target, defs), ...local }
}

/** One alternative of a schema. */
export interface SchemaForm extends JsonSchemaNode {
  readonly allOf?: readonly SchemaForm[]
  readonly patternProperties?: Readonly<Record<string, SchemaForm>>
  readonly propertyNames?: SchemaForm
  readonly minProperties?: number
  readonly minLength?: number
  readonly maxLength?: number
}

/** Empty if the schema does not know a key of the path. */
export function listSchemaForms(defs: SchemaDefinitions, def: string, path: YamlPath): readonly SchemaForm[] {
  let forms = expand(defs[def] ?? false, defs)
  for (const step of path) forms = forms.flatMap((form) => expand(findChild(form, step, defs), defs))
  return forms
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

export function allowsScalar(form: SchemaForm, value: string | number | boolean): boolean {
  const { enum: choices, const: only = value, minimum = -Infinity, maximum = Infinity, minLength = 0 } = form
  if (typeof value === 'string') return value.length >= minLength && allowsText(form, value)
  if (only !== value || choices?.includes(value) === false) return false
  if (typeof value === 'boolean') return allowsType(form, 'boolean')
  const hasType = allowsType(form, 'number') || (Number.isInteger(value) && allowsType(form, 'integer'))
  return hasType && value >= minimum && value <= maximum
}

function findChild(form: SchemaForm, step: string | number, defs: SchemaDefinitions): SchemaForm | boolean {
  if (typeof step === 'number') return allowsType(form, 'array') && (form.items ?? true)
  const { properties = {}, patternProperties = {}, propertyNames = true, additionalProperties = true } = form
  if (!allowsType(form, 'object') || !expand(propertyNames, defs).some((each) => allowsText(each, step))) return false
  if (Object.hasOwn(properties, step)) return properties[step]!
  const matching = Object.entries(patternProperties).find(([pattern]) => new RegExp(pattern, 'u').test(step))
  return matching?.[1] ?? additionalProperties
}

/** Cached, because hundreds of guests may each remove a default. */
const formsCache = new WeakMap<SchemaDefinitions, Map<SchemaForm | boolean, readonly SchemaForm[]>>()

function expand(schema: SchemaForm | boolean, defs: SchemaDefinitions): readonly SchemaForm[] {
  const cache = formsCache.getOrInsertComputed(defs, () => new Map())
  return cache.getOrInsertComputed(schema, () => listAlternatives(schema, defs))
}

function listAlternatives(schema: SchemaForm | boolean, defs: SchemaDefinitions): readonly SchemaForm[] {
  if (typeof schema === 'boolean') return schema ? [{}] : []
  const { $ref, allOf = [], anyOf, oneOf, ...own } = schema
  const target = $ref === undefined ? true : ((valueAtPath(defs, $ref.split('/').slice(2)) ?? true) as SchemaForm)
  let forms: readonly SchemaForm[] = [own]
  const combine = (part: SchemaForm) =>
    forms.map((form) => ({ ...form, ...part, properties: { ...form.properties, ...part.properties } }))
  for (const alternatives of [[target], ...allOf.map((part) => [part]), anyOf ?? [true], oneOf ?? [true]])
    forms = alternatives.flatMap((each) => expand(each, defs)).flatMap(combine)
  return forms
}

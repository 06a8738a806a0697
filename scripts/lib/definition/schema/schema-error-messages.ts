/** Turns ajv errors into readable findings. */
import type { ErrorObject } from 'ajv/dist/2020.js'
import type { Finding } from '../../../../renderers/renderer.ts'
import { closestMatch } from '../../../../renderers/shared/did-you-mean.ts'
import { displayValue } from '../display-value.ts'
import { findYamlTypoInLine } from '../yaml/yaml-typo.ts'
import { suggestValidSpelling } from './suggest-spelling.ts'

interface ErrorText {
  readonly rule: string
  readonly message: string
  readonly help: string
}

interface Schema {
  readonly title?: string
  readonly description?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly enum?: readonly unknown[]
  readonly pattern?: string
  readonly $ref?: string
}

/**
 * Describes the error and how to fix it. The finding points at the key if the key itself is wrong or its map lacks a
 * required key.
 */
export function schemaErrorToFinding(file: string, root: unknown, error: ErrorObject): Finding {
  const path = parseJsonPointer(error.instancePath)
  const text = describeError(error, path, root)
  const isEmptyService = (root === null || root === undefined) && file.startsWith('services/')
  const base = {
    severity: 'error',
    ...text,
    help: isEmptyService ? `write it, or delete the file if the lab is to do without. ${text.help}` : text.help,
  } as const
  const { additionalProperty } = error.params as { additionalProperty?: string }
  const key = error.propertyName ?? additionalProperty
  if (key !== undefined) return { ...base, at: { file, path: [...path, key] }, onKey: true }
  const { i, j } = error.params as { i?: number; j?: number }
  if (i !== undefined && j !== undefined) return { ...base, at: { file, path: [...path, Math.max(i, j)] } }
  const onKey = error.keyword === 'required' || error.keyword === 'dependentRequired'
  return { ...base, at: { file, path }, ...(onKey ? { onKey } : {}) }
}

/** For an unknown-key error, returns the known key that was probably intended. */
export function suggestKnownKey({ params, parentSchema }: ErrorObject): string | null {
  const key = (params as { additionalProperty: string }).additionalProperty
  return closestMatch(key, Object.keys((parentSchema as Schema).properties ?? {}))
}

function describeError(error: ErrorObject, path: readonly string[], root: unknown): ErrorText {
  const schema = error.parentSchema as Schema
  const value: unknown = error.propertyName ?? error.data
  const describe = Object.hasOwn(describersByKeyword, error.keyword) ? describersByKeyword[error.keyword] : undefined
  if (describe === undefined) {
    const message = `${displayValue(value)} is not allowed here: it ${error.message ?? 'does not fit the schema'}`
    return { rule: 'not-allowed', message, help: schemaHelp(schema) }
  }
  return describe({ schema, value, params: error.params as Params, where: describeContainer(path, root) })
}

type Params = Readonly<Record<string, unknown>>

interface ErrorContext {
  readonly schema: Schema
  readonly value: unknown
  readonly params: Params
  /** Describes the map that has an unknown or missing key. */
  readonly where: string
}

const describersByKeyword: Readonly<Record<string, (found: ErrorContext) => ErrorText>> = {
  additionalProperties: unknownKey,
  unevaluatedProperties: unknownKey,
  required: ({ schema, params, where }) => missingKey(schema, String(params['missingProperty']), where),
  dependentRequired: ({ schema, params, where }) => missingKey(schema, String(params['missingProperty']), where),
  type: ({ schema, value, params }) => wrongType(schema, value, [params['type']].flat() as string[]),
  enum: ({ schema, value }) => notInEnum(schema, value, (schema.enum ?? []).map(String)),
  const: ({ schema, value, params }) => notInEnum(schema, value, [String(params['allowedValue'])]),
  pattern: ({ schema, value }) => ({
    rule: 'malformed',
    message: `${displayValue(value)} is not valid here`,
    help: helpForPattern(schema, value),
  }),
  minimum: ({ schema, value, params }) =>
    outOfRange(schema, `${displayValue(value)} is less than ${String(params['limit'])}`),
  maximum: ({ schema, value, params }) =>
    outOfRange(schema, `${displayValue(value)} is more than ${String(params['limit'])}`),
  exclusiveMinimum: ({ schema, value, params }) =>
    outOfRange(schema, `${displayValue(value)} is not more than ${String(params['limit'])}`),
  exclusiveMaximum: ({ schema, value, params }) =>
    outOfRange(schema, `${displayValue(value)} is not less than ${String(params['limit'])}`),
  minLength: ({ schema, value, params }) => wrongLength(schema, value, 'needs at least', params, characters),
  maxLength: ({ schema, value, params }) => wrongLength(schema, value, 'may have at most', params, characters),
  minItems: ({ schema, value, params }) => wrongLength(schema, value, 'needs at least', params, entries),
  maxItems: ({ schema, value, params }) => wrongLength(schema, value, 'may have at most', params, entries),
  minProperties: ({ schema, value, params }) => wrongLength(schema, value, 'needs at least', params, entries),
  maxProperties: ({ schema, value, params }) => wrongLength(schema, value, 'may have at most', params, entries),
  uniqueItems: ({ value, params }) => ({
    rule: 'duplicate-entry',
    message: `${displayValue((value as unknown[])[Number(params['i'])])} is in the list twice`,
    help: 'remove one of the two',
  }),
}

function unknownKey({ schema, params, where }: ErrorContext): ErrorText {
  const key = String(params['additionalProperty'] ?? params['unevaluatedProperty'])
  const known = Object.keys(schema.properties ?? {})
  const suggestion = closestMatch(key, known)
  const help = suggestion === null ? `allowed here: ${known.toSorted().join(', ')}` : `did you mean "${suggestion}"?`
  return { rule: 'unknown-key', message: `there is no key ${displayValue(key)} in ${where}`, help }
}

function helpForPattern(schema: Schema, value: unknown): string {
  const spelling = suggestValidSpelling(value, schema.pattern)
  return spelling === null ? schemaHelp(schema) : `write ${spelling}`
}

function missingKey(schema: Schema, key: string, where: string): ErrorText {
  const wanted = schema.properties?.[key]
  const description = wanted?.description ?? wanted?.title ?? ''
  const help = `add "${key}:"${description === '' ? '' : ` (${description.replace(/\.$/, '')})`}`
  return { rule: 'missing-key', message: `the key "${key}" is missing in ${where}`, help }
}

function wrongType(schema: Schema, value: unknown, types: readonly string[]): ErrorText {
  const names = types.map((type) => typeNames[type] ?? type)
  const wanted = names.length > 2 ? `${names.slice(0, -1).join(', ')} or ${names.at(-1)!}` : names.join(' or ')
  const isNumber = typeof value === 'number' || typeof value === 'boolean'
  const matchesPattern = schema.pattern === undefined || new RegExp(schema.pattern, 'u').test(String(value))
  // Quoting would not help if the value lacks a unit: "30" is as wrong as 30.
  if (isNumber && types.includes('string') && !matchesPattern)
    return {
      rule: 'wrong-type',
      message: `${displayValue(value)} is not valid here`,
      help: helpForPattern(schema, value),
    }
  const typo = typeof value === 'string' && types.includes('object') ? findYamlTypoInLine(value, 0) : null
  if (typo !== null) return { rule: 'wrong-type', message: typo.message, help: typo.help }
  const quotes =
    isNumber && types.includes('string')
      ? 'put it in quotes. '
      : isNeedlesslyQuoted(value, types)
        ? 'remove the quotes. '
        : ''
  const isEmpty = value === null || value === undefined
  return {
    rule: 'wrong-type',
    message: isEmpty
      ? `there is nothing here; it has to be ${wanted}`
      : `${typeof value === 'number' ? 'the number ' : ''}${displayValue(value)} is not ${wanted}`,
    help: `${quotes}${schemaHelp(schema)}`,
  }
}

/** Whether the string would have the expected type without its quotes. */
function isNeedlesslyQuoted(value: unknown, types: readonly string[]): boolean {
  if (typeof value !== 'string') return false
  const isWhole = /^-?\d{1,15}$/.test(value)
  if (types.includes('integer') && isWhole) return true
  if (types.includes('number') && (isWhole || /^-?\d{1,15}\.\d+$/.test(value))) return true
  return types.includes('boolean') && /^(?:true|false)$/.test(value)
}

const typeNames: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  integer: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'a map',
  null: 'nothing',
}

function notInEnum(schema: Schema, value: unknown, allowed: readonly string[]): ErrorText {
  const suggestion = typeof value === 'string' ? closestMatch(value, allowed) : null
  const help = suggestion === null ? schemaHelp(schema) : `did you mean "${suggestion}"?`
  const message =
    allowed.length === 1
      ? `${displayValue(value)} is not allowed here, only "${allowed.join('')}"`
      : `${displayValue(value)} is not one of ${allowed.join(', ')}`
  return { rule: 'not-allowed', message, help }
}

function outOfRange(schema: Schema, message: string): ErrorText {
  return { rule: 'out-of-range', message, help: schemaHelp(schema) }
}

function wrongLength(schema: Schema, value: unknown, bound: string, params: Params, [one, many]: Noun): ErrorText {
  const length = typeof value === 'string' ? Array.from(value).length : Object.keys(value as object).length
  const has = length === 0 ? `no ${one}` : `${length} ${length === 1 ? one : many}`
  const message = `${displayValue(value)} has ${has}; it ${bound} ${String(params['limit'])}`
  return { rule: 'wrong-length', message, help: schemaHelp(schema) }
}

/** Singular and plural. */
type Noun = readonly [string, string]
const characters: Noun = ['character', 'characters']
const entries: Noun = ['entry', 'entries']

/** Uses the schema's description as help text. A test ensures that there is one wherever a value can be invalid. */
function schemaHelp({ title, description }: Schema): string {
  return (description ?? title ?? '"quorate explain" shows what is allowed').replace(/\.$/, '')
}

function describeContainer(path: readonly string[], root: unknown): string {
  const last = path.at(-1)
  if (last === undefined) return 'this file'
  if (!/^\d+$/.test(last)) return displayValue(last)
  const list: unknown = path.slice(0, -1).reduce((value, step) => (value as Record<string, unknown>)[step], root)
  const listName = path.at(-2) === undefined ? 'the list' : displayValue(path.at(-2))
  return Array.isArray(list) ? `entry ${Number(last) + 1} of ${listName}` : displayValue(last)
}

/** Splits a JSON Pointer (RFC 6901) such as "/servers/dns1" into its segments. */
export function parseJsonPointer(pointer: string): string[] {
  return pointer
    .split('/')
    .slice(1)
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'))
}

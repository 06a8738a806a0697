/** Turns ajv errors into readable findings. */
import type { ErrorObject } from 'ajv/dist/2020.js'
import { showValue, sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { joinWithOr, pluralize } from '../../../../renderers/shared/words.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { findClosestName } from '../../../../renderers/shared/did-you-mean.ts'
import { findYamlTypoInLine, type YamlProblem } from '../../../../renderers/shared/yaml/yaml-errors.ts'
import { getOwn } from '../../../../renderers/shared/collections.ts'
import { keyErrorFinding, errorFinding } from '../../../../renderers/shared/model/findings.ts'
import { valueAtPath } from '../value-at-path.ts'
import { correctKey, readSwitch } from './correct-value.ts'
import { formatExample, suggestCorrectedLine } from './correction-help.ts'
import { findExampleValue, valuesUnderKey } from './example-value.ts'
import { explainPatternMismatch, suggestSizeSpelling, findOddCharacter } from './explain-pattern-mismatch.ts'
import { findExplainTopic } from './explain-topics.ts'
import { listSchemaForms, resolveSchemaRef, type JsonSchemaNode, type SchemaDefinitions } from './schema-forms.ts'
import { formatUnknownKeyHelp, type ValueInFile } from './unknown-key-help.ts'
import type { YamlPath } from '../yaml/format-yaml.ts'

type ErrorText = Pick<Finding, 'rule' | 'message' | 'help'>

/**
 * Describes the error and how to fix it. The finding points at the key if the key itself is wrong or its map lacks a
 * required key. `def` is the file's entry in `defs`.
 */
export function schemaErrorToFinding(
  file: string,
  root: unknown,
  error: ErrorObject,
  def: string,
  defs: SchemaDefinitions,
): Finding {
  const path = parseJsonPointer(error.instancePath)
  const { propertyName, keyword, params } = error
  const context: ErrorContext = {
    file,
    root,
    path,
    schema: error.parentSchema as JsonSchemaNode,
    value: propertyName ?? error.data,
    params,
    where: describeContainer(path, root),
    key: propertyName === undefined ? path.findLast((step) => !/^\d+$/.test(step)) : undefined,
    def,
    defs,
  }
  const text = getOwn(describersByKeyword, keyword)?.(context) ?? otherError(context, error)
  const isEmptyService = root == null && file.startsWith('services/')
  const help = isEmptyService
    ? `fill in the file, or delete it if you do not need the service; ${explainHelp(def)}`
    : (suggestCorrection(context, error) ?? text.help)
  const { additionalProperty, i, j } = params as { additionalProperty?: string; i?: number; j?: number }
  const key = propertyName ?? additionalProperty
  const step = key ?? (i !== undefined && j !== undefined ? Math.max(i, j) : undefined)
  const at = { file, path: step === undefined ? path : [...path, step] }
  const isOnKey = key !== undefined || keyword === 'required' || keyword === 'dependentRequired'
  return (isOnKey ? keyErrorFinding : errorFinding)(text.rule, at, text.message, help)
}

interface ErrorContext extends ValueInFile {
  readonly value: unknown
  readonly params: Readonly<Record<string, unknown>>
  /** Describes the value's position, or the map that has an unknown or missing key. */
  readonly where: string
  /** The key of the value or of its list. Undefined for a whole file, and if the value is itself a key. */
  readonly key: string | undefined
}

/** The line to write instead of a key or value whose meaning is plain. Null for any other error. */
function suggestCorrection(context: ErrorContext, { keyword, propertyName }: ErrorObject): string | null {
  if (!['type', 'enum', 'const', 'pattern'].includes(keyword)) return null
  const { root, def, defs } = context
  const path = withNumericIndexes(context.path, root)
  if (propertyName !== undefined) {
    const key = correctKey(propertyName, { defs, def, path })
    return key === undefined || key === propertyName ? null : `did you mean "${sanitizeForDisplay(key)}"?`
  }
  return findKeyTypo(context) === null ? suggestCorrectedLine(root, { defs, def, path }) : null
}

/** For text in place of a map, if the text starts with a key of that map. Other texts have colons too. */
function findKeyTypo({ root, path, value, params, def, defs }: ErrorContext): YamlProblem | null {
  if (typeof value !== 'string' || ![params['type']].flat().includes('object')) return null
  const [key = ''] = /[\w.-]+/.exec(value) ?? []
  const isKey = listSchemaForms(defs, def, [...withNumericIndexes(path, root), key]).length > 0
  return isKey ? findYamlTypoInLine(value, 0) : null
}

/** ajv has a list's index as text. */
function withNumericIndexes(path: readonly string[], root: unknown): YamlPath {
  return path.map((step, index) => (Array.isArray(valueAtPath(root, path.slice(0, index))) ? Number(step) : step))
}

const describersByKeyword: Readonly<Record<string, (found: ErrorContext) => ErrorText>> = {
  additionalProperties: unknownKey,
  unevaluatedProperties: unknownKey,
  required: missingKey,
  dependentRequired: missingKey,
  type: wrongType,
  enum: (context) => notInEnum(context, (context.schema.enum ?? []).map(String)),
  const: (context) => notInEnum(context, [String(context.params['allowedValue'])]),
  pattern: patternMismatch,
  minimum: (context) => outOfRange(context, 'is less than the minimum of'),
  maximum: (context) => outOfRange(context, 'is greater than the maximum of'),
  exclusiveMinimum: (context) => outOfRange(context, 'must be greater than'),
  exclusiveMaximum: (context) => outOfRange(context, 'must be less than'),
  minLength: (context) => wrongLength(context, 'minimum'),
  maxLength: (context) => wrongLength(context, 'maximum'),
  minItems: (context) => wrongLength(context, 'minimum'),
  maxItems: (context) => wrongLength(context, 'maximum'),
  minProperties: (context) => wrongLength(context, 'minimum'),
  maxProperties: tooManyKeys,
  uniqueItems: ({ value, params }) => ({
    rule: 'duplicate-entry',
    message: `${showValue((value as unknown[])[Number(params['i'])])} is listed twice`,
    help: 'remove one of the two',
  }),
}

function otherError(context: ErrorContext, { message: reason = 'does not match the schema' }: ErrorObject): ErrorText {
  const message = `${showValue(context.value)} is not allowed here: it ${reason}`
  return { rule: 'not-allowed', message, help: schemaHelp(context) }
}

function unknownKey(context: ErrorContext): ErrorText {
  const { schema, params, where } = context
  const key = String(params['additionalProperty'] ?? params['unevaluatedProperty'])
  const known = Object.keys(schema.properties ?? {})
  if (known.includes('publicKey') && /^private[-_]?key$/i.test(key))
    return {
      rule: 'private-key',
      message: `a private key must not be in the repository, but ${where} has one`,
      help: 'remove it, and set "publicKey" to the output of  wg pubkey <FILE. If it was ever committed, generate a new key',
    }
  const help = formatUnknownKeyHelp(key, context)
  return { rule: 'unknown-key', message: `unknown key ${showValue(key)} in ${where}`, help }
}

function patternMismatch(context: ErrorContext): ErrorText {
  const message = `${showValue(context.value)} is not valid here`
  // The word is the mistake, and not one of its letters.
  if (/^dhcp$/i.test(String(context.value))) return { rule: 'malformed', message, help: schemaHelp(context) }
  const pattern = String(context.params['pattern'])
  const odd = findOddCharacter(context.value, (text) => new RegExp(pattern, 'u').test(text))
  const cause = odd?.cause ?? explainPatternMismatch(String(context.value), pattern)
  const help = odd?.help ?? helpForPattern(context)
  return { rule: 'malformed', message: cause === null ? message : `${message}, because ${cause}`, help }
}

function helpForPattern(context: ErrorContext): string {
  const spelling = suggestSizeSpelling(context.value, context.schema.pattern)
  return spelling === null ? schemaHelp(context) : `write ${spelling}`
}

function missingKey(context: ErrorContext): ErrorText {
  const key = String(context.params['missingProperty'])
  const schema = resolveSchemaRef(context.schema.properties?.[key] ?? {}, context.defs)
  const help = `add "${key}:". ${schemaHelp({ ...context, schema, key })}`
  return { rule: 'missing-key', message: `the key "${key}" is missing in ${context.where}`, help }
}

function wrongType(context: ErrorContext): ErrorText {
  const { schema, value, params, where } = context
  const rule = 'wrong-type'
  const types = [params['type']].flat() as string[]
  const lacksQuotes = (typeof value === 'number' || typeof value === 'boolean') && types.includes('string')
  // Quoting would not help if the value lacks a unit: "30" is as wrong as 30.
  if (lacksQuotes && !new RegExp(schema.pattern ?? '', 'u').test(String(value)))
    return { rule, message: `${showValue(value)} is not valid here`, help: helpForPattern(context) }
  const typo = findKeyTypo(context)
  if (typo !== null) return { rule, message: typo.message, help: typo.help }
  let help = schemaHelp(context)
  if (lacksQuotes) help = `put it in quotes. ${help}`
  else if (Array.isArray(value) && value.length > 1 && !types.includes('object')) help = `write only one value. ${help}`
  const wanted = joinWithOr(types.map((type) => typeNames[type] ?? type))
  if (value == null) return { rule, message: `${where} is empty, but must be ${wanted}`, help }
  const message = `${typeof value === 'number' ? 'the number ' : ''}${showValue(value)} is not ${wanted}`
  return { rule, message, help }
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

function notInEnum({ value, where, schema }: ErrorContext, allowed: readonly string[]): ErrorText {
  const shown = showValue(value)
  if (typeof value === 'string' && allowed.includes(value))
    return { rule: 'not-allowed', message: `${shown} is text, because it is in quotes`, help: 'remove the quotes' }
  // Such a key can only be set or left out, and its one value is the opposite of what was typed.
  if (typeof schema.const === 'boolean' && readSwitch(value) === !schema.const)
    return { rule: 'not-allowed', message: `${where} can only be ${schema.const}`, help: `remove ${where}` }
  const odd = findOddCharacter(value, (text) => allowed.includes(text))
  if (odd !== null)
    return { rule: 'not-allowed', message: `${shown} is not allowed here, because ${odd.cause}`, help: odd.help }
  const suggestion = typeof value === 'string' && allowed.length > 1 ? findClosestName(value, allowed) : null
  const choices = joinWithOr(allowed)
  const help = suggestion === null ? `write ${choices}` : `did you mean "${suggestion}"? Write ${choices}`
  const message = (value ?? '') === '' ? `${where} is empty` : `${shown} is not allowed here`
  return { rule: 'not-allowed', message, help }
}

function outOfRange(context: ErrorContext, comparison: string): ErrorText {
  const { minimum, maximum } = context.schema
  const message = `${showValue(context.value)} ${comparison} ${String(context.params['limit'])}`
  const isBounded = minimum !== undefined && maximum !== undefined
  const help = isBounded ? `write a number from ${minimum} to ${maximum}` : schemaHelp(context)
  return { rule: 'out-of-range', message, help }
}

function wrongLength(context: ErrorContext, bound: 'minimum' | 'maximum'): ErrorText {
  const { value, params, where, key } = context
  const isText = typeof value === 'string'
  const length = isText ? Array.from(value).length : Object.keys(value as object).length
  const subject = isText && key === undefined ? showValue(value) : where
  const size = isText ? pluralize(length, 'character') : pluralize(length, 'entry', 'entries')
  const fault = length === 0 ? 'is empty' : `has ${size}, but the ${bound} is ${String(params['limit'])}`
  const lead = length === 0 && !isText && key !== undefined ? 'add an entry, or remove the key if it is optional. ' : ''
  return { rule: 'wrong-length', message: `${subject} ${fault}`, help: `${lead}${schemaHelp(context)}` }
}

/** If only one key is allowed, the keys are alternatives. */
function tooManyKeys(context: ErrorContext): ErrorText {
  const text = wrongLength(context, 'maximum')
  const known = Object.keys(context.schema.properties ?? {})
  const used = known.filter((key) => Object.hasOwn(context.value as object, key))
  if (context.params['limit'] !== 1 || known.length < 2) return text
  const choices = used.length < 2 ? known : used
  const help =
    choices.length === 2 ? `use either ${joinWithOr(choices)}, not both` : `use only one of ${joinWithOr(choices)}`
  return { ...text, help }
}

const maxExampleLength = 100

/** The allowed values, or the schema's description with an example. Falls back to the command that shows one. */
function schemaHelp({ schema, key, def, defs }: ErrorContext): string {
  if (schema.enum !== undefined) return `write ${joinWithOr(schema.enum.map(String))}`
  const description = (schema.description ?? schema.title ?? '').replace(/\.$/, '')
  const lead = description === '' ? '' : `${description}. `
  if (schema.type === 'boolean') return `${lead}Write true or false`
  const example = findExampleValue(schema, defs, key === undefined ? [] : valuesUnderKey(defs[def]?.examples, key))
  const text = example === undefined ? '' : formatExample(example)
  const { minimum, maximum } = schema
  if (text === '' && minimum !== undefined && maximum !== undefined)
    return `${lead}Write a number from ${minimum} to ${maximum}`
  if (text === '' || text.length > maxExampleLength)
    return `${lead}${key === undefined ? explainHelp(def) : `"quorate explain ${findExplainTopic(def)}" has the details`}`
  return description.split(/[.,;]?(?: |$)/).includes(text) ? description : `${lead}Example: ${text}`
}

function explainHelp(def: string): string {
  return `"quorate explain ${findExplainTopic(def)}" shows an example`
}

function describeContainer(path: readonly string[], root: unknown): string {
  const last = path.at(-1)
  if (last === undefined) return 'this file'
  if (!Array.isArray(valueAtPath(root, path.slice(0, -1)))) return showValue(last)
  return `entry ${Number(last) + 1} of ${path.length === 1 ? 'the list' : showValue(path.at(-2))}`
}

/** Splits a JSON Pointer (RFC 6901) such as "/servers/dns1" into its segments. */
export function parseJsonPointer(pointer: string): string[] {
  const [, ...steps] = pointer.split('/')
  return steps.map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'))
}

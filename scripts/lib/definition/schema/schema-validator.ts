/** Validates a file's value against its schema definition. */
import { createRequire } from 'node:module'
import type { ErrorObject, ValidateFunction } from 'ajv/dist/2020.js'
import type { Finding, Renderer } from '../../../../renderers/renderer.ts'
import { keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { keepBestSchemaBranchErrors } from './best-branch-errors.ts'
import { schemaErrorToFinding, suggestKeyForSchemaTypo, parseJsonPointer } from './schema-error-messages.ts'
import { wrapScalarsInLists } from './wrap-scalars.ts'
import { preparedChecks } from './prepared-checks.ts'
import { findUnderIndentedYamlKeys, type UnderIndentedYamlKeys } from './under-indented-keys.ts'
import { assembleLabJsonSchema } from './schema.ts'
import type { JsonSchemaDefinitions } from './schema-keys.ts'
import { formatUntrustedValueForMessage } from '../display-value.ts'

/**
 * Validates one file's value against one entry of $defs and returns all errors. Modifies the value: a scalar that
 * should be a list is wrapped in a list.
 */
export type SchemaValidator = (def: string, file: string, value: unknown) => readonly Finding[]

/** Keywords for editors, which the validator ignores. */
const annotations = ['defaultSnippets', 'enumDescriptions', 'markdownDescription', 'markdownEnumDescriptions']

const validatorCache = new WeakMap<object, SchemaValidator>()

/** Each schema definition is compiled on first use, once per registry. */
export function getSchemaValidator(renderers: readonly Pick<Renderer, 'service' | 'schema'>[]): SchemaValidator {
  const check = validatorCache.get(renderers) ?? createValidator(renderers)
  validatorCache.set(renderers, check)
  return check
}

const definitionsCache = new WeakMap<object, JsonSchemaDefinitions>()

export function getSchemaDefinitions(
  renderers: readonly Pick<Renderer, 'service' | 'schema'>[],
): JsonSchemaDefinitions {
  const defs = definitionsCache.get(renderers) ?? (assembleLabJsonSchema(renderers).$defs as JsonSchemaDefinitions)
  definitionsCache.set(renderers, defs)
  return defs
}

function createValidator(renderers: readonly Pick<Renderer, 'service' | 'schema'>[]): SchemaValidator {
  const prepared = preparedChecks !== null && preparedChecks.renderers === renderers ? preparedChecks.checks : {}
  let compileDef: ReturnType<typeof createDefCompiler> | null = null
  return (def, file, value) => {
    if (prepared[def]?.(value) === true) return []
    const validate = (compileDef ??= createDefCompiler(assembleLabJsonSchema(renderers)))(def)
    if (validate === undefined) throw new Error(`lab.schema.json has no $defs/${def}`)
    if (validate(value)) return []
    const errors = validate.errors ?? []
    if (wrapScalarsInLists(value, errors) && validate(value)) return []
    return errorsToFindings(file, value, validate.errors ?? [], def, getSchemaDefinitions(renderers))
  }
}

/** Returns a function that compiles an entry of $defs on demand. */
function createDefCompiler(schema: object): (def: string) => ValidateFunction | undefined {
  // ajv is only loaded if there is no precompiled validator, or if that validator found an error.
  const { Ajv2020 } = createRequire(import.meta.url)('ajv/dist/2020.js') as typeof import('ajv/dist/2020.js')
  const ajv = new Ajv2020({
    allErrors: true,
    strict: true,
    allowUnionTypes: true,
    verbose: true,
    // A test validates the assembled schema against its meta-schema. Repeating that in every run would cost 40 ms.
    validateSchema: false,
    meta: false,
    // Each validator only runs once or twice, so optimizing costs more than it saves.
    code: { optimize: false },
  })
  ajv.addVocabulary(annotations)
  ajv.addSchema(schema, 'lab')
  return (def) => ajv.getSchema(`lab#/$defs/${def}`) as ValidateFunction | undefined
}

function errorsToFindings(
  file: string,
  value: unknown,
  errors: readonly ErrorObject[],
  def: string,
  defs: JsonSchemaDefinitions,
): readonly Finding[] {
  const misplaced = findUnderIndentedYamlKeys(value, defs[def]!, defs)
  const findings = new Map<string, Finding>()
  const found = misplaced.map((keys) => ({ at: JSON.stringify(keys.path), finding: underIndentedError(file, keys) }))
  for (const { at, finding } of found) findings.set(at, finding)
  for (const error of dropTypoFollowUps(keepBestSchemaBranchErrors(errors))) {
    if (misplaced.some((keys) => isCausedByIndentation(keys, error))) continue
    const finding = schemaErrorToFinding(file, value, error, def, defs)
    const key = JSON.stringify([finding.at.path, finding.onKey ?? false, finding.message])
    if (!findings.has(key)) findings.set(key, finding)
  }
  return [...findings.values()]
}

function underIndentedError(file: string, { path, owner, keys: [first = ''] }: UnderIndentedYamlKeys): Finding {
  const message = `${formatUntrustedValueForMessage(first)} belongs under ${formatUntrustedValueForMessage(owner)}, but is not indented far enough`
  const help = `indent it two spaces further than ${formatUntrustedValueForMessage(owner)}`
  return keyErrorFinding('indented-too-little', { file, path: [...path, first] }, message, help)
}

/**
 * Whether the error is caused by a key that is not indented enough. The error may be about that key, or about the
 * intended parent, which now lacks the key.
 */
function isCausedByIndentation(
  { path, owner, keys }: UnderIndentedYamlKeys,
  { instancePath, keyword, params }: ErrorObject,
): boolean {
  const at = parseJsonPointer(instancePath)
  if (path.some((step, depth) => at[depth] !== step)) return false
  const named = at[path.length] ?? (params as { additionalProperty?: string }).additionalProperty
  if (named !== owner) return named !== undefined && keys.includes(named)
  const { missingProperty } = params as { missingProperty?: string }
  return at.length === path.length + 1 && (keyword !== 'required' || keys.includes(missingProperty ?? ''))
}

/** Reports a misspelled key only once, by dropping the error about the intended key being missing. */
function dropTypoFollowUps(errors: readonly ErrorObject[]): readonly ErrorObject[] {
  if (!errors.some(({ keyword }) => keyword === 'required')) return errors
  const errorId = (path: string, key: string | null) => JSON.stringify([path, key])
  const misspelt = errors.filter(({ keyword }) => keyword === 'additionalProperties')
  const suggested = new Set(misspelt.map((error) => errorId(error.instancePath, suggestKeyForSchemaTypo(error))))
  return errors.filter(({ keyword, instancePath, params }) => {
    const missing = (params as { missingProperty: string }).missingProperty
    return keyword !== 'required' || !suggested.has(errorId(instancePath, missing))
  })
}

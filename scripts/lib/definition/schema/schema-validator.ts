/** Validates a file's value against its schema definition, and selects the errors that are worth reporting. */
import { createRequire } from 'node:module'
import type { ErrorObject, ValidateFunction } from 'ajv/dist/2020.js'
import type { Finding } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { valueAtPath } from '../value-at-path.ts'
import { findClosestName } from '../../../../renderers/shared/did-you-mean.ts'
import { schemaErrorToFinding, parseJsonPointer } from './schema-error-messages.ts'
import { preparedChecks } from './prepared-checks.ts'
import { findUnderIndentedKeys, underIndentedError, isCausedByIndentation } from './under-indented-keys.ts'
import { assembleLabJsonSchema, type ServiceSchema } from './schema.ts'
import type { SchemaDefinitions, JsonSchemaNode } from './schema-forms.ts'

/**
 * Validates one file's value against one entry of $defs and returns all errors. Modifies the value: a scalar that
 * should be a list is wrapped in a list.
 */
export type SchemaValidator = (def: string, file: string, value: unknown) => readonly Finding[]

const validatorCache = new WeakMap<object, SchemaValidator>()

/** Each schema definition is compiled on first use, once per registry. */
export function getSchemaValidator(renderers: readonly ServiceSchema[]): SchemaValidator {
  return validatorCache.getOrInsertComputed(renderers, () => createValidator(renderers))
}

const definitionsCache = new WeakMap<object, SchemaDefinitions>()

export function getSchemaDefinitions(renderers: readonly ServiceSchema[]): SchemaDefinitions {
  const assemble = () => assembleLabJsonSchema(renderers).$defs as SchemaDefinitions
  return definitionsCache.getOrInsertComputed(renderers, assemble)
}

function createValidator(renderers: readonly ServiceSchema[]): SchemaValidator {
  const prepared = preparedChecks !== null && preparedChecks.renderers === renderers ? preparedChecks.checks : {}
  let compileDef: ReturnType<typeof createDefCompiler> | null = null
  return (def, file, value) => {
    if (prepared[def]?.(value) === true) return []
    const validate = (compileDef ??= createDefCompiler(assembleLabJsonSchema(renderers)))(def)
    if (validate === undefined) throw new Error(`lab.schema.json has no $defs/${def}`)
    if (validate(value)) return []
    if (wrapScalarsInLists(value, validate.errors ?? []) && validate(value)) return []
    return errorsToFindings(file, value, validate.errors ?? [], def, getSchemaDefinitions(renderers))
  }
}

/** Keywords for editors, which the validator ignores. */
const annotations = ['defaultSnippets', 'enumDescriptions', 'markdownDescription', 'markdownEnumDescriptions']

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

/**
 * Wraps a scalar in a list wherever the schema allows a list, but no scalar. Modifies `value` in place, and returns whether
 * anything was wrapped.
 */
function wrapScalarsInLists(value: unknown, errors: readonly ErrorObject[]): boolean {
  let isWrapped = false
  for (const [pointer, group] of Map.groupBy(errors, ({ instancePath }) => instancePath)) {
    const { data } = group[0]!
    // If the schema allows several forms, there is one error for each.
    const forms = group.map(({ keyword, params }) => (keyword === 'type' ? String(params['type']) : keyword))
    const allowsOnlyList = ['array', 'array object anyOf'].includes(forms.join(' '))
    if (!allowsOnlyList || pointer === '' || !['string', 'number', 'boolean'].includes(typeof data)) continue
    const path = parseJsonPointer(pointer)
    Reflect.defineProperty(valueAtPath(value, path.slice(0, -1)) as object, path.at(-1)!, { value: [data] })
    isWrapped = true
  }
  return isWrapped
}

function errorsToFindings(
  file: string,
  value: unknown,
  errors: readonly ErrorObject[],
  def: string,
  defs: SchemaDefinitions,
): readonly Finding[] {
  const misplaced = findUnderIndentedKeys(value, defs[def]!, defs)
  const findings = new Map(misplaced.map((keys) => [JSON.stringify(keys.path), underIndentedError(file, keys)]))
  for (const error of dropTypoFollowUps(keepBestBranches(errors))) {
    if (misplaced.some((keys) => isCausedByIndentation(keys, error))) continue
    const finding = schemaErrorToFinding(file, value, error, def, defs)
    const key = JSON.stringify([finding.at.path, finding.onKey ?? false, finding.message])
    if (!findings.has(key)) findings.set(key, finding)
  }
  return [...findings.values()]
}

/** Reports a misspelled key only once, by dropping the error about the intended key being missing. */
function dropTypoFollowUps(errors: readonly ErrorObject[]): readonly ErrorObject[] {
  if (!errors.some(({ keyword }) => keyword === 'required')) return errors
  const intended = new Set<string>()
  for (const { keyword, instancePath, params, parentSchema } of errors) {
    if (keyword !== 'additionalProperties') continue
    const known = Object.keys((parentSchema as JsonSchemaNode).properties ?? {})
    intended.add(JSON.stringify([instancePath, findClosestName(String(params['additionalProperty']), known)]))
  }
  return errors.filter(
    ({ keyword, instancePath, params }) =>
      keyword !== 'required' || !intended.has(JSON.stringify([instancePath, params['missingProperty']])),
  )
}

/**
 * For a value with several allowed forms, keeps only the errors of the form that the user most likely intended.
 * ajv reports the errors of every branch of an anyOf or oneOf in order, followed by the error of the anyOf itself.
 * Behind a $ref, no path shows which branch an error belongs to, so the branches are inferred from the order.
 */
function keepBestBranches(errors: readonly ErrorObject[]): readonly ErrorObject[] {
  const kept: ErrorObject[] = []
  for (const error of errors) {
    // Skipped, because ajv also reports a separate error for the invalid key, which includes the pattern.
    if (error.keyword === 'propertyNames' || error.keyword === 'if') continue
    if (error.keyword !== 'anyOf' && error.keyword !== 'oneOf') kept.push(error)
    else {
      // The trailing errors about this value or its contents come from the branches.
      const start = kept.findLastIndex((other) => !`${other.instancePath}/`.startsWith(`${error.instancePath}/`)) + 1
      // Pushed one by one, because spreading a very long list would exceed the limit on function arguments.
      for (const one of bestBranchErrors(error, kept.splice(start))) kept.push(one)
    }
  }
  return kept
}

function bestBranchErrors(choice: ErrorObject, nested: readonly ErrorObject[]): readonly ErrorObject[] {
  const isWrongType = (error: ErrorObject) => error.keyword === 'type' && error.instancePath === choice.instancePath
  const others = nested.filter((error) => !isWrongType(error))
  const countTopLevel = (errors: ErrorObject[]) => errors.filter((error) => isTopLevelError(choice, error)).length
  const groups = groupByBranch(choice, others)
  const [nearest] = groups.toSorted((a, b) => countTopLevel(a) - countTopLevel(b) || a.length - b.length)
  if (nearest !== undefined) return nearest
  const types = unique(nested.flatMap(({ params }) => params['type'] as string | string[]))
  // Keep the anyOf or oneOf error itself, because no branch explains the failure. This also happens if several branches
  // of a oneOf match.
  return [types.length === 0 ? choice : { ...choice, keyword: 'type', params: { type: types } }]
}

/**
 * Within a branch, ajv reports errors about the value first, and then errors about its contents. So a new branch starts
 * at:
 * - an error about the value that follows an error about its contents
 * - an error about the value that comes from another schema
 * - an error about a key that the previous branch rejected
 */
function groupByBranch(choice: ErrorObject, errors: readonly ErrorObject[]): ErrorObject[][] {
  const groups: ErrorObject[][] = []
  const rejectedKeys = new Set<string | undefined>()
  const startsBranch = (error: ErrorObject, last: ErrorObject) =>
    isTopLevelError(choice, error)
      ? !isTopLevelError(choice, last) || last.parentSchema !== error.parentSchema
      : rejectedKeys.has(error.instancePath.slice(choice.instancePath.length).split('/')[1])
  for (const [index, error] of errors.entries()) {
    if (index === 0 || startsBranch(error, errors[index - 1]!)) {
      groups.push([])
      rejectedKeys.clear()
    }
    groups.at(-1)!.push(error)
    rejectedKeys.add((error.params as { additionalProperty?: string }).additionalProperty)
  }
  return groups
}

/** Whether the error is about the value as a whole, such as a missing or an unknown key. */
function isTopLevelError(choice: ErrorObject, error: ErrorObject): boolean {
  return error.instancePath === choice.instancePath && error.propertyName === undefined
}

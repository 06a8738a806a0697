/** Holds what a file says against its part of the schema. */
import { createRequire } from 'node:module'
import type { ErrorObject, ValidateFunction } from 'ajv/dist/2020.js'
import type { Finding, Renderer } from '../../../../renderers/renderer.ts'
import { mistakenKey } from '../../../../renderers/shared/model/mistake.ts'
import { chooseBranch } from './branch.ts'
import { complaint, meantKey, steps } from './complaint.ts'
import { listsOfOne } from './lists-of-one.ts'
import { preparedChecks } from './prepared-checks.ts'
import { misplacedKeys, type Misplaced } from './misplaced.ts'
import { assembleSchema, type LabSchema } from './schema.ts'
import type { Defs } from './schema-keys.ts'
import { shown } from '../shown.ts'

/** Checks one file's value against one entry of $defs; every mistake at once. In the value, a single one in the place of a list becomes a list of one. */
export type SchemaCheck = (def: string, file: string, value: unknown) => readonly Finding[]

/** Words for editors, which mean nothing to a validator. */
const annotations = ['defaultSnippets', 'enumDescriptions', 'markdownDescription', 'markdownEnumDescriptions']

const checks = new WeakMap<object, SchemaCheck>()

/** Compiles a part of the schema only when a file needs it, and once per registry. */
export function schemaCheck(renderers: readonly Pick<Renderer, 'service' | 'schema'>[]): SchemaCheck {
  const check = checks.get(renderers) ?? compile(renderers)
  checks.set(renderers, check)
  return check
}

function compile(renderers: readonly Pick<Renderer, 'service' | 'schema'>[]): SchemaCheck {
  const prepared = preparedChecks !== null && preparedChecks.renderers === renderers ? preparedChecks.checks : {}
  let assembled: LabSchema | null = null
  let compiledOf: ReturnType<typeof compiled> | null = null
  return (def, file, value) => {
    if (prepared[def]?.(value) === true) return []
    const validate = (compiledOf ??= compiled((assembled ??= assembleSchema(renderers))))(def)
    if (validate === undefined) throw new Error(`lab.schema.json has no $defs/${def}`)
    if (validate(value)) return []
    const errors = validate.errors ?? []
    if (listsOfOne(value, errors) && validate(value)) return []
    const { $defs } = (assembled ??= assembleSchema(renderers)) as { readonly $defs: Defs }
    return complaints(file, value, validate.errors ?? [], misplacedKeys(value, $defs[def]!, $defs))
  }
}

/** Compiles an entry of $defs when it is asked for. */
function compiled(schema: object): (def: string) => ValidateFunction | undefined {
  // Loaded where a build has no check of its own, or where one has found a mistake.
  const { Ajv2020 } = createRequire(import.meta.url)('ajv/dist/2020.js') as typeof import('ajv/dist/2020.js')
  const ajv = new Ajv2020({
    allErrors: true,
    strict: true,
    allowUnionTypes: true,
    verbose: true,
    // A test holds the assembled schema against its meta-schema; doing it again in every run costs 40 ms.
    validateSchema: false,
    meta: false,
    // Each part is run once or twice, so that optimizing costs more than it brings.
    code: { optimize: false },
  })
  ajv.addVocabulary(annotations)
  ajv.addSchema(schema, 'lab')
  return (def) => ajv.getSchema(`lab#/$defs/${def}`) as ValidateFunction | undefined
}

function complaints(
  file: string,
  value: unknown,
  errors: readonly ErrorObject[],
  misplaced: readonly Misplaced[],
): readonly Finding[] {
  const said = new Map<string, Finding>()
  const found = misplaced.map((keys) => ({ at: JSON.stringify(keys.path), finding: indentedTooLittle(file, keys) }))
  for (const { at, finding } of found) said.set(at, finding)
  for (const error of withoutEchoes(chooseBranch(errors))) {
    if (misplaced.some((keys) => isEchoOf(keys, error))) continue
    const finding = complaint(file, value, error)
    const key = JSON.stringify([finding.at.path, finding.onKey ?? false, finding.message])
    if (!said.has(key)) said.set(key, finding)
  }
  return [...said.values()]
}

function indentedTooLittle(file: string, { path, owner, keys: [first = ''] }: Misplaced): Finding {
  const message = `${shown(first)} is not indented far enough: it belongs to ${shown(owner)}`
  const help = `indent it two spaces further than ${shown(owner)}`
  return mistakenKey('indented-too-little', { file, path: [...path, first] }, message, help)
}

/** Whether it is said of a key that is in the wrong place, or of the one that does not have it. */
function isEchoOf({ path, owner, keys }: Misplaced, { instancePath, keyword, params }: ErrorObject): boolean {
  const at = steps(instancePath)
  if (path.some((step, depth) => at[depth] !== step)) return false
  const named = at[path.length] ?? (params as { additionalProperty?: string }).additionalProperty
  if (named !== owner) return named !== undefined && keys.includes(named)
  const { missingProperty } = params as { missingProperty?: string }
  return at.length === path.length + 1 && (keyword !== 'required' || keys.includes(missingProperty ?? ''))
}

/** A misspelt key is one mistake, though the key that was meant is missing, too. */
function withoutEchoes(errors: readonly ErrorObject[]): readonly ErrorObject[] {
  if (!errors.some(({ keyword }) => keyword === 'required')) return errors
  const idOf = (path: string, key: string | null) => JSON.stringify([path, key])
  const misspelt = errors.filter(({ keyword }) => keyword === 'additionalProperties')
  const meant = new Set(misspelt.map((error) => idOf(error.instancePath, meantKey(error))))
  return errors.filter(({ keyword, instancePath, params }) => {
    const missing = (params as { missingProperty: string }).missingProperty
    return keyword !== 'required' || !meant.has(idOf(instancePath, missing))
  })
}

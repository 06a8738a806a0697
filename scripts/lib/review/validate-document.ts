/** Validates the JSON documents that comments and issues are built from. */
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js'
import changes from './contracts/changes.schema.json' with { type: 'json' }
import drift from './contracts/drift.schema.json' with { type: 'json' }
import outcome from './contracts/outcome.schema.json' with { type: 'json' }
import problems from './contracts/problems.schema.json' with { type: 'json' }
import rehearsal from './contracts/rehearsal.schema.json' with { type: 'json' }
import rollout from './contracts/rollout.schema.json' with { type: 'json' }
import upkeep from './contracts/upkeep.schema.json' with { type: 'json' }

const schemas = { changes, drift, outcome, problems, rehearsal, rollout, upkeep }

export type JsonOutputSchemaName = keyof typeof schemas

/**
 * Describes the document's first schema violation, or returns null if it is valid. Unknown properties are ignored,
 * because in a pull request that upgrades quorate the new version writes the documents and the old version reads them.
 */
export function findJsonOutputSchemaViolation(name: JsonOutputSchemaName, document: unknown): string | null {
  const validate = getValidator(name)
  if (validate(document)) return null
  const { instancePath = '', message = 'does not match the schema' } = validate.errors?.[0] ?? {}
  return `${instancePath === '' ? 'the document' : instancePath} ${message}`
}

const validators = new Map<JsonOutputSchemaName, ValidateFunction>()

function getValidator(name: JsonOutputSchemaName): ValidateFunction {
  // A test validates the schemas against their meta-schema. allErrors is off, because the first violation is enough and
  // an untrusted document may have millions.
  const ajv = new Ajv2020({ strict: true, allowUnionTypes: true, validateSchema: false, meta: false })
  const validate = validators.get(name) ?? ajv.compile(allowAdditionalProperties(schemas[name]) as object)
  validators.set(name, validate)
  return validate
}

/** Removes every `additionalProperties: false` from a schema. */
function allowAdditionalProperties(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(allowAdditionalProperties)
  if (typeof schema !== 'object' || schema === null) return schema
  const entries = Object.entries(schema).filter(([key, value]) => key !== 'additionalProperties' || value !== false)
  return Object.fromEntries(entries.map(([key, value]) => [key, allowAdditionalProperties(value)]))
}

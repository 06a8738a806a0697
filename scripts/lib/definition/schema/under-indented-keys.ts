/** Detects under-indented keys, which are siblings of the key that they should be nested in. */
import type { ErrorObject } from 'ajv/dist/2020.js'
import { showValue } from '../../../../renderers/shared/display-value.ts'
import { findClosestName } from '../../../../renderers/shared/did-you-mean.ts'
import { isRecord, getOwn } from '../../../../renderers/shared/collections.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { resolveSchemaRef, type SchemaDefinitions, type JsonSchemaNode } from './schema-forms.ts'
import { parseJsonPointer } from './schema-error-messages.ts'

export interface UnderIndentedKeys {
  /** The path of the map that contains both the under-indented keys and their intended parent, `owner`. */
  readonly path: readonly string[]
  /** The key that the under-indented keys should be nested in. */
  readonly owner: string
  /** The under-indented keys in file order. Never empty. */
  readonly keys: readonly string[]
}

/** Only call this for a value that failed schema validation. */
export function findUnderIndentedKeys(
  value: unknown,
  schema: JsonSchemaNode,
  defs: SchemaDefinitions,
  path: readonly string[] = [],
): readonly UnderIndentedKeys[] {
  if (!isRecord(value)) return []
  const shape = mapShape(schema, defs)
  const found: UnderIndentedKeys[] = []
  let owner: string | null = null
  let keys: string[] = []
  for (const [key, item] of Object.entries(value)) {
    if (owner !== null && belongsUnderOwner(shape, [owner, value[owner]], [key, keys.length > 0 ? null : item], defs)) {
      if (keys.push(key) === 1) found.push({ path, owner, keys })
      continue
    }
    owner = key
    keys = []
    const inner = getOwn(shape.properties, key) ?? shape.named
    if (inner !== null) found.push(...findUnderIndentedKeys(item, inner, defs, [...path, key]))
  }
  return found
}

type Entry = readonly [key: string, value: unknown]

/** Whether a key is invalid at its current level and belongs inside the preceding key, its owner. */
function belongsUnderOwner(
  { properties, named }: MapShape,
  [owner, ownerValue]: Entry,
  [key, item]: Entry,
  defs: SchemaDefinitions,
): boolean {
  const isEmpty = ownerValue === null
  if (!isEmpty && (!isRecord(ownerValue) || Object.hasOwn(ownerValue, key))) return false
  const ownerSchema = getOwn(properties, owner)
  if (ownerSchema !== undefined) {
    const ownerShape = mapShape(ownerSchema, defs)
    if (Object.hasOwn(properties, key)) return false
    if (Object.hasOwn(ownerShape.properties, key)) return true
    // If the intended parent is empty, the key is more likely a user-chosen name than a known key with two typos. For
    // example, "services" is not a typo of "survives".
    return isEmpty && ownerShape.named !== null && findClosestName(key, Object.keys(properties), 1) === null
  }
  // The key is in a map of user-chosen names, but also matches a property of the intended parent. It counts as that
  // property, unless its value would be a valid entry of the map.
  if (named === null || isRecord(item)) return false
  return Object.hasOwn(mapShape(named, defs).properties, key) && (isEmpty || !acceptsString(named, defs))
}

/** The keys that a map allows: `properties` from the schema, and user-chosen keys with the schema `named`. */
interface MapShape {
  readonly properties: Readonly<Record<string, JsonSchemaNode>>
  readonly named: JsonSchemaNode | null
}

function mapShape(schema: JsonSchemaNode, defs: SchemaDefinitions): MapShape {
  const { properties = {}, additionalProperties: others, anyOf = [], oneOf = [] } = resolveSchemaRef(schema, defs)
  const forms = [...anyOf, ...oneOf].map((form) => mapShape(form, defs))
  return {
    properties: Object.assign({}, ...forms.map((form) => form.properties), properties) as MapShape['properties'],
    named: typeof others === 'object' ? others : (forms.find(({ named }) => named !== null)?.named ?? null),
  }
}

function acceptsString(schema: JsonSchemaNode, defs: SchemaDefinitions): boolean {
  const { type, anyOf = [], oneOf = [] } = resolveSchemaRef(schema, defs)
  return [type].flat().includes('string') || [...anyOf, ...oneOf].some((form) => acceptsString(form, defs))
}

export function underIndentedError(file: string, { path, owner, keys: [first = ''] }: UnderIndentedKeys): Finding {
  const message = `${showValue(first)} belongs under ${showValue(owner)}, but is not indented far enough`
  const help = `indent it two spaces further than ${showValue(owner)}`
  return keyErrorFinding('indented-too-little', { file, path: [...path, first] }, message, help)
}

/**
 * Whether the error is caused by a key that is not indented enough. The error may be about that key, or about the
 * intended parent, which now lacks the key.
 */
export function isCausedByIndentation({ path, owner, keys }: UnderIndentedKeys, error: ErrorObject): boolean {
  const { instancePath, keyword, params } = error
  const at = parseJsonPointer(instancePath)
  if (path.some((step, depth) => at[depth] !== step)) return false
  const named = at[path.length] ?? (params as { additionalProperty?: string }).additionalProperty
  if (named !== owner) return named !== undefined && keys.includes(named)
  const { missingProperty } = params as { missingProperty?: string }
  return at.length === path.length + 1 && (keyword !== 'required' || keys.includes(missingProperty ?? ''))
}

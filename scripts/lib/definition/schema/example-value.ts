/** Finds a value that a schema accepts, for the help text of an error. */
import { isRecord } from '../../../../renderers/shared/collections.ts'
import { resolveSchemaRef, type JsonSchemaNode, type SchemaDefinitions } from './schema-forms.ts'

/** A pattern that takes one of these says nothing about what its value is. */
const plainWords = ['web1', 'Example']

/** Tried in order if the schema offers no example, and its pattern asks for a particular format. */
const commonValues = [
  '192.0.2.10',
  '192.0.2.0/24',
  'root:root',
  'mail.example.com:587',
  '15m',
  '2026-01-31',
  'nginx.service',
  'de',
  'bridge-vlan-aware yes',
  'Subnet = 10.0.20.0/24',
  'ou=people,dc=example,dc=org',
  '(objectClass=person)',
  '89e92ceee5',
  'ab'.repeat(32),
  `${'ab:'.repeat(31)}ab`,
]

/**
 * `known` are the values that the file's example has under the same key. Returns undefined if no example can be
 * derived.
 */
export function findExampleValue(
  node: JsonSchemaNode,
  defs: SchemaDefinitions,
  known: readonly unknown[] = [],
): unknown {
  const schema = resolveSchemaRef(node, defs)
  const declared = schema.examples?.[0] ?? schema.const ?? schema.enum?.[0] ?? schema.default
  if (declared !== undefined) return declared
  const [form] = schema.anyOf ?? schema.oneOf ?? []
  if (form !== undefined && schema.type === undefined) return findExampleValue(form, defs, known)
  const [type] = [schema.type ?? 'string'].flat()
  if (type === 'boolean') return undefined
  if (type === 'object') return known.filter(isRecord).find((map) => hasOnlyKnownKeys(map, schema))
  if (type !== 'array') return findScalar(schema, type === 'string', known.flat())
  const item = findExampleValue(schema.items ?? {}, defs, known.flat())
  return item === undefined ? undefined : [item]
}

/** Returns all values under `key`, at any depth. */
export function valuesUnderKey(value: unknown, key: string): readonly unknown[] {
  if (value === null || typeof value !== 'object') return []
  return Object.entries(value).flatMap(([name, child]) => (name === key ? [child] : valuesUnderKey(child, key)))
}

/** The same key may hold another kind of map elsewhere in the file. */
function hasOnlyKnownKeys(map: object, { properties = {}, additionalProperties }: JsonSchemaNode): boolean {
  return additionalProperties !== false || Object.keys(map).every((key) => Object.hasOwn(properties, key))
}

function findScalar(schema: JsonSchemaNode, isText: boolean, known: readonly unknown[]): unknown {
  const { pattern = '', minimum = -Infinity, maximum = Infinity } = schema
  const mentioned = mentionedValues(schema.description ?? '')
  const matches = (value: unknown) => typeof value === 'string' && new RegExp(pattern, 'u').test(value)
  if (isText) return [...mentioned, ...known, ...(plainWords.some(matches) ? [] : commonValues)].find(matches)
  const isInRange = (value: unknown) => typeof value === 'number' && value >= minimum && value <= maximum
  return [...mentioned.map(Number), ...known].find(isInRange)
}

/** What follows "for example" or a colon in a description, unless it is an ordinary word. */
function mentionedValues(description: string): readonly string[] {
  return [...description.matchAll(/(?:for example|such as|:) (\S+?)[.,;]?(?=\s|$)/gi)]
    .map(([, word = '']) => word)
    .filter((word) => /[\d./@]|[a-z][A-Z]/.test(word))
}

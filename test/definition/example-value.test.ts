/** The example in a help line must be a value that the schema accepts in that place. */
import { Ajv2020, type ErrorObject } from 'ajv/dist/2020.js'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { builtInSchema as labSchema } from '../../scripts/build/built-in-schema.ts'
import { isRecord } from '../../renderers/shared/collections.ts'
import { findExampleValue, valuesUnderKey } from '../../scripts/lib/definition/schema/example-value.ts'
import { schemaErrorToFinding } from '../../scripts/lib/definition/schema/schema-error-messages.ts'
import type { JsonSchemaNode, SchemaDefinitions } from '../../scripts/lib/definition/schema/schema-forms.ts'

const defs = labSchema.$defs as SchemaDefinitions
const ajv = new Ajv2020({ strict: false, validateSchema: false, code: { optimize: false } }).addSchema(labSchema, 'lab')

/** The location of a value in one kind of file. */
interface Place {
  readonly def: string
  /** The JSON Pointer to `schema` in lab.schema.json. */
  readonly pointer: string
  readonly schema: JsonSchemaNode
  /** The key of the value or of its list. */
  readonly key: string
}

/** Lists the location and all locations below it. `seen` ends the recursion of schemas that refer to themselves. */
function listPlaces(place: Place, seen = new Set<string>()): readonly Place[] {
  const { pointer, schema, key } = place
  if (seen.has(`${pointer} ${key}`)) return []
  seen.add(`${pointer} ${key}`)
  const { $ref, properties = {}, additionalProperties, items } = schema
  const below = (step: string, child: JsonSchemaNode) => ({ ...place, pointer: `${pointer}/${step}`, schema: child })
  const children = [
    ...Object.entries(properties).map(([name, child]) => ({ ...below(`properties/${name}`, child), key: name })),
    ...(['anyOf', 'oneOf'] as const).flatMap(
      (word) => schema[word]?.map((form, at) => below(`${word}/${at}`, form)) ?? [],
    ),
    ...(typeof additionalProperties === 'object'
      ? likelyNames(place).map((name) => ({ ...below('additionalProperties', additionalProperties), key: name }))
      : []),
    ...(items === undefined ? [] : [below('items', items)]),
    ...($ref === undefined ? [] : [{ ...place, pointer: $ref, schema: defs[$ref.replace('#/$defs/', '')]! }]),
  ]
  return [place, ...children.flatMap((child) => listPlaces(child, seen))]
}

/** Names that a user may choose in a map: a new one, and those from the file's example. */
function likelyNames({ def, key }: Place): readonly string[] {
  const examples = defs[def]?.examples ?? []
  const maps = key === def ? examples : valuesUnderKey(examples, key)
  return ['other', ...maps.filter(isRecord).flatMap((map) => Object.keys(map))]
}

/** Returns the example in the help for a missing key, or undefined if the help has none. */
function exampleInHelp({ def, schema, key }: Place): string | undefined {
  const error: ErrorObject = {
    keyword: 'required',
    instancePath: '',
    schemaPath: '',
    params: { missingProperty: key },
    parentSchema: { properties: { [key]: schema } },
  }
  return /Example: (.*)$/.exec(schemaErrorToFinding('lab.yaml', {}, error, def, defs).help)?.[1]
}

test('the example in a help line is accepted by its schema, for every key of lab.schema.json', () => {
  const examples = Object.entries(defs)
    .filter(([def]) => !def.includes('.'))
    .flatMap(([def, schema]) => listPlaces({ def, pointer: `#/$defs/${def}`, schema, key: def }))
    .flatMap((place) => {
      const text = exampleInHelp(place)
      return text === undefined ? [] : [{ ...place, text }]
    })
  const rejected = examples
    .filter(({ pointer, text }) => !ajv.validate(`lab${pointer}`, parse(text)))
    .map(({ def, key, pointer, text }) => `${def}, ${key} (${pointer}): ${text}`)
  assert.is(rejected.join('\n'), '')
  assert.ok(examples.length > 300, `only ${examples.length} help lines have an example`)
})

test('a declared example comes first, then a value from the description, then one from the example file', () => {
  const schema = { type: 'string', description: 'A duration, for example 30s.' }
  assert.is(findExampleValue({ ...schema, examples: ['1h'] }, {}, ['5m']), '1h')
  assert.is(findExampleValue(schema, {}, ['5m']), '30s')
  assert.is(findExampleValue({ type: 'string' }, {}, ['5m']), '5m')
})

test('values that do not fit are skipped, and there is no example if none fits', () => {
  assert.is(findExampleValue({ type: 'integer', minimum: 100, maximum: 200 }, {}, [7, 300, 150]), 150)
  assert.equal(findExampleValue({ type: 'array', items: { pattern: '^x' } }, {}, [['a', 'xy']]), ['xy'])
  assert.is(findExampleValue({ type: 'string', pattern: '^x$' }, {}, ['a']), undefined)
})

test('nothing is made up for a switch, a number or a free text, where it could mislead', () => {
  const schemas = [{ type: 'boolean' }, { type: 'integer', minimum: 1 }, { type: 'string', pattern: '^[\\w/]+$' }]
  for (const schema of schemas) assert.is(findExampleValue(schema, {}), undefined)
  assert.is(findExampleValue({ type: 'string', pattern: '^[\\w.]+:\\w+$' }, {}), 'root:root')
})

test('the values under a key are found at any depth', () => {
  assert.equal(valuesUnderKey([{ port: 1, servers: { a: { port: 2 }, b: null } }], 'port'), [1, 2])
})

test.run()

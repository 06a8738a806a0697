import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { format, resolveConfig } from 'prettier'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { getSchemaValidator } from '../../scripts/lib/definition/schema/schema-validator.ts'
import {
  generateSchemaTypeModule,
  generateRawTypesModule,
} from '../../scripts/lib/definition/schema/schema-to-typescript.ts'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { generateFileSchemas, toEditorSchema } from '../../scripts/build/editor-schema.ts'

const kinds = ['lab', 'networks', 'requirements', 'node', 'guest']

const servicesWithFile = renderers.flatMap(({ service, isDefinedInLabFile }) =>
  isDefinedInLabFile === true ? [] : [service],
)

test('lab.schema.json is up to date (npm run schema)', () => {
  const kept = JSON.parse(readFileSync(join(quoratePackageRoot, 'lab.schema.json'), 'utf8')) as object
  assert.is(JSON.stringify(kept), JSON.stringify(toEditorSchema(assembleLabJsonSchema(renderers))))
})

test('scripts/schemas/ is up to date (npm run schema)', () => {
  const paths = readdirSync(join(quoratePackageRoot, 'scripts/schemas')).map((name) => `scripts/schemas/${name}`)
  assert.equal(
    Object.fromEntries(paths.map((path) => [path, readFileSync(join(quoratePackageRoot, path), 'utf8')])),
    Object.fromEntries(generateFileSchemas(assembleLabJsonSchema(renderers))),
  )
})

test("each renderer's schema.ts is up to date with its schema (npm run schema)", async () => {
  for (const { service, schema, isDefinedInLabFile } of renderers) {
    const place = isDefinedInLabFile === true ? `"${service}" in lab/lab.yaml` : undefined
    const file = join(quoratePackageRoot, 'renderers', service, 'schema.ts')
    const text = generateSchemaTypeModule(service, schema, place)
    assert.is(readFileSync(file, 'utf8'), await format(text, { ...(await resolveConfig(file)), filepath: file }))
  }
})

test('raw-types.ts is up to date with base.schema.json (npm run schema)', async () => {
  const file = join(quoratePackageRoot, 'scripts/lib/definition/schema/raw-types.ts')
  const options = { ...(await resolveConfig(file)), filepath: file }
  assert.is(readFileSync(file, 'utf8'), await format(generateRawTypesModule(), options))
})

for (const [service, type] of [
  ['unattended-upgrades', 'UnattendedUpgradesService'],
  ['fail2ban', 'Fail2banService'],
  ['389-ds', 'Service389Ds'],
] as const) {
  test(`the type of the service ${service} is ${type}, and its keys may contain hyphens`, async () => {
    const text = generateSchemaTypeModule(service, { type: 'object', properties: { 'max-age': { type: 'integer' } } })
    assert.match(await format(text, { parser: 'typescript' }), `export type ${type} = { readonly "max-age"?: number }`)
  })
}

test('the assembled schema is valid, and every part compiles in strict mode', () => {
  const ajv = new Ajv2020({ strict: true, allowUnionTypes: true })
  assert.ok(ajv.validateSchema(assembleLabJsonSchema(renderers)), ajv.errorsText())
  const check = getSchemaValidator(renderers)
  for (const def of [...kinds, ...servicesWithFile]) check(def, 'file', {})
})

test('every kind of file, and every key of the base kinds, has a title and a description', () => {
  const { $defs } = assembleLabJsonSchema(renderers) as { $defs: Record<string, unknown> }
  for (const def of [...kinds, ...servicesWithFile]) {
    const { title, description } = $defs[def] as { title?: string; description?: string }
    assert.ok(title && description, `${def} has no title or description`)
  }
  for (const [name, def] of Object.entries($defs).filter(([of]) => kinds.includes(of) || of.startsWith('base.'))) {
    assert.equal(listUndocumentedKeys(def, name, $defs), [])
  }
})

interface Node {
  readonly title?: string
  readonly description?: string
  readonly $ref?: string
  readonly properties?: Readonly<Record<string, Node>>
}

function listUndocumentedKeys(def: unknown, name: string, defs: Readonly<Record<string, unknown>>): readonly string[] {
  const { properties = {} } = def as Node
  return Object.entries(properties).flatMap(([key, schema]) => {
    const meant =
      schema.$ref === undefined ? schema : { ...(defs[schema.$ref.replace('#/$defs/', '')] as Node), ...schema }
    return [
      ...(meant.title !== undefined && meant.description !== undefined ? [] : [`${name}.${key}`]),
      ...listUndocumentedKeys(schema, `${name}.${key}`, defs),
    ]
  })
}

test('every validated value and name has a description, which check prints as help', () => {
  const { $defs } = assembleLabJsonSchema(renderers) as { $defs: Record<string, unknown> }
  const silent = Object.entries($defs).flatMap(([name, def]) => withoutHelp(def, name))
  assert.equal(silent, [])
  const named = { title: 'A map', description: 'By name.', type: 'object', propertyNames: { pattern: '^a$' } }
  assert.equal(withoutHelp({ ...named, additionalProperties: { type: 'string' } }, 'x'), [
    'x.additionalProperties',
    'x.propertyNames',
  ])
})

/** Lists the parts of a schema that validate a value but have no description. */
function withoutHelp(schema: unknown, at: string): readonly string[] {
  if (schema === null || typeof schema !== 'object') return []
  const { description, $ref, properties = {}, anyOf = [], oneOf = [], ...rest } = schema as Part
  const within = [
    ...Object.entries(properties),
    ...[...anyOf, ...oneOf].map((form, index) => [`form${index + 1}`, form] as const),
    ...(['items', 'additionalProperties', 'propertyNames'] as const).map((key) => [key, rest[key]] as const),
  ]
  const isSilent = description === undefined && $ref === undefined
  return [...(isSilent ? [at] : []), ...within.flatMap(([key, inner]) => withoutHelp(inner, `${at}.${key}`))]
}

interface Part {
  readonly description?: string
  readonly $ref?: string
  readonly properties?: Readonly<Record<string, unknown>>
  readonly anyOf?: readonly unknown[]
  readonly oneOf?: readonly unknown[]
  readonly items?: unknown
  readonly additionalProperties?: unknown
  readonly propertyNames?: unknown
}

test('$defs of the same name in two services are kept apart, and their references are rewritten', () => {
  const part = (type: string) => ({
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    $id: 'https://example.org/x',
    type: 'object',
    properties: { size: { $ref: '#/$defs/size' }, again: { $ref: '#' } },
    $defs: { size: { type } },
  })
  const two = [
    { service: 'beta', schema: part('string') },
    { service: 'alpha', schema: part('integer') },
  ]
  const { $defs } = assembleLabJsonSchema(two) as { $defs: Record<string, unknown> }
  assert.equal($defs['alpha.size'], { type: 'integer' })
  assert.equal($defs['beta'], {
    type: 'object',
    properties: { size: { $ref: '#/$defs/beta.size' }, again: { $ref: '#/$defs/beta' } },
  })
  const check = getSchemaValidator(two)
  assert.equal(check('alpha', 'f', { size: 1, again: { size: 2 } }), [])
  assert.is(check('beta', 'f', { again: { size: 2 } })[0]?.rule, 'wrong-type')
})

test('a service may not take the name of a kind of file', () => {
  assert.throws(() => assembleLabJsonSchema([{ service: 'node', schema: {} }]), /"node"/)
})

test('a value that fits no anyOf form gets the error of the closest form', () => {
  const forms = {
    anyOf: [
      { type: 'string', pattern: '^a$', title: 'Letter' },
      {
        type: 'object',
        required: ['unit', 'do'],
        additionalProperties: false,
        properties: { unit: { type: 'string' }, do: { enum: ['start', 'stop'] } },
      },
      {
        type: 'object',
        required: ['run'],
        additionalProperties: false,
        properties: { run: { type: 'array', items: { type: 'string' } } },
      },
    ],
  }
  const check = getSchemaValidator([{ service: 'toy', schema: { type: 'object', additionalProperties: forms } }])
  const said = (value: unknown) => check('toy', 'f', { x: value }).map(({ rule, at }) => `${rule} ${at.path.join('.')}`)
  assert.equal(said('b'), ['malformed x'])
  assert.equal(said({ unit: 'a', do: 'strat' }), ['not-allowed x.do'])
  assert.equal(said({ run: [1] }), ['wrong-type x.run.0'])
  assert.equal(said({ run: ['a'], units: 'a' }), ['unknown-key x.units'])
  assert.equal(said(5), ['wrong-type x'])
  assert.equal(said({ run: ['a'] }), [])
})

const check = getSchemaValidator(renderers)

test('a single value is accepted in place of a list', () => {
  const value = { network: 'home', upstream: '192.0.2.53', servers: { a: { ranges: '10.0.0.1-10.0.0.9' } } }
  assert.equal(check('dnsmasq', 'services/dnsmasq.yaml', value), [])
  const ranges = ['10.0.0.1-10.0.0.9']
  assert.equal(value, { network: 'home', upstream: ['192.0.2.53'], servers: { a: { ranges } } })
})

test('a single value is validated as a list item, and null or a map is not accepted as a list', () => {
  const value = { network: 'home', upstream: 'a resolver', servers: { a: { ranges: null }, b: { ranges: {} } } }
  const said = check('dnsmasq', 'services/dnsmasq.yaml', value).map(({ at, rule }) => `${at.path.join('.')} ${rule}`)
  assert.equal(said.toSorted(), ['servers.a.ranges wrong-type', 'servers.b.ranges wrong-type', 'upstream.0 malformed'])
})

test.run()

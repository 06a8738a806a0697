/** Generates the TypeScript types of the values that the services' schemas and base.schema.json accept. */
import base from './base.schema.json' with { type: 'json' }

/** The JSON Schema keywords that determine a type. Other keywords only narrow it. */
export interface SchemaTypeKeywords {
  readonly $ref?: string
  readonly type?: string | readonly string[]
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly anyOf?: readonly SchemaTypeKeywords[]
  readonly items?: SchemaTypeKeywords
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, SchemaTypeKeywords>>
  readonly additionalProperties?: SchemaTypeKeywords | boolean
}

/**
 * Returns the unformatted text of `renderers/<service>/schema.ts`. Throws if the schema uses a construct that has no
 * supported type.
 */
export function generateSchemaTypeModule(
  service: string,
  schema: SchemaTypeKeywords,
  place = `lab/services/${service}.yaml`,
): string {
  const name = serviceTypeName(service)
  return `/** What ${place} holds, by schema.json beside this file; written by npm run schema. */\nexport type ${name} = ${toTypeScript(schema)}\n`
}

/** "node-exporter" becomes NodeExporterService. An identifier cannot start with a digit, so "389-ds" becomes Service389Ds. */
function serviceTypeName(service: string): string {
  const words = service.split(/[^A-Za-z0-9]+/).map((word) => word.charAt(0).toUpperCase() + word.slice(1))
  return /^\d/.test(service) ? `Service${words.join('')}` : `${words.join('')}Service`
}

/** The definitions that get a named type. All others are inlined. */
const rawTypeNames: Readonly<Record<string, string>> = {
  lab: 'RawLab',
  'base.network': 'RawNetwork',
  node: 'RawNode',
  'base.nodeAttachment': 'RawNodeAttachment',
  guest: 'RawGuest',
  'base.guestAttachment': 'RawGuestAttachment',
}

const baseDefinitions: Readonly<Record<string, SchemaTypeKeywords>> = base.$defs

/** Returns the unformatted text of raw-types.ts. It omits `create`, whose type follows the public `GuestCreateOptions`. */
export function generateRawTypesModule(): string {
  const types = Object.entries(rawTypeNames).map(([def, name]) => {
    const { create: _create, ...properties } = baseDefinitions[def]!.properties!
    return `export type ${name} = ${toTypeScript({ ...baseDefinitions[def], properties })}\n`
  })
  return ["/** What the lab's files hold, by base.schema.json; written by npm run schema. */\n", ...types].join('\n')
}

function toTypeScript(keywords: SchemaTypeKeywords): string {
  const def = keywords.$ref?.replace('#/$defs/', '')
  if (def?.startsWith('base.')) return rawTypeNames[def] ?? toTypeScript(baseDefinitions[def]!)
  if (keywords.anyOf !== undefined) return keywords.anyOf.map(toTypeScript).join(' | ')
  if (keywords.enum !== undefined) return keywords.enum.map((value) => JSON.stringify(value)).join(' | ')
  if (keywords.const !== undefined) return JSON.stringify(keywords.const)
  if (typeof keywords.type === 'object')
    return keywords.type.map((type) => toTypeScript({ ...keywords, type })).join(' | ')
  switch (keywords.type) {
    case 'string':
    case 'boolean':
      return keywords.type
    case 'integer':
    case 'number':
      return 'number'
    case 'array':
      return `readonly (${toTypeScript(keywords.items ?? {})})[]`
    case 'object':
      return objectType(keywords)
    default:
      throw new Error(`no type for ${JSON.stringify(keywords)}`)
  }
}

function objectType({ properties, required = [], additionalProperties }: SchemaTypeKeywords): string {
  if (properties === undefined && typeof additionalProperties === 'object') {
    return `{ readonly [name: string]: ${toTypeScript(additionalProperties)} }`
  }
  const keys = Object.entries(properties ?? {}).map(
    ([key, keywords]) =>
      `readonly ${JSON.stringify(key)}${required.includes(key) ? '' : '?'}: ${toTypeScript(keywords)}`,
  )
  return `{ ${keys.join('; ')} }`
}

/** The TypeScript type of what a service's schema lets through: its renderer reads values of that type. */

/** The words of JSON Schema that decide a type. Others narrow it only further. */
export interface Shape {
  readonly type?: string | readonly string[]
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly anyOf?: readonly Shape[]
  readonly items?: Shape
  readonly required?: readonly string[]
  readonly properties?: Readonly<Record<string, Shape>>
  readonly additionalProperties?: Shape | boolean
}

/** The text of `renderers/<service>/schema.ts`, not yet formatted. Throws where a schema says something that has no type here. */
export function schemaModule(service: string, schema: Shape): string {
  const name = serviceTypeName(service)
  return `/** What lab/services/${service}.yaml holds, by schema.json beside this file; written by npm run schema. */\nexport type ${name} = ${typeOf(schema)}\n`
}

/** "node-exporter" becomes NodeExporterService. An identifier cannot start with a digit, so "389-ds" becomes Service389Ds. */
function serviceTypeName(service: string): string {
  const words = service.split(/[^A-Za-z0-9]+/).map((word) => word.charAt(0).toUpperCase() + word.slice(1))
  return /^\d/.test(service) ? `Service${words.join('')}` : `${words.join('')}Service`
}

function typeOf(shape: Shape): string {
  if (shape.anyOf !== undefined) return shape.anyOf.map(typeOf).join(' | ')
  if (shape.enum !== undefined) return shape.enum.map((value) => JSON.stringify(value)).join(' | ')
  if (shape.const !== undefined) return JSON.stringify(shape.const)
  if (typeof shape.type === 'object') return shape.type.map((type) => typeOf({ ...shape, type })).join(' | ')
  switch (shape.type) {
    case 'string':
    case 'boolean':
      return shape.type
    case 'integer':
    case 'number':
      return 'number'
    case 'array':
      return `readonly (${typeOf(shape.items ?? {})})[]`
    case 'object':
      return objectType(shape)
    default:
      throw new Error(`no type for ${JSON.stringify(shape)}`)
  }
}

function objectType({ properties, required = [], additionalProperties }: Shape): string {
  if (properties === undefined && typeof additionalProperties === 'object') {
    return `{ readonly [name: string]: ${typeOf(additionalProperties)} }`
  }
  const keys = Object.entries(properties ?? {}).map(
    ([key, shape]) => `readonly ${JSON.stringify(key)}${required.includes(key) ? '' : '?'}: ${typeOf(shape)}`,
  )
  return `{ ${keys.join('; ')} }`
}

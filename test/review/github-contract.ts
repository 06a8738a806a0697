/**
 * Validates requests to GitHub against an excerpt of GitHub's OpenAPI description. github-openapi.json names its
 * source.
 */
import { readFileSync } from 'node:fs'
import { Ajv2020 } from 'ajv/dist/2020.js'

interface Parameter {
  readonly name: string
  readonly in: string
  readonly schema: object
}

interface Operation {
  readonly parameters: readonly Parameter[]
  readonly requestBody?: { readonly required?: boolean; readonly content: { readonly 'application/json': Media } }
}

interface Media {
  readonly schema: object
}

type Paths = Readonly<Record<string, Readonly<Record<string, Operation>>>>

const { paths } = JSON.parse(readFileSync(new URL('github-openapi.json', import.meta.url), 'utf8')) as { paths: Paths }
const ajv = new Ajv2020({ strict: false, allErrors: true, coerceTypes: false, validateFormats: false })

/**
 * The violations in a request. `status` is the error status that GitHub would return, or null if the request is valid.
 */
export interface RequestValidation {
  readonly status: 404 | 422 | null
  readonly breaches: readonly string[]
}

/** `path` is relative to the API URL and has no query. `body` is the parsed JSON, or undefined if none was sent. */
export function validateGithubRequest(
  method: string,
  path: string,
  query: URLSearchParams,
  body: unknown,
): RequestValidation {
  const match = Object.entries(paths).find(([template, { [method.toLowerCase()]: operation }]) => {
    return operation !== undefined && matchesTemplate(template, path)
  })
  const operation = match?.[1][method.toLowerCase()]
  if (operation === undefined) return { status: 404, breaches: [`GitHub's description has no ${method} ${path}`] }
  const breaches = [...queryViolations(operation, query), ...bodyViolations(operation, body)]
  return {
    status: breaches.length === 0 ? null : 422,
    breaches: breaches.map((violation) => `${method} ${path}: ${violation}`),
  }
}

/** Only a ref name or a file's path may contain slashes. */
function matchesTemplate(template: string, path: string): boolean {
  const pattern = template
    .replaceAll(/[.]/g, '\\.')
    .replaceAll(/\{(?:ref|path)\}/g, '.+')
    .replaceAll(/\{[a-z_]+\}/g, '[^/]+')
  return new RegExp(`^${pattern}$`).test(path)
}

function queryViolations({ parameters }: Operation, query: URLSearchParams): readonly string[] {
  return [...query].flatMap(([name, value]) => {
    const parameter = parameters.find((candidate) => candidate.in === 'query' && candidate.name === name)
    if (parameter === undefined) return [`there is no parameter ${name}`]
    const isNumber = 'type' in parameter.schema && parameter.schema.type === 'integer'
    return schemaViolations(parameter.schema, isNumber ? Number(value) : value).map(
      (violation) => `${name}: ${violation}`,
    )
  })
}

function bodyViolations({ requestBody }: Operation, body: unknown): readonly string[] {
  if (requestBody === undefined) return body === undefined ? [] : ['it takes no body']
  if (body === undefined) return requestBody.required === true ? ['it wants a body'] : []
  return schemaViolations(requestBody.content['application/json'].schema, body)
}

function schemaViolations(schema: object, value: unknown): readonly string[] {
  const validate = ajv.compile(asJsonSchema(schema) as object)
  if (validate(value)) return []
  return (validate.errors ?? []).map(
    ({ instancePath, message, params }) => `${instancePath} ${message} ${JSON.stringify(params)}`,
  )
}

/**
 * Converts an OpenAPI 3.0 schema to JSON Schema. GitHub silently ignores unknown properties, but here they are
 * violations because they indicate a typo.
 */
function asJsonSchema(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(asJsonSchema)
  if (typeof schema !== 'object' || schema === null) return schema
  const { nullable, properties, ...others } = schema as Readonly<Record<string, unknown>>
  const rest = Object.fromEntries(Object.entries(others).map(([key, value]) => [key, asJsonSchema(value)]))
  const named =
    typeof properties === 'object' && properties !== null
      ? {
          additionalProperties: false,
          properties: Object.fromEntries(Object.entries(properties).map(([key, value]) => [key, asJsonSchema(value)])),
        }
      : {}
  const converted = { ...named, ...rest }
  return nullable === true ? { anyOf: [{ type: 'null' }, converted] } : converted
}

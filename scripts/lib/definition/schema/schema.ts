/** Assembles lab.schema.json from the base schema and the schemas of all services. */
import type { Renderer } from '../../../../renderers/renderer.ts'
import { compareStrings, asMap, isRecord, mapValues } from '../../../../renderers/shared/collections.ts'
import base from './base.schema.json' with { type: 'json' }

type JsonObject = { readonly [key: string]: unknown }

export type ServiceSchema = Pick<Renderer, 'service' | 'schema' | 'checks' | 'isDefinedInLabFile'>

/** A schema document that only contains definitions. */
export type LabJsonSchema = JsonObject & { readonly $defs: JsonObject }

/**
 * Returns a JSON Schema 2020-12 document with one $defs entry per kind of file: "lab", "networks", "node", "guest" and
 * the name of each service that has a file. A service's own $defs are renamed to "<service>.<name>" to avoid collisions. The services'
 * requirement checks are added to the built-in ones.
 */
export function assembleLabJsonSchema(renderers: readonly ServiceSchema[]): LabJsonSchema {
  const labKeys: Record<string, unknown> = { ...base.$defs.lab.properties }
  const defs: Record<string, unknown> = {
    ...base.$defs,
    lab: { ...base.$defs.lab, properties: labKeys },
    'base.check': requirementCheckSchema(renderers),
  }
  const sorted = renderers.toSorted((a, b) => compareStrings(a.service, b.service))
  for (const { service, schema, isDefinedInLabFile } of sorted) {
    if (Object.hasOwn(defs, service)) {
      throw new Error(`the name "${service}" is defined twice in lab.schema.json: rename the service`)
    }
    const { $defs, $schema: _dialect, $id: _id, ...body } = schema as JsonObject
    if (isDefinedInLabFile === true) labKeys[service] = rewriteRefs(body, service)
    else defs[service] = rewriteRefs(body, service)
    for (const [name, def] of Object.entries(asMap($defs))) defs[`${service}.${name}`] = rewriteRefs(def, service)
  }
  return { ...base, $defs: defs }
}

function requirementCheckSchema(renderers: readonly ServiceSchema[]): JsonObject {
  const check = base.$defs['base.check']
  const properties: Record<string, unknown> = { ...check.properties }
  for (const { service, checks = {} } of renderers) {
    for (const [name, { schema }] of Object.entries(checks)) {
      if (Object.hasOwn(properties, name))
        throw new Error(`the check "${name}" already exists: rename the one in ${service}`)
      properties[name] = schema
    }
  }
  return { ...check, properties }
}

/** Rewrites a service schema's references to point to the new location of its definitions. */
function rewriteRefs(schema: unknown, service: string): unknown {
  if (Array.isArray(schema)) return schema.map((item) => rewriteRefs(item, service))
  if (!isRecord(schema)) return schema
  return mapValues(schema, (value, key) => {
    if (key !== '$ref' || typeof value !== 'string') return rewriteRefs(value, service)
    return value === '#' ? `#/$defs/${service}` : value.replace(/^#\/\$defs\//, `#/$defs/${service}.`)
  })
}

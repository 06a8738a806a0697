/** Lets the schemas of several services share the description of a probe. */
import { isRecord, mapValues } from './collections.ts'
import probe from './probe.schema.json' with { type: 'json' }

/** Replaces each reference to probe.schema.json with that file. */
export function includeProbeSchema(schema: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  if (schema['$ref'] === '../shared/probe.schema.json') return probe
  return mapValues(schema, (value) => (isRecord(value) ? includeProbeSchema(value) : value))
}

import { joinWithOr } from '../../../../renderers/shared/words.ts'
import { resolveSchemaRef, type JsonSchemaDefinitions, type JsonSchemaNode } from './schema-keys.ts'

/** Briefly describes the values that a schema allows: "text", "1–65535", "http or tcp", "list", "map by name". */
export function describeSchemaType(schema: JsonSchemaNode, defs: JsonSchemaDefinitions): string {
  const inlined = resolveSchemaRef(schema, defs)
  const forms = [...(inlined.anyOf ?? []), ...(inlined.oneOf ?? [])]
  if (forms.length > 0) return joinWithOr(forms.map((form) => describeSchemaType(form, defs)))
  if (inlined.const !== undefined) return String(inlined.const)
  if (inlined.enum !== undefined) return joinWithOr(inlined.enum.map(String))
  return joinWithOr(
    [inlined.type ?? 'text'].flat().map((type) => (describersByType[type] ?? (() => type))(inlined, defs)),
  )
}

const describersByType: Readonly<Record<string, (schema: JsonSchemaNode, defs: JsonSchemaDefinitions) => string>> = {
  string: () => 'text',
  boolean: () => 'true or false',
  integer: describeNumber,
  number: describeNumber,
  array: ({ items = {} }, defs) => {
    const entry = resolveSchemaRef(items, defs)
    return entry.enum === undefined ? 'list' : `list of ${describeSchemaType(entry, defs)}`
  },
  object: ({ properties }) => (properties === undefined ? 'map by name' : 'map'),
}

function describeNumber({ minimum, maximum }: JsonSchemaNode): string {
  if (minimum !== undefined && maximum !== undefined) return `${minimum}–${maximum}`
  return minimum === undefined ? 'number' : `number from ${minimum}`
}

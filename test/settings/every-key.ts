/** Lists every key of the schema, with the lab file that it belongs in. */
import { listSchemaKeys } from '../../scripts/lib/definition/schema/key-docs.ts'
import {
  resolveSchemaRef,
  type SchemaDefinitions,
  type JsonSchemaNode,
} from '../../scripts/lib/definition/schema/schema-forms.ts'
import type { LabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import {
  resolveExplainCommandTopic,
  listExplainCommandTopics,
} from '../../scripts/lib/definition/schema/explain-topics.ts'

export interface SchemaKey {
  /** For example "haproxy.backends.NAME.port", where NAME is any name that the user chooses. */
  readonly key: string
  /** For example "services/haproxy.yaml" or "nodes/NAME.yaml". */
  readonly file: string
  readonly schema: JsonSchemaNode
}

export function listAllSchemaKeys(schema: LabJsonSchema): readonly SchemaKey[] {
  const defs = schema.$defs as SchemaDefinitions
  return listExplainCommandTopics(schema).flatMap((topic) => {
    const { def, file } = resolveExplainCommandTopic(topic)
    return nestedKeys(resolveSchemaRef(defs[def] ?? {}, defs), topic, file, defs, [])
  })
}

/** `ancestors` has the enclosing schemas, so that a recursive schema is visited only once. */
function nestedKeys(
  schema: JsonSchemaNode,
  key: string,
  file: string,
  defs: SchemaDefinitions,
  ancestors: readonly JsonSchemaNode['properties'][],
): readonly SchemaKey[] {
  if (schema.properties !== undefined && ancestors.includes(schema.properties)) return []
  return listSchemaKeys(schema, [], defs).flatMap((found) => {
    const fullKey = `${key}.${found.path}`
    return [
      { key: fullKey, file, schema: found.schema },
      ...nestedKeys(found.schema, fullKey, file, defs, [...ancestors, schema.properties]),
    ]
  })
}

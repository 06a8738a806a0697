/** Every key that the schema has, and where it stands in a lab. */
import { keysWithin, resolved, type Defs, type Schema } from '../../scripts/lib/definition/schema/schema-keys.ts'
import type { LabSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { definitionOf, topicNames } from '../../scripts/lib/definition/schema/topics.ts'

export interface SchemaKey {
  /** "haproxy.backends.NAME.port": NAME is any name that the user gives. */
  readonly key: string
  /** "services/haproxy.yaml", "nodes/NAME.yaml". */
  readonly file: string
  readonly schema: Schema
}

export function everyKey(schema: LabSchema): readonly SchemaKey[] {
  const defs = schema.$defs as Defs
  return topicNames(schema).flatMap((topic) => {
    const { def, file } = definitionOf(topic)
    return below(resolved(defs[def] ?? {}, defs), topic, file, defs, [])
  })
}

/** `open`: the schemas that the keys stand in; one that holds itself is gone through once. */
function below(
  schema: Schema,
  key: string,
  file: string,
  defs: Defs,
  open: readonly Schema['properties'][],
): readonly SchemaKey[] {
  if (schema.properties !== undefined && open.includes(schema.properties)) return []
  return keysWithin(schema, [], defs).flatMap((found) => {
    const way = `${key}.${found.way}`
    return [
      { key: way, file, schema: found.schema },
      ...below(found.schema, way, file, defs, [...open, schema.properties]),
    ]
  })
}

/** Adapts the schema for editors, which see a guest's file without its defaults. */
import { asMap, isRecord } from '../../renderers/shared/collections.ts'
import { listExplainCommandTopics, resolveExplainCommandTopic } from '../lib/definition/schema/explain-topics.ts'
import type { LabJsonSchema } from '../lib/definition/schema/schema.ts'
import { fileSchemasFolder } from '../lib/repository/editor-settings.ts'

/** One schema for each kind of lab file, by its path in the package. Each only refers to its part of lab.schema.json. */
export function generateFileSchemas(schema: LabJsonSchema): ReadonlyMap<string, string> {
  const defs = listExplainCommandTopics(schema).map((topic) => resolveExplainCommandTopic(topic).def)
  return new Map(
    defs.map((def) => [`${fileSchemasFolder}/${def}.json`, `{ "$ref": "../../lab.schema.json#/$defs/${def}" }\n`]),
  )
}

export function toEditorSchema(schema: LabJsonSchema): LabJsonSchema {
  const { $defs } = schema
  const guest = allowInheritance($defs['guest'])
  const { type, vmid } = asMap(asMap($defs['guest'])['properties'])
  const properties = Object.keys(asMap(guest['properties']))
    .filter((key) => !['type', 'tags', 'vmid'].includes(key))
    .map((key) => [key, { $ref: `#/$defs/guest/properties/${key}` }] as const)
  return {
    ...schema,
    $defs: {
      ...$defs,
      guest: {
        ...guest,
        properties: { ...asMap(guest['properties']), type, vmid },
        required: ['type', 'vmid', 'addresses'],
      },
      'base.guestAttachment': allowInheritance($defs['base.guestAttachment']),
      'base.subOptions': allowInheritance($defs['base.subOptions']),
      'base.guestDefaults': {
        ...asMap($defs['base.guestDefaults']),
        additionalProperties: false,
        properties: Object.fromEntries(properties),
      },
    },
  }
}

/** Any key of a map may come from a default, or be null to remove one. */
function allowInheritance(schema: unknown): Readonly<Record<string, unknown>> {
  const { required: _, ...rest } = asMap(schema)
  const { properties, additionalProperties } = rest
  return {
    ...rest,
    ...(isRecord(properties) && {
      properties: Object.fromEntries(Object.entries(properties).map(([key, inner]) => [key, allowNull(inner)])),
    }),
    ...(isRecord(additionalProperties) && { additionalProperties: allowNull(additionalProperties) }),
  }
}

function allowNull(schema: unknown): object {
  const { title, description, ...rest } = allowInheritance(schema)
  return {
    title,
    description,
    ...(typeof rest['type'] === 'string'
      ? { ...rest, type: [rest['type'], 'null'] }
      : { anyOf: [rest, { type: 'null' }] }),
  }
}

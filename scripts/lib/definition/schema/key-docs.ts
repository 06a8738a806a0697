/** Extracts readable documentation of the lab's files, services and keys from the schema. */
import { formatYaml } from '../yaml/format-yaml.ts'
import { isRecord } from '../../../../renderers/shared/collections.ts'
import { listSchemaKeys, resolveSchemaRef, type JsonSchemaDefinitions, type JsonSchemaNode } from './schema-keys.ts'
import type { LabJsonSchema } from './schema.ts'
import { resolveExplainCommandTopic, listExplainCommandTopics } from './explain-topics.ts'
import { describeSchemaType } from './describe-type.ts'

export interface SchemaKeyDoc {
  /** The key's path, such as "haproxy" or "haproxy.backends.NAME.port". NAME stands for any user-chosen name. */
  readonly key: string
  /** The file that contains the key, relative to the lab's folder. */
  readonly file: string
  readonly title: string
  /** Excludes the sentence about the default, which has its own field. */
  readonly description: string
  /** A readable type, such as "true or false" or "list". */
  readonly type: string
  /** Null if there is no default or it is not documented. */
  readonly default: string | null
  readonly required: boolean
  /** A valid YAML example. Null if the schema has none. */
  readonly example: string | null
  readonly keys: readonly SchemaKeyDoc[]
}

/** Documents the whole schema, with one entry per file and service. */
export function buildSchemaDocs(schema: LabJsonSchema): readonly SchemaKeyDoc[] {
  const defs = schema.$defs as JsonSchemaDefinitions
  return listExplainCommandTopics(schema).map((name) => {
    const { def, file } = resolveExplainCommandTopic(name)
    const topic = resolveSchemaRef(defs[def] ?? {}, defs)
    const examples = topic.examples ?? []
    const example = examples[0] === undefined ? null : formatYaml(examples[0])
    return {
      ...describeKey(topic, name, file, false),
      example,
      keys: documentNestedKeys(topic, name, file, examples, defs, [topic]),
    }
  })
}

/** `ancestors` are the enclosing schemas, so that a recursive schema is only documented once. */
function documentNestedKeys(
  schema: JsonSchemaNode,
  key: string,
  file: string,
  examples: readonly unknown[],
  defs: JsonSchemaDefinitions,
  ancestors: readonly JsonSchemaNode[],
): readonly SchemaKeyDoc[] {
  return listSchemaKeys(schema, examples, defs).map((found) => {
    const path = `${key}.${found.path}`
    const keyExamples = found.schema.examples?.map((value) => value) ?? found.examples
    const name = found.path.split('.').at(-1) ?? found.path
    const isRecursive = ancestors.some(
      (outer) => outer.properties !== undefined && outer.properties === found.schema.properties,
    )
    return {
      ...describeKey(found.schema, path, file, found.required),
      type: describeSchemaType(found.schema, defs),
      example: keyExamples[0] === undefined ? null : formatYaml({ [name]: keyExamples[0] }),
      keys: isRecursive
        ? []
        : documentNestedKeys(found.schema, path, file, keyExamples, defs, [...ancestors, found.schema]),
    }
  })
}

function describeKey(
  schema: JsonSchemaNode,
  key: string,
  file: string,
  required: boolean,
): Omit<SchemaKeyDoc, 'example' | 'keys'> {
  const { title = key.split('.').at(-1) ?? key, description = '' } = schema
  const [sentence, documentedDefault] = defaultSentence.exec(description) ?? []
  const value = schema.default === undefined ? null : formatDefault(schema.default)
  return {
    key,
    file,
    title,
    description: sentence === undefined ? description : description.replace(sentence, '').trim(),
    type: describeSchemaType(schema, {}),
    default: documentedDefault ?? value,
    required,
  }
}

/** Matches the "Default: …" sentence in a description. */
const defaultSentence = /(?:^|(?<=[.:)] ))Default: (.+?)\.(?: |$)/

function formatDefault(value: unknown): string {
  return isRecord(value) || Array.isArray(value) ? JSON.stringify(value) : String(value)
}

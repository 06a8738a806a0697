/** Extracts readable documentation of the lab's files, services and keys from the schema, and searches it. */
import { formatYaml } from '../yaml/format-yaml.ts'
import { isRecord, unique } from '../../../../renderers/shared/collections.ts'
import { joinWithOr } from '../../../../renderers/shared/words.ts'
import { resolveSchemaRef, type SchemaDefinitions, type JsonSchemaNode } from './schema-forms.ts'
import type { LabJsonSchema } from './schema.ts'
import { resolveExplainCommandTopic, listExplainCommandTopics } from './explain-topics.ts'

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
export function buildSchemaDocs(labSchema: LabJsonSchema): readonly SchemaKeyDoc[] {
  const defs = labSchema.$defs as SchemaDefinitions
  return listExplainCommandTopics(labSchema).map((topic) => {
    const { def, file } = resolveExplainCommandTopic(topic)
    // `ancestors` are the enclosing schemas, so that a recursive schema is only documented once.
    const documentKey = (key: string, found: SchemaKey, ancestors: readonly JsonSchemaNode[]): SchemaKeyDoc => {
      const { schema, required } = found
      const name = key.split('.').at(-1)!
      const { title = name, description = '', examples = found.examples, properties } = schema
      const [sentence, documentedDefault] = defaultSentence.exec(description) ?? []
      const isTopic = ancestors.length === 0
      const isRecursive = properties !== undefined && ancestors.some((outer) => outer.properties === properties)
      const nested = isRecursive ? [] : listSchemaKeys(schema, examples, defs)
      return {
        key,
        file,
        title,
        description: sentence === undefined ? description : description.replace(sentence, '').trim(),
        type: describeSchemaType(schema, isTopic ? {} : defs),
        default: documentedDefault ?? (schema.default === undefined ? null : formatDefault(schema.default)),
        required,
        example: examples[0] === undefined ? null : formatYaml(isTopic ? examples[0] : { [name]: examples[0] }),
        keys: nested.map((each) => documentKey(`${key}.${each.path}`, each, [...ancestors, schema])),
      }
    }
    const root = resolveSchemaRef(defs[def] ?? {}, defs)
    return documentKey(topic, { path: topic, schema: root, required: false, examples: [] }, [])
  })
}

/** Matches the "Default: …" sentence in a description. */
const defaultSentence = /(?:^|(?<=[.:)] ))Default: (.+?)\.(?: |$)/

function formatDefault(value: unknown): string {
  return isRecord(value) || Array.isArray(value) ? JSON.stringify(value) : String(value)
}

/** Briefly describes the values that a schema allows: "text", "1–65535", "http or tcp", "list", "map by name". */
function describeSchemaType(node: JsonSchemaNode, defs: SchemaDefinitions): string {
  const schema = resolveSchemaRef(node, defs)
  const { anyOf = [], oneOf = [], type = 'string', items = {}, minimum, maximum } = schema
  const describeAll = (forms: JsonSchemaNode[]) => joinWithOr(forms.map((form) => describeSchemaType(form, defs)))
  if (anyOf.length + oneOf.length > 0) return describeAll([...anyOf, ...oneOf])
  if (schema.const !== undefined) return String(schema.const)
  if (schema.enum !== undefined) return joinWithOr(schema.enum.map(String))
  if (typeof type !== 'string') return describeAll(type.map((each) => ({ ...schema, type: each })))
  if (type === 'string') return 'text'
  if (type === 'boolean') return 'true or false'
  if (type === 'object') return schema.properties === undefined ? 'map by name' : 'map'
  if (type === 'array')
    return resolveSchemaRef(items, defs).enum ? `list of ${describeSchemaType(items, defs)}` : 'list'
  if (type !== 'integer' && type !== 'number') return type
  if (minimum === undefined) return 'number'
  return maximum === undefined ? `number from ${minimum}` : `${minimum}–${maximum}`
}

interface SchemaKey {
  /** For example "port", or "NAME.port" below a user-chosen name. */
  readonly path: string
  readonly schema: JsonSchemaNode
  readonly required: boolean
  /** The key's values in the examples. */
  readonly examples: readonly unknown[]
}

/**
 * Lists each key once, in schema order, following references, lists, user-chosen names and alternatives. `examples` are
 * values that match the schema.
 */
export function listSchemaKeys(
  schema: JsonSchemaNode,
  examples: readonly unknown[],
  defs: SchemaDefinitions,
): readonly SchemaKey[] {
  const inlined = resolveSchemaRef(schema, defs)
  const { properties = {}, required = [], additionalProperties: others, items, anyOf = [], oneOf = [] } = inlined
  const maps = examples.filter(isRecord)
  const named = Object.entries(properties).map(([path, property]) => ({
    path,
    schema: resolveSchemaRef(property, defs),
    required: required.includes(path),
    examples: maps.flatMap((map) => (Object.hasOwn(map, path) ? [map[path]] : [])),
  }))
  const byName = typeof others === 'object' ? listSchemaKeys(others, maps.flatMap(Object.values), defs) : []
  const inItems = items === undefined ? [] : listSchemaKeys(items, examples.filter(Array.isArray).flat(), defs)
  const forms = [...anyOf, ...oneOf].flatMap((form) => listSchemaKeys(form, examples, defs))
  const all = [...named, ...byName.map((key) => ({ ...key, path: `NAME.${key.path}` })), ...inItems, ...forms]
  return [...new Map(all.toReversed().map((key) => [key.path, key])).values()].toReversed()
}

/**
 * Returns the keys whose own name matches, followed by those whose title or description does. A match starts at a word
 * boundary, also within a camelCase name, and ignores case and a plural "s".
 */
export function searchKeys(word: string, keys: readonly SchemaKeyDoc[]): readonly SchemaKeyDoc[] {
  const stem = normalizeWords(word).replace(/(?<=\w{3})s$/, '')
  if (stem === '') return []
  const hasMatch = (text: string) => ` ${normalizeWords(text)}`.includes(` ${stem}`)
  const byName = keys.filter(({ key }) => {
    const name = key.split('.').at(-1) ?? ''
    return hasMatch(name) || hasMatch(name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' '))
  })
  const byDescription = keys.filter(({ title, description }) => hasMatch(title) || hasMatch(description))
  return unique([...byName, ...byDescription])
}

/** Returns lowercase words separated by single spaces. */
function normalizeWords(text: string): string {
  return (text.toLowerCase().match(/[a-z0-9]+/g) ?? []).join(' ')
}

/** What the schema says of the lab's files, the services and every key in them, in an order and in words for people. */
import { keysWithin, resolved, type Defs, type Schema } from './schema-keys.ts'
import type { LabSchema } from './schema.ts'
import { definitionOf, topicNames } from './topics.ts'
import { typeInWords } from './type-in-words.ts'
import { yamlText } from '../yaml/yaml-text.ts'
import { isMap } from '../is-map.ts'

export interface Explanation {
  /** Way to it: "haproxy", "haproxy.backends.NAME.port". NAME is any name that the user gives. */
  readonly key: string
  /** The file that it stands in, relative to the lab's folder. */
  readonly file: string
  readonly title: string
  /** Without the default, which stands by itself. */
  readonly description: string
  /** In words: "true or false", "list". */
  readonly type: string
  /** null: there is none, or nothing was said of it. */
  readonly default: string | null
  readonly required: boolean
  /** YAML that is valid; null where the schema has none. */
  readonly example: string | null
  readonly keys: readonly Explanation[]
}

/** Everything that the schema has, by file and service. */
export function explanations(schema: LabSchema): readonly Explanation[] {
  const defs = schema.$defs as Defs
  return topicNames(schema).map((name) => {
    const { def, file } = definitionOf(name)
    const topic = resolved(defs[def] ?? {}, defs)
    const examples = topic.examples ?? []
    const example = examples[0] === undefined ? null : yamlText(examples[0])
    return { ...saidOf(topic, name, file, false), example, keys: below(topic, name, file, examples, defs, [topic]) }
  })
}

/** `open`: the schemas that the keys stand in; one that holds itself is explained once. */
function below(
  schema: Schema,
  key: string,
  file: string,
  examples: readonly unknown[],
  defs: Defs,
  open: readonly Schema[],
): readonly Explanation[] {
  return keysWithin(schema, examples, defs).map((found) => {
    const path = `${key}.${found.way}`
    const own = found.schema.examples?.map((value) => value) ?? found.examples
    const name = found.way.split('.').at(-1) ?? found.way
    const isOpen = open.some((outer) => outer.properties !== undefined && outer.properties === found.schema.properties)
    return {
      ...saidOf(found.schema, path, file, found.required),
      type: typeInWords(found.schema, defs),
      example: own[0] === undefined ? null : yamlText({ [name]: own[0] }),
      keys: isOpen ? [] : below(found.schema, path, file, own, defs, [...open, found.schema]),
    }
  })
}

function saidOf(schema: Schema, key: string, file: string, required: boolean): Omit<Explanation, 'example' | 'keys'> {
  const { title = key.split('.').at(-1) ?? key, description = '' } = schema
  const [sentence, said] = theDefault.exec(description) ?? []
  const value = schema.default === undefined ? null : shownPlainly(schema.default)
  return {
    key,
    file,
    title,
    description: sentence === undefined ? description : description.replace(sentence, '').trim(),
    type: typeInWords(schema, {}),
    default: said ?? value,
    required,
  }
}

/** How a description says it: a sentence of its own. */
const theDefault = /(?:^|(?<=[.:)] ))Default: (.+?)\.(?: |$)/

function shownPlainly(value: unknown): string {
  return isMap(value) || Array.isArray(value) ? JSON.stringify(value) : String(value)
}

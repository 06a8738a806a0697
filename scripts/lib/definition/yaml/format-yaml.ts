/** Writes and edits YAML, in a hand-written style that every YAML parser reads the same way. */
import { Document, isCollection, isScalar, isSeq, visit, isMap, parseDocument } from 'yaml'

/**
 * `schema` is the relative path from the file's folder to lab.schema.json. `def` is the entry of $defs against which an
 * editor validates the file.
 */
export function formatYamlWithSchemaHeader(value: unknown, schema: string, def: string): string {
  return `# yaml-language-server: $schema=${schema}#/$defs/${def}\n${formatYaml(value)}`
}

/**
 * Keeps the key order and puts lists of scalars on one line. Strings that another YAML version would read as a number
 * or boolean are quoted, so parsing the result gives the same value.
 */
export function formatYaml(value: unknown): string {
  const document = new Document(value, { aliasDuplicateObjects: false, compat: 'yaml-1.1' })
  visit(document, {
    Collection(_key, node) {
      if (isSeq(node) && node.items.every((item) => isScalar(item))) node.flow = true
      if (isCollection(node) && node.items.length === 0) node.flow = true
    },
  })
  return document.toString({ lineWidth: 0, singleQuote: true, flowCollectionPadding: false })
}

export type YamlPath = readonly (string | number)[]

/**
 * Keeps the text's comments and key order, and creates missing maps along each path. A new top-level key goes before
 * `lastKey`. Throws if the text is invalid or a path leads through a scalar.
 */
export function setYamlValues(
  text: string,
  values: readonly (readonly [YamlPath, string])[],
  { indent = 2, lastKey }: { readonly indent?: number; readonly lastKey?: string } = {},
): string {
  const document = parseDocument(text, { compat: 'yaml-1.1' })
  for (const [path, value] of values) document.setIn(path, value)
  if (isMap(document.contents)) {
    const isLast = ({ key }: { readonly key: unknown }) => Number(String(key) === lastKey)
    document.contents.items.sort((one, other) => isLast(one) - isLast(other))
  }
  return document.toString({ lineWidth: 0, indent })
}

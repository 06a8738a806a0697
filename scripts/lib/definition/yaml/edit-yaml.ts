/** Changes values in a YAML text, and keeps its comments and key order. */
import { isMap, parseDocument } from 'yaml'

export type YamlPath = readonly (string | number)[]

/**
 * Creates missing maps along each path. A new top-level key goes before `lastKey`. Throws if the text is invalid or a
 * path leads through a scalar.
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

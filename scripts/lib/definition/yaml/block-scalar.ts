/** Makes text of several lines readable, in a YAML text that has it in double quotes. */
import { isMap, isNode, isScalar, parseDocument, type YAMLMap } from 'yaml'
import type { YamlPath } from './edit-yaml.ts'

/**
 * A block scalar cannot be in braces, so the maps around it become blocks. Returns the text as it is if one of them has
 * several lines, or is not the value of a key. The caller must check the result, because a comment below may join it.
 */
export function convertToBlockScalar(text: string, path: YamlPath): string {
  const document = parseDocument(text, { stringKeys: true })
  for (const [depth, key] of path.entries()) {
    const parent: unknown = document.getIn(path.slice(0, depth), true)
    if (!isMap(parent) || parent.flow === true) return text
    const pair = (parent as YAMLMap.Parsed).items.find((each) => String(each.key) === key)
    const node = pair?.value
    if (pair === undefined || !isNode(node)) return text
    if (isMap(node) && node.flow !== true) continue
    const [start, end] = node.range
    const [keyLine, lineEnd] = [text.lastIndexOf('\n', pair.key.range[0]) + 1, `${text}\n`.indexOf('\n', end)]
    if (text.slice(keyLine, end).includes('\n')) return text
    const indent = ' '.repeat(pair.key.range[0] - keyLine + 2)
    const expand = (header: string, lines: readonly string[]) =>
      [
        text.slice(0, start).trimEnd() + header + text.slice(end, lineEnd),
        ...lines.map((line) => (line === '' ? '' : indent + line)),
      ].join('\n') + text.slice(lineEnd)
    if (isScalar(node)) {
      const value = String(node.value)
      return expand(value.startsWith(' ') ? ' |2-' : ' |-', value.split('\n'))
    }
    if (!isMap(node)) return text
    const items = node.items.map((item) => text.slice(item.key.range[0], (item.value ?? item.key).range[1]))
    const unfolded = expand('', items)
    const result = convertToBlockScalar(unfolded, path)
    return result === unfolded ? text : result
  }
  return text
}

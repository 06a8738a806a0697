/** Gives a YAML text a new value by editing only what differs, so that comments, order and spacing stay. */
import { isDeepStrictEqual } from 'node:util'
import {
  CST,
  Document,
  isCollection,
  isMap,
  isPair,
  isScalar,
  Lexer,
  parseDocument,
  isNode,
  type Pair,
  type ParsedNode,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml'
import { isRecord, asMap } from '../../../../renderers/shared/collections.ts'
import type { YamlPath } from './format-yaml.ts'
import { parseYaml } from './parse-yaml.ts'

/** Undefined removes the item. */
type Edit = readonly [path: YamlPath, value: unknown]
type Collection = YAMLMap.Parsed | YAMLSeq.Parsed
type Item = ParsedNode | Pair<ParsedNode, ParsedNode | null>

/** Returns null if the result would have another value, as when the change is within an anchor or an alias. */
export function patchYaml(text: string, value: unknown): string | null {
  const isCrlf = text.includes('\r\n')
  const plain = text.replaceAll('\r\n', '\n')
  const hasValue = (each: string) => isDeepStrictEqual(structuredClone(parseYaml(each).value), structuredClone(value))
  const edits = listEdits(parseYaml(plain).value, value, [])
  let patched = edits.reduce(applyEdit, plain)
  if (!hasValue(patched)) return null
  for (const path of edits.flatMap(listMultilinePaths))
    patched = [convertToBlockScalar(patched, path)].find(hasValue) ?? patched
  return isCrlf ? patched.replaceAll('\n', '\r\n') : patched
}

function listMultilinePaths([path, value]: Edit): readonly YamlPath[] {
  if (typeof value === 'string') return value.includes('\n') && !value.includes('\r') ? [path] : []
  return Object.entries(asMap(value)).flatMap(([key, inner]) => listMultilinePaths([[...path, key], inner]))
}

/** Adds before it removes, so that no collection is empty in between. */
function listEdits(old: unknown, next: unknown, path: YamlPath): readonly Edit[] {
  if (isSame(old, next)) return []
  if (isRecord(old) && isRecord(next) && Object.keys(next).length > 0)
    return Object.keys({ ...next, ...old }).flatMap((key) => listEdits(old[key], next[key], [...path, key]))
  if (!Array.isArray(old) || !Array.isArray(next) || next.length === 0) return [[path, next]]
  const removals: Edit[] = []
  const edits: Edit[] = []
  let position = 0
  for (const [index, item] of old.entries()) {
    const comesLater = !isSame(item, next[position]) && old.slice(index).some((each) => isSame(each, next[position]))
    if (position === next.length || comesLater) removals.unshift([[...path, index], undefined])
    else edits.push(...listEdits(item, next[position++], [...path, index]))
  }
  const additions = next.slice(position).map((item, index): Edit => [[...path, old.length + index], item])
  return [...edits, ...additions, ...removals]
}

function isSame(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other)
}

function applyEdit(text: string, [path, value]: Edit): string {
  const found: unknown = parseDocument(text, { stringKeys: true }).getIn(path.slice(0, -1), true)
  if (!isCollection(found) || path.length === 0) return text
  const [parent, key] = [found as Collection, path.at(-1)]
  const index = isMap(parent) ? parent.items.findIndex((pair) => String(pair.key) === key) : Number(key)
  const item = parent.items[index]
  if (item === undefined) return value === undefined ? text : appendItem(text, parent, String(key), value)
  if (value === undefined) return removeItem(text, parent, index)
  const node = isPair(item) ? item.value : item
  const isInline = node !== null && (isCollection(node) ? node.flow === true : !isScalar(node) || node.source !== '')
  if (isInline || !isPair(item)) return replace(text, node!.range[0], findEnd(text, item), formatInline(value))
  return replace(text, item.key.range[1], findEnd(text, item), `: ${formatInline(value)}`)
}

function appendItem(text: string, parent: Collection, key: string, value: unknown): string {
  const last = parent.items.at(-1)
  const wrapped = isMap(parent) ? { [key]: value } : [value]
  if (last === undefined) return replace(text, parent.range[0], parent.range[1], formatInline(wrapped))
  const [item, end] = [formatInline(wrapped).slice(1, -1).trim(), findEnd(text, last)]
  if (parent.flow === true) return splice(text, end, end, `, ${item}`)
  const indent = ' '.repeat(parent.range[0] - findLineStart(text, parent.range[0]))
  return splice(text, findLineEnd(text, end), findLineEnd(text, end), `\n${indent}${isMap(parent) ? '' : '- '}${item}`)
}

function removeItem(text: string, parent: Collection, index: number): string {
  const [previous, item, next] = [parent.items[index - 1], parent.items[index]!, parent.items[index + 1]]
  const [start, end] = [findStart(item), findEnd(text, item)]
  const [lineStart, lineEnd] = [findLineStart(text, start), findLineEnd(text, end)]
  const endsLine = (next === undefined ? /^\s*,?\s*(?:#.*)?$/ : /^\s*,\s*(?:#.*)?$/).test(text.slice(end, lineEnd))
  const hasOwnLines =
    parent.flow === true ? startsLine(text, start) && endsLine : !isMap(parent) || startsLine(text, start)
  if (hasOwnLines) return removeLines(text, lineStart, lineEnd + 1, previous)
  if (next !== undefined) return replace(text, start, findStart(next), '')
  return replace(text, previous === undefined ? start : findEnd(text, previous), end, '')
}

/** Keeps the comments that have lines of their own. */
function removeLines(text: string, start: number, end: number, previous: Item | undefined): string {
  const kept = listComments(text, start, end)
    .filter(({ offset }) => startsLine(text, offset))
    .map(({ offset, source }) => `${findIndent(text, offset)}${source}\n`)
  const rest = kept.join('') + text.slice(end)
  const last = previous && findLastNode(previous)
  if (!isScalar(last) || last.type?.startsWith('BLOCK') !== true) return text.slice(0, start) + rest
  // Indented comments would become part of the block scalar above them.
  const unindent = (comments: string) => comments.replaceAll(/^ *#/gm, `${findIndent(text, start)}#`)
  return text.slice(0, start) + rest.replace(/^(?: *(?:#.*)?\n)+/, unindent)
}

/** Keeps the comments in the replaced text, behind the replacement. */
function replace(text: string, start: number, end: number, replacement: string): string {
  const comments = listComments(text, start, end).map(({ offset, source }) =>
    offset < findLineEnd(text, start) ? ` ${source}` : `\n${findIndent(text, offset)}${source}`,
  )
  if (comments.length === 0) return splice(text, start, end, replacement)
  const rest = text.slice(end).replace(/^[ \t]*(?=\S)/, `\n${findIndent(text, end)}`)
  return (text.slice(0, start) + replacement).trimEnd() + comments.join('') + rest
}

function listComments(text: string, start: number, end: number): readonly { offset: number; source: string }[] {
  const comments = []
  let [offset, isInScalar] = [0, false]
  for (const source of new Lexer().lex(text)) {
    // The lexer adds markers that are not in the text.
    const isMarker = !isInScalar && [CST.SCALAR, CST.DOCUMENT, CST.FLOW_END].includes(source)
    if (!isInScalar && source.startsWith('#') && offset >= start && offset < end) comments.push({ offset, source })
    isInScalar = isMarker && source === CST.SCALAR
    if (!isMarker) offset += source.length
  }
  return comments
}

function findStart(item: Item): number {
  return (isPair(item) ? item.key : item).range[0]
}

/** The range of a block includes the comments after it, so its last item counts. */
function findEnd(text: string, item: Item): number {
  return text.slice(0, findLastNode(item).range[1]).trimEnd().length
}

function findLastNode(item: Item): ParsedNode {
  const node = isPair(item) ? (item.value ?? item.key) : item
  const last = isCollection(node) && node.flow !== true ? node.items.at(-1) : undefined
  return last === undefined ? node : findLastNode(last)
}

function startsLine(text: string, offset: number): boolean {
  return text.slice(findLineStart(text, offset), offset).trim() === ''
}

function findIndent(text: string, offset: number): string {
  return /^ */.exec(text.slice(findLineStart(text, offset)))![0]
}

function findLineStart(text: string, offset: number): number {
  return Math.max(text.slice(0, offset).lastIndexOf('\n') + 1, Number(text.startsWith('\uFEFF')))
}

function findLineEnd(text: string, offset: number): number {
  return `${text}\n`.indexOf('\n', offset)
}

function splice(text: string, start: number, end: number, replacement: string): string {
  return text.slice(0, start) + replacement + text.slice(end)
}

/** One line that is valid in a block and in a flow collection. */
function formatInline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatInline).join(', ')}]`
  if (isRecord(value)) {
    const pairs = Object.entries(value).map(([key, inner]) => `${formatInline(key)}: ${formatInline(inner)}`)
    return pairs.length === 0 ? '{}' : `{ ${pairs.join(', ')} }`
  }
  const options = { collectionStyle: 'flow', lineWidth: 0, singleQuote: true } as const
  const text = new Document([value], { compat: 'yaml-1.1' }).toString(options).trim().slice(1, -1).trim()
  return text.includes('\n') ? JSON.stringify(value) : text
}

/**
 * Makes text of several lines readable, in a YAML text that has it in double quotes.
 * A block scalar cannot be in braces, so the maps around it become blocks. Returns the text as it is if one of them has
 * several lines, or is not the value of a key. The caller must check the result, because a comment below may join it.
 */
function convertToBlockScalar(text: string, path: YamlPath): string {
  const document = parseDocument(text, { stringKeys: true })
  for (const [depth, key] of path.entries()) {
    const parent: unknown = document.getIn(path.slice(0, depth), true)
    if (!isMap(parent) || parent.flow === true) return text
    const pair = (parent as YAMLMap.Parsed).items.find((each) => String(each.key) === key)
    const node = pair?.value
    if (pair === undefined || !isNode(node)) return text
    if (isMap(node) && node.flow !== true) continue
    const [start, end] = node.range
    const [keyLine, lineEnd] = [text.lastIndexOf('\n', pair.key.range[0]) + 1, findLineEnd(text, end)]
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

/** Finds the places where a YAML document's value no longer shows what was typed. Keys are always read as typed. */
import { isMap, isScalar, isSeq, type Document, type Node, type Pair, type Scalar, type YAMLMap } from 'yaml'
import type { YamlPath } from './format-yaml.ts'
import {
  isYamlMergeKey,
  resolveYamlAlias,
  listMergeSources,
  type AliasTargets,
} from '../../../../renderers/shared/yaml/yaml-nodes.ts'

export interface TypedScalar {
  readonly path: YamlPath
  readonly value: string | number | boolean
  /** Includes a comment that looks like the rest of the value. */
  readonly text: string
  /** Has neither quotes nor a tag, and is not a block, so its type depends on who reads it. */
  readonly isUntyped: boolean
  /** In the file. Aliases and merge keys repeat it. */
  readonly offset: number
}

export interface KeyWithoutValue {
  readonly path: YamlPath
  /** "null" includes ~. An "empty" key has a colon, and a "bare" one does not. */
  readonly spelling: 'null' | 'empty' | 'bare'
}

/** An entry in braces that a missing space or an unquoted comma may have turned into bare keys. */
export interface SplitEntry {
  /** Of the map. */
  readonly path: YamlPath
  readonly key: string
  /** The value as typed, with its commas. */
  text: string
  /** The part before the first comma. Null if the space after the colon is missing. */
  readonly kept: string | null
  readonly bareKeys: string[]
}

/** A text with spaces, commas, semicolons or several lines, which may have been meant as a list. */
export interface SeparableText extends Pick<TypedScalar, 'path' | 'offset'> {
  readonly value: string
  /** Before YAML joined them. Trimmed, and without the empty ones. */
  readonly lines: readonly string[]
  /** Neither in quotes nor a block. */
  readonly isPlain: boolean
}

/** Aliases and merge keys are expanded. */
export interface TypedText {
  /** The numbers and texts that print differently, all spellings of on and off, and all scalars in a `cloudInit`. */
  readonly scalars: TypedScalar[]
  readonly keysWithoutValue: KeyWithoutValue[]
  readonly splitEntries: SplitEntry[]
  readonly separableTexts: SeparableText[]
}

export const switchWords = /^(?:(on|yes|true|1)|off|no|false|0)$/i

export function findTypedText(document: Document.Parsed, targets: AliasTargets, source: string): TypedText {
  const found: TypedText = { scalars: [], keysWithoutValue: [], splitEntries: [], separableTexts: [] }
  const visitNode = (item: unknown, path: YamlPath): void => {
    const node = resolveYamlAlias(targets, item as Node | null)
    if (isMap(node)) return visitMap(node, path, new Set())
    if (isSeq(node)) return node.items.forEach((each, index) => visitNode(each, [...path, index]))
    const scalar = (node ?? {}) as Partial<Scalar<TypedScalar['value'] | null>>
    const { value = null, source: typed = '', range, type, tag } = scalar
    const rest = type === 'PLAIN' && typeof value === 'string' ? findCutText(path, value, source.slice(range![1])) : ''
    const text = typed + rest
    const isRespelled = typeof value === 'number' ? String(value) !== text : rest !== ''
    if (value !== null && (isRespelled || switchWords.test(text) || path.includes('cloudInit')))
      found.scalars.push({ path, value, text, isUntyped: type === 'PLAIN' && tag === undefined, offset: range![0] })
    if (typeof value === 'string' && /[\s,;]/.test(value)) {
      const lines = listTypedLines(value, type, source.slice(range![0], range![1]))
      found.separableTexts.push({ path, value, lines, isPlain: type === 'PLAIN', offset: range![0] })
    }
    if (value === null && typeof path.at(-1) === 'string')
      found.keysWithoutValue.push({ path, spelling: node === null ? 'bare' : text === '' ? 'empty' : 'null' })
  }
  const visitMap = (map: YAMLMap, path: YamlPath, seen: Set<string>): void => {
    if (map.flow === true && map.items.some(({ value }) => value === null))
      for (const entry of listSplitEntries(map.items, path, source)) found.splitEntries.push(entry)
    for (const pair of map.items) {
      const key = String(pair.key === null ? '' : (pair.key as Scalar).value)
      if (!isYamlMergeKey(pair) && !seen.has(key)) visitNode(pair.value, [...path, key])
      seen.add(key)
    }
    for (const pair of map.items.filter(isYamlMergeKey))
      for (const merged of listMergeSources(targets, pair)) visitMap(merged as YAMLMap, path, seen)
  }
  visitNode(document.contents, [])
  return found
}

function listTypedLines(value: string, type: Scalar['type'], typed: string): readonly string[] {
  // Text in quotes may have escapes, so only its value counts. The first line of a block is its header.
  let lines = (type === 'PLAIN' ? typed : value).split('\n')
  if (type === 'BLOCK_FOLDED') lines = typed.split('\n').slice(1)
  return lines.map((line) => line.trim()).filter((line) => line !== '')
}

/** The comment behind a value, if it continues a name such as "Rack #2" or closes a quotation in a command. */
function findCutText(path: YamlPath, value: string, following: string): string {
  const rest = /^ +#.*/.exec(following)?.[0].trimEnd()
  if (rest === undefined) return ''
  const [, openQuote] = /[ =](["'])/.exec(value.replaceAll(/"[^"]*"|'[^']*'/g, '')) ?? []
  const isProse = /^(?:comment|description|reason|stdout|title)$/.test(String(path.at(-1)))
  return (isProse ? /^ #\d/.test(rest) : openQuote !== undefined && rest.includes(openQuote)) ? rest : ''
}

function listSplitEntries(pairs: readonly Pair[], path: YamlPath, source: string): readonly SplitEntry[] {
  const entries: SplitEntry[] = []
  let open: SplitEntry | null = null
  let end = 0
  for (const { key, value } of pairs) {
    const last = value ?? key
    if (!isScalar(key) || !isScalar(last) || last.type !== 'PLAIN' || last.source === '') {
      open = null
      continue
    }
    const [name, text] = [String(key.value), last.source ?? '']
    // Neither a URL nor an IPv6 address lacks a space.
    const [, meantKey, meantValue = ''] = /^(?![\da-f:]*::)([a-z/][^\s:=]*) *:(?!\/\/)(.+)$/i.exec(text) ?? []
    if (value !== null) entries.push((open = { path, key: name, text, kept: text, bareKeys: [] }))
    else if (meantKey !== undefined)
      entries.push((open = { path, key: meantKey, text: meantValue, kept: null, bareKeys: [name] }))
    else if (open !== null && /^ *, *$/.test(source.slice(end, key.range![0]))) {
      open.text += source.slice(end, key.range![1])
      open.bareKeys.push(name)
    } else open = null
    end = last.range![1]
  }
  return entries.filter(({ bareKeys }) => bareKeys.length > 0)
}

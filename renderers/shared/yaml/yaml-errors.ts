/** The errors that make a file invalid as YAML, and the typos that usually cause them. */
import { isMap, isScalar, isSeq, visit, type CST, type Document, type Node, type YAMLError } from 'yaml'
import { showValue, sanitizeForDisplay } from '../display-value.ts'
import { spanAt, type TextSpan } from '../text-span.ts'
import { formatCodePoint } from '../formats/name-character.ts'
import { yamlNodeSpan, isYamlMergeKey, listMergeSources, type AliasTargets } from './yaml-nodes.ts'

export interface YamlProblem {
  readonly rule: 'yaml-syntax' | 'yaml-duplicate-key' | 'yaml-alias' | 'yaml-tag' | 'yaml-version' | 'yaml-too-much'
  readonly at: TextSpan
  readonly message: string
  readonly help: string
}

/** Returns only the first syntax error, because later ones are usually caused by it. */
export function findYamlSyntaxError(
  reported: readonly YAMLError[],
  tokens: readonly CST.Token[],
  text: string,
): YamlProblem | null {
  const errors = reported.toSorted((a, b) => a.pos[0] - b.pos[0])
  const [first] = errors
  if (first === undefined) return null
  const fence = text.search(/^(?:```|~~~)/m)
  if (fence >= 0) {
    const message = 'this line is a Markdown code fence, which is not YAML'
    return yamlSyntaxError(spanAt(fence, 3), message, 'remove the opening and the closing fence')
  }
  const unclosed = findUnclosedQuoteOrBracket(tokens, errors)
  if (unclosed !== null) {
    const message = 'this quote or bracket is not closed, or closed in the wrong place'
    const start = findMismatchedBracket(text, unclosed)
    return yamlSyntaxError(spanAt(start), message, 'close it, on the same line if possible')
  }
  return findTypo(text, first) ?? fromParserError(first)
}

export function yamlSyntaxError(at: TextSpan, message: string, help: string): YamlProblem {
  return { rule: 'yaml-syntax', at, message, help }
}

function fromParserError(error: YAMLError): YamlProblem {
  const at = { start: error.pos[0], end: error.pos[1] }
  // Only the first line is used, because the rest repeats the source text.
  const message = sanitizeForDisplay(error.message.split('\n')[0]!)
  if (error.code === 'TAG_RESOLVE_FAILED') {
    const help = 'remove the tag; if the value must be text, put it in quotes'
    return { rule: 'yaml-tag', at, message: 'YAML tags such as !!binary are not supported', help }
  }
  const { words, help } = messagesByCode[error.code] ?? { help: 'fix the YAML syntax near this position' }
  return yamlSyntaxError(at, words ?? message, help)
}

/** Clearer messages than the parser's, for the error codes where one wording is always correct. */
const messagesByCode: Readonly<Record<string, { readonly words?: string; readonly help: string }>> = {
  BAD_INDENT: {
    words: 'this line is not aligned with the other entries at its level',
    help: 'indent it like the other entries, with two spaces per level',
  },
  BLOCK_AS_IMPLICIT_KEY: {
    words: 'a second "key: value" starts on this line',
    help: 'put the value in quotes, or start a new line',
  },
  NON_STRING_KEY: { help: 'use plain text as the key' },
  TAB_AS_INDENT: { words: 'this line is indented with a tab', help: 'indent with spaces' },
}

/**
 * Returns the offset of the first unclosed quote or bracket, or null. The composer only reports where it gave up, which
 * is often the end of the file.
 */
export function findUnclosedQuoteOrBracket(tokens: readonly CST.Token[], errors: readonly YAMLError[]): number | null {
  const missingQuoteOffsets = errors.filter(({ code }) => code === 'MISSING_CHAR').map(({ pos }) => pos[0])
  let first: number | null = null
  const pending = [...tokens]
  for (let token = pending.pop(); token !== undefined; token = pending.pop()) {
    if (isUnclosed(token, missingQuoteOffsets) && (first === null || token.offset < first)) first = token.offset
    // Pushed one by one, because spreading a very long list would exceed the limit on function arguments.
    for (const child of listChildTokens(token)) pending.push(child)
  }
  return first
}

/** Returns the keys and values directly below a token. */
export function listChildTokens(token: CST.Token): CST.Token[] {
  if (token.type === 'document') return token.value === undefined ? [] : [token.value]
  if (!('items' in token)) return []
  return token.items.flatMap((item) => [item.key, item.value].filter((child) => child !== undefined && child !== null))
}

function isUnclosed(token: CST.Token, missingQuoteOffsets: readonly number[]): boolean {
  if (token.type === 'flow-collection') {
    return !token.end.some(({ type }) => type === 'flow-map-end' || type === 'flow-seq-end')
  }
  const isQuoted = token.type === 'double-quoted-scalar' || token.type === 'single-quoted-scalar'
  return isQuoted && missingQuoteOffsets.includes(token.offset + token.source.length)
}

const closing: Readonly<Record<string, string>> = { '{': '}', '[': ']' }

/**
 * Scans from the unclosed bracket at `open`, and returns the offset of a nested bracket that is closed by the wrong
 * kind of bracket. Returns `open` if there is none.
 */
function findMismatchedBracket(text: string, open: number): number {
  const pending: number[] = []
  // A quote in the middle of a word does not start a string.
  for (const { 0: found, index } of text.slice(open).matchAll(/(?<![^\s,:[{])(?:"(?:[^"\\]|\\.)*"|'[^']*')|[[\]{}]/g)) {
    if (found in closing) pending.push(open + index)
    else if (found === ']' || found === '}') {
      const last = pending.pop()
      if (last === undefined) return open
      if (closing[text[last]!] !== found) return last
    }
  }
  return open
}

function findTypo(text: string, { code, pos: [offset] }: YAMLError): YamlProblem | null {
  const start = text.lastIndexOf('\n', offset - 1) + 1
  const [line = '', nextLine = ''] = text.slice(start).split('\n', 2)
  const typo = findYamlTypoInLine(line, start)
  if (typo !== null || code !== 'BLOCK_AS_IMPLICIT_KEY') return typo
  if (/:(?:\s|$)/.test(line.slice(offset - start)) || indentWidth(nextLine) <= indentWidth(line)) return null
  const message = 'this line is indented further than the line above, which already has a value'
  const at = spanAt(start + line.length + 1, indentWidth(nextLine))
  return yamlSyntaxError(at, message, 'indent it like the line above')
}

function indentWidth(line: string): number {
  return line.length - line.trimStart().length
}

const keyPrefix = String.raw`^(\s*(?:- +)?([\w.-]+)`
/** Each pattern matches a line with a key. The first group ends just before the offending character. */
const typos = [
  {
    pattern: new RegExp(String.raw`${keyPrefix}\s*)([\uff1a\ufe55\ua789\ufe30])`, 'u'),
    describe: (key: string, code: string) => `the character after "${key}" looks like a colon, but is ${code}`,
    help: 'replace it with ":"',
  },
  {
    pattern: new RegExp(String.raw`${keyPrefix}:)([^\S \t\r\n]|\u200B)`, 'u'),
    describe: (key: string, code: string) => `the character after "${key}:" looks like a space, but is ${code}`,
    help: 'delete it and type a space',
  },
  {
    pattern: new RegExp(String.raw`${keyPrefix}:)([^\s:/])`, 'u'),
    describe: (key: string) => `there is no space after "${key}:"`,
    help: 'add a space after the colon',
  },
]

/** Call this only for a line in which YAML finds no valid colon after the key. Returns null if there is no typo. */
export function findYamlTypoInLine(line: string, start: number): YamlProblem | null {
  for (const { pattern, describe, help } of typos) {
    const [, before = '', key = '', character] = pattern.exec(line) ?? []
    if (character === undefined) continue
    const message = describe(key, formatCodePoint(character))
    return yamlSyntaxError(spanAt(start + before.length, character.length), message, help)
  }
  return null
}

/**
 * Uses a set, because yaml's own check compares each key with all others and takes minutes for a hundred thousand keys.
 */
export function findDuplicateYamlKeys(document: Document.Parsed): YamlProblem[] {
  const errors: YamlProblem[] = []
  // Several times faster than yaml's visit(), which copies the path at each node.
  const search = (node: unknown): void => {
    if (isSeq(node)) node.items.forEach(search)
    if (!isMap(node)) return
    const seen = new Set<string>()
    for (const { key } of node.items) {
      if (!isScalar(key)) continue
      const name = String(key.value)
      if (seen.has(name)) {
        const help = 'remove one of the two'
        const message = `the key ${showValue(name)} appears twice`
        errors.push({ rule: 'yaml-duplicate-key', at: yamlNodeSpan(key), message, help })
      }
      seen.add(name)
    }
    for (const { value } of node.items) search(value)
  }
  search(document.contents)
  return errors
}

/**
 * Finds aliases without an anchor, and aliases inside their own target. The yaml library gives no position for the
 * former and does not report the latter.
 */
export function findYamlAliasErrors(document: Document.Parsed, targets: AliasTargets): YamlProblem[] {
  const errors: YamlProblem[] = []
  const addError = (at: Node, message: string, help: string) => {
    errors.push({ rule: 'yaml-alias', at: yamlNodeSpan(at), message, help })
  }
  visit(document, {
    Alias(_key, alias, ancestors) {
      const name = sanitizeForDisplay(alias.source)
      const target = targets.get(alias)
      if (target === undefined) {
        const help = `write &${name} in front of the value that the alias refers to`
        addError(alias, `the alias *${name} has no anchor &${name} above it`, help)
      } else if (ancestors.includes(target)) {
        addError(alias, `the alias *${name} is inside the value that it refers to`, 'replace the alias with the value')
      }
    },
    Map(_key, map) {
      for (const pair of map.items.filter(isYamlMergeKey))
        if (!listMergeSources(targets, pair).every((source) => isMap(source)))
          addError(pair.key as Node, '"<<:" can only merge maps', 'write a map after "<<:", or a list of maps')
    },
  })
  return errors
}

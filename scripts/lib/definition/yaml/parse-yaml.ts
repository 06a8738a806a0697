/** Parses a YAML file, and rejects one that is too deeply nested or too large. */
import { Composer, Parser, type CST, type Document } from 'yaml'
import { sanitizeForDisplay } from '../display-value.ts'
import { spanAt, type TextSpan } from '../source-position.ts'
import {
  findYamlAliasErrors,
  findDuplicateYamlKeys,
  findYamlSyntaxError,
  yamlSyntaxError,
  listChildTokens,
  type YamlProblem,
} from './yaml-errors.ts'
import { findAliasTargets, locateYamlPath, yamlNodeSpan, type AliasTargets } from './yaml-nodes.ts'
import { findTypedText, type TypedText } from './typed-text.ts'

export interface ParsedYaml {
  /** A JSON value, or undefined if the file has errors. */
  readonly value: unknown
  readonly problems: readonly YamlProblem[]
  /**
   * Like `value`, but with a Map for each map. This preserves the file's order, whereas an object lists integer keys
   * first.
   */
  toOrderedValue(): unknown
  /** What `value` no longer shows. */
  findTypedText(): TypedText
  /** Locates a value or its key. A missing value is located at its parent. */
  locate(path: readonly (string | number)[], onKey: boolean): TextSpan
}

const options = {
  merge: true,
  stringKeys: true,
  resolveKnownTags: false,
  prettyErrors: false,
  // findDuplicateYamlKeys() checks for duplicate keys instead. The yaml library compares each key with all others,
  // which takes minutes for a hundred thousand keys.
  uniqueKeys: false,
  logLevel: 'error',
} as const

/** In UTF-16 units. The length is limited because the yaml library needs seconds per MiB to build a document. */
const maxTextLength = 512 * 1024

/** Parses a single YAML 1.2 document with merge keys. Never throws, whatever the text. */
export function parseYaml(text: string): ParsedYaml {
  if (text.length > maxTextLength) return exceedsLimit(`the file is longer than ${maxTextLength} characters`)
  const conflict = text.search(/^<{7}(?: |\r?$)/m)
  if (conflict >= 0) {
    const help = 'keep one side, and remove the three marker lines'
    return invalidYaml(yamlSyntaxError(spanAt(conflict, 7), 'there is an unresolved merge conflict here', help))
  }
  const tokens = [...new Parser().parse(text)]
  const tooDeep = findExcessiveYamlNesting(tokens)
  if (tooDeep !== null) return exceedsLimit('lists and maps are nested more than 64 levels deep', spanAt(tooDeep))
  const [document, second] = [...new Composer(options).compose(tokens, true, text.length)]
  if (document === undefined) return exceedsLimit('the file contains no YAML document')
  if (second === undefined) return fromDocument(document, tokens, text)
  const message = 'a second YAML document starts here, but only one per file is allowed'
  return invalidYaml(yamlSyntaxError(spanAt(second.range[0], 3), message, 'remove this "---" and everything after it'))
}

function fromDocument(document: Document.Parsed, tokens: CST.Token[], text: string): ParsedYaml {
  const syntax = findYamlSyntaxError(document, tokens, text)
  if (syntax !== null) return invalidYaml(syntax)
  // Few files have aliases, and searching for them takes a third of the time.
  const hasAliases = text.includes('*') || text.includes('<<')
  const targets: AliasTargets = hasAliases ? findAliasTargets(document) : new Map()
  const faults = [...findDuplicateYamlKeys(document), ...(hasAliases ? findYamlAliasErrors(document, targets) : [])]
  if (faults.length > 0) return invalidYaml(...faults)
  const [firstAlias = null] = targets.keys()
  const at = yamlNodeSpan(firstAlias)
  let value: unknown
  try {
    value = document.toJS({ maxAliasCount: 100 })
  } catch (error) {
    // yaml throws a ReferenceError for "Excessive alias count indicates a resource exhaustion attack".
    if (error instanceof ReferenceError)
      return exceedsLimit('the file has too many values once its aliases (*NAME) are expanded', at)
    const message = error instanceof Error ? error.message : String(error)
    return exceedsLimit(sanitizeForDisplay(message.split('\n')[0]!), at)
  }
  const limitMessage = checkExpandedYamlSize(value)
  if (limitMessage !== null) return exceedsLimit(limitMessage, at)
  return {
    value,
    problems: [],
    toOrderedValue: () => document.toJS({ mapAsMap: true, maxAliasCount: 100 }) as unknown,
    findTypedText: () => findTypedText(document, targets, text),
    locate: (path, onKey) => locateYamlPath(document.contents, targets, path, onKey),
  }
}

function exceedsLimit(message: string, at = spanAt(0)): ParsedYaml {
  return invalidYaml({ rule: 'yaml-too-much', at, message, help: 'use less nesting and fewer aliases' })
}

function invalidYaml(...problems: readonly YamlProblem[]): ParsedYaml {
  return {
    value: undefined,
    problems,
    toOrderedValue: () => undefined,
    findTypedText: () => ({ scalars: [], keysWithoutValue: [], splitEntries: [], separableTexts: [] }),
    locate: () => spanAt(0),
  }
}

const maxDepth = 64
const maxValues = 100_000

/**
 * Returns the offset at which collections are nested more than 64 levels deep, or null. The lexer and parser of yaml
 * 2.9.1 are not recursive, but its composer is. Two deep documents, in flow or block style, crash the process with the
 * uncatchable "RegExpCompiler Allocation failed".
 */
function findExcessiveYamlNesting(tokens: readonly CST.Token[]): number | null {
  const pending = tokens.map((token) => ({ token, depth: 0 }))
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (next.depth > maxDepth) return next.token.offset
    for (const token of listChildTokens(next.token)) pending.push({ token, depth: next.depth + 1 })
  }
  return null
}

/**
 * Describes the limit that a value exceeds once its aliases are expanded, or returns null. The limit also bounds the
 * running time.
 */
function checkExpandedYamlSize(value: unknown): string | null {
  let seen = 0
  const pending: { readonly value: unknown; readonly depth: number }[] = [{ value, depth: 0 }]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (++seen > maxValues) return `the file has more than ${maxValues} values once its aliases (*NAME) are expanded`
    if (next.depth > maxDepth)
      return `lists and maps are nested more than ${maxDepth} levels deep once the aliases (*NAME) are expanded`
    if (next.value === null || typeof next.value !== 'object') continue
    for (const child of Object.values(next.value)) {
      // Stops queuing once the pending values alone exceed the limit.
      if (pending.length <= maxValues) pending.push({ value: child, depth: next.depth + 1 })
    }
  }
  return null
}

/** Parses YAML documents, and rejects a text that is too deeply nested or too large. */
import { Composer, Parser, type CST, type Document, type YAMLError } from 'yaml'
import { spanAt } from '../text-span.ts'
import {
  findYamlAliasErrors,
  findDuplicateYamlKeys,
  findYamlSyntaxError,
  yamlSyntaxError,
  listChildTokens,
  type YamlProblem,
} from './yaml-errors.ts'
import { findAliasTargets, type AliasTargets } from './yaml-nodes.ts'

export interface YamlStream {
  readonly text: string
  readonly tokens: readonly CST.Token[]
  /** Not checked yet; see `checkYamlDocument`. */
  readonly documents: readonly Document.Parsed[]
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

/** Never throws, whatever the text. */
export function parseYamlDocuments(text: string): YamlStream | YamlProblem {
  if (text.length > maxTextLength) return yamlLimitError(`the file is longer than ${maxTextLength} characters`)
  const conflict = text.search(/^<{7}(?: |\r?$)/m)
  if (conflict >= 0) {
    const help = 'keep one side, and remove the three marker lines'
    return yamlSyntaxError(spanAt(conflict, 7), 'there is an unresolved merge conflict here', help)
  }
  const tokens = [...new Parser().parse(text)]
  const tooDeep = findExcessiveYamlNesting(tokens)
  if (tooDeep !== null) return yamlLimitError('lists and maps are nested more than 64 levels deep', spanAt(tooDeep))
  return { text, tokens, documents: [...new Composer(options).compose(tokens, true, text.length)] }
}

/** `errors` are those of the document's errors and warnings that count. */
export function checkYamlDocument(
  { text, tokens }: YamlStream,
  document: Document.Parsed,
  errors: readonly YAMLError[],
): { readonly problems: readonly YamlProblem[]; readonly targets: AliasTargets } {
  const syntax = findYamlSyntaxError(errors, tokens, text)
  if (syntax !== null) return { problems: [syntax], targets: new Map() }
  // Few files have aliases, and searching for them takes a third of the time.
  const hasAliases = text.includes('*') || text.includes('<<')
  const targets: AliasTargets = hasAliases ? findAliasTargets(document) : new Map()
  const aliasErrors = hasAliases ? findYamlAliasErrors(document, targets) : []
  return { problems: [...findDuplicateYamlKeys(document), ...aliasErrors], targets }
}

export function yamlLimitError(message: string, at = spanAt(0)): YamlProblem {
  return { rule: 'yaml-too-much', at, message, help: 'use less nesting and fewer aliases' }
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
export function checkExpandedYamlSize<T>(value: T, listChildren: (parent: T) => readonly T[]): string | null {
  let seen = 0
  const pending: { readonly value: T; readonly depth: number }[] = [{ value, depth: 0 }]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (++seen > maxValues) return `the file has more than ${maxValues} values once its aliases (*NAME) are expanded`
    if (next.depth > maxDepth)
      return `lists and maps are nested more than ${maxDepth} levels deep once the aliases (*NAME) are expanded`
    for (const child of listChildren(next.value)) {
      // Stops queuing once the pending values alone exceed the limit.
      if (pending.length <= maxValues) pending.push({ value: child, depth: next.depth + 1 })
    }
  }
  return null
}

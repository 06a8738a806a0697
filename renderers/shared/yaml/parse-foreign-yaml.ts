/** Parses YAML that is meant for another program. Most of those use libyaml or a port of it, which accepts more than YAML 1.2 does. */
import { isMap, isSeq, type Node, type YAMLError } from 'yaml'
import { checkExpandedYamlSize, checkYamlDocument, parseYamlDocuments, yamlLimitError } from './parse-documents.ts'
import { findUnclosedQuoteOrBracket, type YamlProblem } from './yaml-errors.ts'
import { resolveYamlAlias, type AliasTargets } from './yaml-nodes.ts'

export interface ForeignYaml {
  /** Empty if there are problems. */
  readonly documents: readonly { readonly root: Node | null; readonly targets: AliasTargets }[]
  readonly problems: readonly YamlProblem[]
}

/** Limits the work, because the text is parsed again for each value that is joined. */
const maxParsedLength = 2 * 1024 * 1024

/**
 * Accepts several documents and any tag. Never throws, whatever the text.
 *
 * libyaml ignores the indentation between quotes or brackets. If such a value is not indented enough for YAML 1.2, its lines
 * are joined, which keeps all offsets.
 */
export function parseForeignYaml(text: string): ForeignYaml {
  const first = parseOnce(text)
  let { unclosed } = first
  let joined = text
  for (let parsed = text.length; unclosed !== null && parsed < maxParsedLength; parsed += text.length) {
    const next = joinLinesOfValue(joined, unclosed)
    if (next === joined) break
    joined = next
    const result = parseOnce(joined)
    if (result.problems.length === 0) return result
    unclosed = result.unclosed
  }
  return first
}

function parseOnce(text: string): ForeignYaml & { readonly unclosed: number | null } {
  const stream = parseYamlDocuments(text)
  if ('rule' in stream) return { documents: [], problems: [stream], unclosed: null }

  const documents = []
  for (const document of stream.documents) {
    const errors = document.errors.filter((error) => !isTolerated(error))
    const { problems, targets } = checkYamlDocument(stream, document, errors)
    if (problems.length > 0)
      return { documents: [], problems, unclosed: findUnclosedQuoteOrBracket(stream.tokens, errors) }
    documents.push({ root: document.contents, targets })
  }

  const targets = new Map(documents.flatMap((document) => [...document.targets]))
  const listChildren = (node: unknown): readonly unknown[] => {
    if (Array.isArray(node)) return node
    const value = resolveYamlAlias(targets, node as Node | null)
    return isMap(value) ? value.items.map((pair) => pair.value) : isSeq(value) ? value.items : []
  }
  const limit = checkExpandedYamlSize<unknown>(
    documents.map(({ root }) => root),
    listChildren,
  )
  if (limit !== null) return { documents: [], problems: [yamlLimitError(limit)], unclosed: null }
  return { documents, problems: [], unclosed: null }
}

function isTolerated({ code, message }: YAMLError): boolean {
  return code === 'TAG_RESOLVE_FAILED' || message.startsWith('Comments must be separated')
}

/** A quote in the middle of a word does not start a string. */
const flowTokens = /(?<![^\s,:[{])(?:"(?:[^"\\]|\\[^])*"|'(?:[^']|'')*')|(?<!\S)#.*|[[\]{}]/g

/** `start` is the offset of a quote or bracket. Returns the same text if that is never closed. */
function joinLinesOfValue(text: string, start: number): string {
  const rest = text.slice(start)
  let depth = 0
  for (const { 0: token, index } of rest.matchAll(flowTokens)) {
    if (depth === 0 && index > 0) break
    if (token === '[' || token === '{') depth += 1
    if (token === ']' || token === '}') depth -= 1
    if (depth > 0) continue

    const end = index + token.length
    const value = rest
      .slice(0, end)
      .replaceAll(flowTokens, (each) => (each.startsWith('#') ? ' '.repeat(each.length) : each))
    return text.slice(0, start) + value.replaceAll(/[\r\n]/g, ' ') + rest.slice(end)
  }
  return text
}

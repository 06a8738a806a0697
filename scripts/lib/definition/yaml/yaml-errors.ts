/** Errors that make a file invalid as YAML. */
import { isMap, isScalar, isSeq, type CST, type Document, type Node, type YAMLError } from 'yaml'
import { sanitizeForDisplay, formatUntrustedValueForMessage } from '../display-value.ts'
import type { TextSpan } from '../problem.ts'
import { findUnclosedYamlQuoteOrBracket, findMismatchedBracket } from './yaml-unclosed.ts'
import { findOverIndentedYamlLine, findYamlTypoAtOffset } from './yaml-typo.ts'

export interface YamlProblem {
  readonly rule: 'yaml-syntax' | 'yaml-duplicate-key' | 'yaml-alias' | 'yaml-tag' | 'yaml-version' | 'yaml-too-much'
  readonly at: TextSpan
  readonly message: string
  readonly help: string
}

/** Returns only the first syntax error, because later ones are usually caused by it. */
export function findYamlSyntaxError(
  document: Document.Parsed,
  tokens: readonly CST.Token[],
  text: string,
): YamlProblem | null {
  const version = document.directives.yaml.version
  if (version !== '1.2') {
    const message = `the file declares YAML ${sanitizeForDisplay(version)}, in which "no" means false, but quorate reads YAML 1.2`
    return { rule: 'yaml-version', at: { start: 0, end: 1 }, message, help: 'remove the %YAML line' }
  }
  const errors = [...document.errors, ...document.warnings].toSorted((a, b) => a.pos[0] - b.pos[0])
  const [first] = errors
  if (first === undefined) return null
  const fence = text.search(/^(?:```|~~~)/m)
  if (fence >= 0) {
    const message = 'this line is a Markdown code fence, which is not YAML'
    return {
      rule: 'yaml-syntax',
      at: { start: fence, end: fence + 3 },
      message,
      help: 'remove the opening and the closing fence',
    }
  }
  const missingCharOffsets = errors.filter(({ code }) => code === 'MISSING_CHAR').map(({ pos }) => pos[0])
  const unclosed = findUnclosedYamlQuoteOrBracket(tokens, missingCharOffsets)
  if (unclosed !== null) return unclosedError(findMismatchedBracket(text, unclosed))
  const typo =
    findYamlTypoAtOffset(text, first.pos[0]) ??
    (first.code === 'BLOCK_AS_IMPLICIT_KEY' ? findOverIndentedYamlLine(text, first.pos[0]) : null)
  return typo === null ? fromParserError(first) : { rule: 'yaml-syntax', ...typo }
}

function unclosedError(start: number): YamlProblem {
  const message = 'this quote or bracket is not closed, or closed in the wrong place'
  return { rule: 'yaml-syntax', at: { start, end: start + 1 }, message, help: 'close it, on the same line if possible' }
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
  return { rule: 'yaml-syntax', at, message: words ?? message, help }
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
        const message = `the key ${formatUntrustedValueForMessage(name)} appears twice`
        errors.push({ rule: 'yaml-duplicate-key', at: yamlNodeSpan(key), message, help })
      }
      seen.add(name)
    }
    for (const { value } of node.items) search(value)
  }
  search(document.contents)
  return errors
}

/** The error for a file that exceeds a size or complexity limit. */
export function yamlSizeLimitError(message: string, at: TextSpan): YamlProblem {
  return { rule: 'yaml-too-much', at, message, help: 'use less nesting and fewer aliases' }
}

export function yamlNodeSpan(node: Node | null): TextSpan {
  const range = node?.range
  return range === undefined || range === null ? { start: 0, end: 1 } : { start: range[0], end: range[1] }
}

/** Parses a YAML file, and maps paths in its value back to positions in the text. */
import { Composer, Parser, type CST, type Document } from 'yaml'
import { sanitizeForDisplay } from '../display-value.ts'
import type { TextSpan } from '../problem.ts'
import {
  findYamlAliasErrors,
  findYamlAliasTargets,
  firstYamlAliasTextSpan,
  type YamlAliasTargets,
} from './yaml-alias.ts'
import { findDuplicateYamlKeys, findYamlSyntaxError, yamlSizeLimitError, type YamlProblem } from './yaml-errors.ts'
import { findExcessiveYamlNesting, checkExpandedYamlSize } from './yaml-limits.ts'
import { locateYamlPath } from './yaml-locate.ts'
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
  if (text.length > maxTextLength)
    return invalidYaml(yamlSizeLimitError(`the file is longer than ${maxTextLength} characters`, { start: 0, end: 1 }))
  const conflict = text.search(/^<{7}(?: |\r?$)/m)
  if (conflict >= 0) {
    const conflictText = {
      message: 'there is an unresolved merge conflict here',
      help: 'keep one side, and remove the three marker lines',
    }
    return invalidYaml({ rule: 'yaml-syntax', at: { start: conflict, end: conflict + 7 }, ...conflictText })
  }
  const tokens = [...new Parser().parse(text)]
  const tooDeepOffset = findExcessiveYamlNesting(tokens)
  if (tooDeepOffset !== null)
    return invalidYaml(
      yamlSizeLimitError('lists and maps are nested more than 64 levels deep', {
        start: tooDeepOffset,
        end: tooDeepOffset + 1,
      }),
    )
  const [document, second] = [...new Composer(options).compose(tokens, true, text.length)]
  if (document === undefined)
    return invalidYaml(yamlSizeLimitError('the file contains no YAML document', { start: 0, end: 1 }))
  if (second === undefined) return fromDocument(document, tokens, text)
  const at = { start: second.range[0], end: second.range[0] + 3 }
  const help = 'remove this "---" and everything after it'
  return invalidYaml({
    rule: 'yaml-syntax',
    at,
    message: 'a second YAML document starts here, but only one per file is allowed',
    help,
  })
}

function fromDocument(document: Document.Parsed, tokens: readonly CST.Token[], text: string): ParsedYaml {
  const syntax = findYamlSyntaxError(document, tokens, text)
  if (syntax !== null) return invalidYaml(syntax)
  // Few files have aliases, and searching for them takes a third of the time.
  const hasAliases = text.includes('*') || text.includes('<<')
  const targets: YamlAliasTargets = hasAliases ? findYamlAliasTargets(document) : new Map()
  const faults = [...findDuplicateYamlKeys(document), ...(hasAliases ? findYamlAliasErrors(document, targets) : [])]
  if (faults.length > 0) return invalidYaml(...faults)
  let value: unknown
  try {
    value = document.toJS({ maxAliasCount: 100 })
  } catch (error) {
    // yaml throws a ReferenceError for "Excessive alias count indicates a resource exhaustion attack".
    const message =
      error instanceof ReferenceError
        ? 'the file has too many values once its aliases (*NAME) are expanded'
        : firstMessageLine(error)
    return invalidYaml(yamlSizeLimitError(message, firstYamlAliasTextSpan(document)))
  }
  const limitMessage = checkExpandedYamlSize(value)
  if (limitMessage !== null) return invalidYaml(yamlSizeLimitError(limitMessage, firstYamlAliasTextSpan(document)))
  return {
    value,
    problems: [],
    toOrderedValue: () => document.toJS({ mapAsMap: true, maxAliasCount: 100 }) as unknown,
    findTypedText: () => findTypedText(document, targets, text),
    locate: (path, onKey) => locateYamlPath(document, targets, path, onKey),
  }
}

function invalidYaml(...problems: readonly YamlProblem[]): ParsedYaml {
  return {
    value: undefined,
    problems,
    toOrderedValue: () => undefined,
    findTypedText: () => ({ scalars: [], keysWithoutValue: [], splitEntries: [] }),
    locate: () => ({ start: 0, end: 1 }),
  }
}

function firstMessageLine(error: unknown): string {
  return sanitizeForDisplay((error instanceof Error ? error.message : String(error)).split('\n')[0]!)
}

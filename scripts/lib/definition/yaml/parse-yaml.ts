/** Parses one of the lab's YAML files. */
import type { Document } from 'yaml'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import { spanAt, type TextSpan } from '../../../../renderers/shared/text-span.ts'
import {
  checkExpandedYamlSize,
  checkYamlDocument,
  parseYamlDocuments,
  yamlLimitError,
  type YamlStream,
} from '../../../../renderers/shared/yaml/parse-documents.ts'
import { yamlSyntaxError, type YamlProblem } from '../../../../renderers/shared/yaml/yaml-errors.ts'
import { locateYamlPath, yamlNodeSpan } from '../../../../renderers/shared/yaml/yaml-nodes.ts'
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

/** Parses a single YAML 1.2 document with merge keys. Never throws, whatever the text. */
export function parseYaml(text: string): ParsedYaml {
  const stream = parseYamlDocuments(text)
  if ('rule' in stream) return invalidYaml(stream)
  const [document, second] = stream.documents
  if (document === undefined) return exceedsLimit('the file contains no YAML document')
  if (second === undefined) return fromDocument(stream, document)
  const message = 'a second YAML document starts here, but only one per file is allowed'
  return invalidYaml(yamlSyntaxError(spanAt(second.range[0], 3), message, 'remove this "---" and everything after it'))
}

function fromDocument(stream: YamlStream, document: Document.Parsed): ParsedYaml {
  const version = document.directives.yaml.version
  if (version !== '1.2') {
    const message = `the file declares YAML ${sanitizeForDisplay(version)}, in which "no" means false, but quorate reads YAML 1.2`
    return invalidYaml({ rule: 'yaml-version', at: spanAt(0), message, help: 'remove the %YAML line' })
  }
  const { problems, targets } = checkYamlDocument(stream, document, [...document.errors, ...document.warnings])
  if (problems.length > 0) return invalidYaml(...problems)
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
  const limitMessage = checkExpandedYamlSize(value, (each) =>
    typeof each === 'object' ? Object.values(each ?? {}) : [],
  )
  if (limitMessage !== null) return exceedsLimit(limitMessage, at)
  return {
    value,
    problems: [],
    toOrderedValue: () => document.toJS({ mapAsMap: true, maxAliasCount: 100 }) as unknown,
    findTypedText: () => findTypedText(document, targets, stream.text),
    locate: (path, onKey) => locateYamlPath(document.contents, targets, path, onKey),
  }
}

function exceedsLimit(message: string, at = spanAt(0)): ParsedYaml {
  return invalidYaml(yamlLimitError(message, at))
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

/** Parses the significant lines of a configuration file into normalized statements. */
import type { FileSyntax } from '../../../../renderers/renderer.ts'

export interface NormalizedConfigStatement {
  /** The name of the setting, in lower case if the file's keys are case-insensitive. */
  readonly key: string
  readonly text: string
}

/**
 * Some daemons have a fixed line buffer and treat the overflow as a new line (corosync 512 characters, dnsmasq and
 * keepalived 1024).
 */
const maxLineLength = 500

/** Characters that start or end a string, or escape another character. */
const quoteOrEscape = /["'`\\]/

/**
 * Returns null if only the daemon's own parser can handle the text: continued or unterminated lines, multi-line
 * strings, or non-ASCII characters outside comments. A PEM block is kept verbatim as one statement.
 */
export function parseConfigStatements(syntax: FileSyntax, text: string): readonly NormalizedConfigStatement[] | null {
  const lines = text.split('\n')
  const isUnreadable = (line: string) => line.length > maxLineLength || /\\[ \t\r]*$/.test(line) || line.includes('\0')
  if (lines.at(-1) !== '' || lines.some(isUnreadable)) return null
  const statements: NormalizedConfigStatement[] = []
  let pem: string[] | null = null
  for (const [index, raw] of lines.entries()) {
    if (pem !== null || raw.startsWith('-----BEGIN ')) {
      pem = [...(pem ?? []), raw]
      if (!raw.startsWith('-----END ')) continue
      statements.push({ key: '-----BEGIN ', text: pem.join('\n') })
      pem = null
      continue
    }
    const content = index === 0 && raw.startsWith('#!') ? raw : stripComment(syntax, raw)
    if (content === '') continue
    if (hasUnclosedQuote(content) || /[^\t -~]/.test(content)) return null
    statements.push(parseStatement(syntax, content))
  }
  return pem === null ? statements : null
}

/**
 * Strips surrounding whitespace and comments. If the syntax does not allow indentation, an indented line is kept as is,
 * because it has a different meaning.
 */
function stripComment({ comments, inline, indents }: FileSyntax, raw: string): string {
  if (indents !== true && /^[ \t]/.test(raw)) return raw
  const line = raw.replace(/^[ \t]+/, '')
  if (comments.includes(line.charAt(0))) return ''
  const end = inline === true ? findCommentStart(comments, line) : line.length
  return line.slice(0, end).replace(/[ \t]+$/, '')
}

/**
 * Finds the start of a comment that follows whitespace. The search stops at the first quote, because the rest may be a
 * string.
 */
function findCommentStart(comments: string, line: string): number {
  const quoted = line.search(quoteOrEscape)
  const plain = quoted === -1 ? line : line.slice(0, quoted)
  const found = plain
    .split('')
    .findIndex((character, at) => comments.includes(character) && /[ \t]/.test(plain[at - 1] ?? ''))
  return found === -1 ? line.length : found
}

function hasUnclosedQuote(line: string): boolean {
  return ['"', "'", '`'].some((mark) => line.split(mark).length % 2 === 0)
}

function parseStatement({ between, foldsKeys }: FileSyntax, line: string): NormalizedConfigStatement {
  const fold = (key: string) => (foldsKeys === true ? key.toLowerCase() : key)
  const [, first = '', rest = ''] = /^([^ \t=:]*)(.*)$/.exec(line) ?? []
  const key = fold(first)
  if (between === ' ')
    return { key, text: quoteOrEscape.test(line) ? line : `${key}${rest.replaceAll(/[ \t]+/g, ' ')}` }
  const [, value] = /^[ \t]*[=:][ \t]*(.*)$/.exec(rest) ?? []
  const isPair = value !== undefined && rest.trimStart().startsWith(between)
  return { key, text: isPair ? `${key}${between}${value}` : line }
}

/**
 * Decides whether two versions of a configuration file are equivalent, so that a hand-written file is not rewritten
 * because of a comment.
 */
import { configFileNormalizers } from '../../../renderers/shared/formats/normalizers.ts'
import { normalizeIfupdownConfig } from '../../../renderers/shared/formats/interfaces.ts'
import type { FileSyntax } from '../../../renderers/renderer.ts'
import { compareStrings } from '../../../renderers/shared/collections.ts'

/** A significant line of a configuration file, in normal form. */
interface Statement {
  /** The name of the setting, in lower case if the file's keys are case-insensitive. */
  readonly key: string
  readonly text: string
}

/**
 * Without a `syntax`, only identical texts are equivalent. Returns false if in doubt. A false mismatch only means that
 * the user is asked, while a false match would lose a configuration. Both texts must use the same encoding: one
 * character per byte, or UTF-8.
 */
export function isEquivalentConfig(syntax: FileSyntax | undefined, one: string, other: string): boolean {
  if (one === other) return true
  if (syntax === undefined) return false
  const form = normalForm(syntax, one)
  return form !== null && form === normalForm(syntax, other)
}

/** Returns a string that is equal for equivalent texts, or null if the text cannot be parsed safely. */
function normalForm(syntax: FileSyntax, text: string): string | null {
  if (syntax.stanzas === true) {
    const form = normalizeIfupdownConfig(text)
    return form === null ? null : JSON.stringify([...form])
  }
  if (syntax.form !== undefined) return configFileNormalizers[syntax.form](text)
  const statements = parseConfigStatements(syntax, text)
  if (statements === null) return null
  return syntax.blocks === true ? normalizeBlocks(syntax, statements) : normalizeOrder(syntax, statements)
}

/** Normalizes each block separately. A nested block counts as one statement of its parent. */
function normalizeBlocks(syntax: FileSyntax, statements: readonly Statement[]): string | null {
  const { idle = [], naming = [] } = syntax
  const open: { readonly head: Statement; readonly inner: Statement[] }[] = [{ head: { key: '', text: '' }, inner: [] }]
  for (const statement of statements) {
    const { key, text } = statement
    if (text === '}') {
      const closedBlock = open.pop()
      const outer = open.at(-1)
      if (closedBlock === undefined || outer === undefined) return null
      const significant = closedBlock.inner.filter(({ key: inner }) => !idle.includes(inner))
      if (closedBlock.inner.length > 0 && significant.every(({ key: inner }) => naming.includes(inner))) continue
      const { head } = closedBlock
      outer.inner.push({ key: head.key, text: `${head.text} {\n${normalizeOrder(syntax, significant)}\n}` })
    } else if (/^[^{}]+\{$/.test(text)) {
      open.push({ head: { key: key.replace('{', ''), text: text.slice(0, -1).trimEnd() }, inner: [] })
    } else if (/[{}]/.test(text)) {
      return null
    } else {
      open.at(-1)?.inner.push(statement)
    }
  }
  return open.length === 1 ? normalizeOrder(syntax, open[0]?.inner ?? []) : null
}

/**
 * Statements with the same key keep their order, unless the syntax lists that key in `sets`, meaning that their order
 * does not matter.
 */
function normalizeOrder({ order, sets = [] }: FileSyntax, statements: readonly Statement[]): string {
  const texts = (list: readonly Statement[]) => list.map(({ text }) => text).join('\n')
  if (order === 'lines') return texts(statements)
  const rank = ({ key, text }: Statement) => (sets.includes(key) ? `${key}\n${text}` : key)
  return texts(statements.toSorted((a, b) => compareStrings(rank(a), rank(b))))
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
function parseConfigStatements(syntax: FileSyntax, text: string): readonly Statement[] | null {
  const lines = text.split('\n')
  const isUnreadable = (line: string) => line.length > maxLineLength || /\\[ \t\r]*$/.test(line) || line.includes('\0')
  if (lines.at(-1) !== '' || lines.some(isUnreadable)) return null
  const statements: Statement[] = []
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
  for (let at = 0; at < line.length && !quoteOrEscape.test(line.charAt(at)); at += 1)
    if (comments.includes(line.charAt(at)) && /[ \t]/.test(line.charAt(at - 1))) return at
  return line.length
}

function hasUnclosedQuote(line: string): boolean {
  return ['"', "'", '`'].some((mark) => line.split(mark).length % 2 === 0)
}

function parseStatement({ between, foldsKeys }: FileSyntax, line: string): Statement {
  const fold = (key: string) => (foldsKeys === true ? key.toLowerCase() : key)
  const [, first = '', rest = ''] = /^([^ \t=:]*)(.*)$/.exec(line) ?? []
  const key = fold(first)
  if (between === ' ')
    return { key, text: quoteOrEscape.test(line) ? line : `${key}${rest.replaceAll(/[ \t]+/g, ' ')}` }
  const [, value] = /^[ \t]*[=:][ \t]*(.*)$/.exec(rest) ?? []
  const isPair = value !== undefined && rest.trimStart().startsWith(between)
  return { key, text: isPair ? `${key}${between}${value}` : line }
}

/** The lines of a file that say something, each written in one way only. */
import type { Syntax } from '../../../../renderers/renderer.ts'

export interface Statement {
  /** What is set; lower case where the file's reader does not care. */
  readonly key: string
  readonly text: string
}

/** Some readers have room for so many characters of a line, and take the rest for the next one (corosync 512, dnsmasq and keepalived 1024). */
const longestLine = 500

/** What ends or begins in a string, or is not what it looks like. */
const quoting = /["'`\\]/

/**
 * Null where a text holds what only its own reader can take apart: lines that go on in the next one or have no end, strings over several lines, other
 * characters than those of ASCII outside of comments. What is in PEM is one statement, byte by byte.
 */
export function statementsIn(syntax: Syntax, text: string): readonly Statement[] | null {
  const lines = text.split('\n')
  const isUnreadable = (line: string) => line.length > longestLine || /\\[ \t\r]*$/.test(line) || line.includes('\0')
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
    const said = index === 0 && raw.startsWith('#!') ? raw : withoutComment(syntax, raw)
    if (said === '') continue
    if (isOpen(said) || /[^\t -~]/.test(said)) return null
    statements.push(statementOf(syntax, said))
  }
  return pem === null ? statements : null
}

/** Without what says nothing: blanks around it, and a comment. Where lines may not be indented, one that is says something else. */
function withoutComment({ comments, inline, indents }: Syntax, raw: string): string {
  if (indents !== true && /^[ \t]/.test(raw)) return raw
  const line = raw.replace(/^[ \t]+/, '')
  if (comments.includes(line.charAt(0))) return ''
  const end = inline === true ? commentIn(comments, line) : line.length
  return line.slice(0, end).replace(/[ \t]+$/, '')
}

/** Where a comment begins behind a blank. Behind a quotation mark nobody looks for one: it may be in a string. */
function commentIn(comments: string, line: string): number {
  const quoted = line.search(quoting)
  const plain = quoted === -1 ? line : line.slice(0, quoted)
  const found = plain
    .split('')
    .findIndex((character, at) => comments.includes(character) && /[ \t]/.test(plain[at - 1] ?? ''))
  return found === -1 ? line.length : found
}

function isOpen(line: string): boolean {
  return ['"', "'", '`'].some((mark) => line.split(mark).length % 2 === 0)
}

function statementOf({ between, foldsKeys }: Syntax, line: string): Statement {
  const fold = (key: string) => (foldsKeys === true ? key.toLowerCase() : key)
  const [, first = '', rest = ''] = /^([^ \t=:]*)(.*)$/.exec(line) ?? []
  const key = fold(first)
  if (between === ' ') return { key, text: quoting.test(line) ? line : `${key}${rest.replaceAll(/[ \t]+/g, ' ')}` }
  const [, value] = /^[ \t]*[=:][ \t]*(.*)$/.exec(rest) ?? []
  const isPair = value !== undefined && rest.trimStart().startsWith(between)
  return { key, text: isPair ? `${key}${between}${value}` : line }
}

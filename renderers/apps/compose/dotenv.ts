/** The syntax of .env, and of the files under `env_file`, as Compose reads them. */
import { spanAt, type TextSpan } from '../../shared/text-span.ts'

export interface Assignment {
  readonly name: string
  /** To be interpolated. Null for a name alone, which takes its value from the environment. */
  readonly template: string | null
  /** From the name, or "export", to the end of the value. */
  readonly span: TextSpan
}

export interface Dotenv {
  /** Up to the first error. */
  readonly assignments: readonly Assignment[]
  readonly error: { readonly span: TextSpan; readonly message: string; readonly help: string } | null
}

export function parseDotenv(text: string): Dotenv {
  const assignments: Assignment[] = []
  const matchAt = (pattern: RegExp, offset: number) => {
    pattern.lastIndex = offset
    return pattern.exec(text)
  }

  for (let position = 0; ;) {
    const start = matchAt(/#.*|\S/g, position)
    if (start === null) return { assignments, error: null }
    position = start.index + start[0].length
    if (start[0].startsWith('#')) continue

    const head = matchAt(
      /(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]+)[ \t\r]*(?:([=:])[ \t\r\u00A0]*|(?=\n|$))/uy,
      start.index,
    )
    if (head === null) {
      const help = 'write NAME=VALUE, or start the line with # if it is a comment'
      return { assignments, error: { span: spanAt(start.index), message: 'this line does not set a variable', help } }
    }
    position = start.index + head[0].length

    const value =
      head[2] === undefined ? '' : matchAt(/"(?:[^"\\]|\\[^])*"|'(?:[^'\\]|\\[^])*'|(?!["'])[^\n]*/y, position)?.[0]
    if (value === undefined)
      return { assignments, error: { span: spanAt(position), message: 'this quote is not closed', help: 'close it' } }
    position += value.length
    const template = head[2] === undefined ? null : toTemplate(value)
    assignments.push({ name: head[1]!, template, span: { start: start.index, end: position } })
  }
}

const escapes: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
  '"': '"',
  '\\': '\\',
}

function toTemplate(value: string): string {
  const inner = value.slice(1, -1)
  if (value.startsWith("'"))
    return inner.replaceAll(/\\[^]|\$/g, (each) => (each === "\\'" ? "'" : each.replace('$', '$$$$')))
  if (!value.startsWith('"')) return value.split(' #', 1)[0]!.trimEnd()
  return inner.replaceAll(/\\(?:0([0-3][0-7]{2})|([^]))/g, (each, octal?: string, letter: string = '') =>
    octal === undefined ? (escapes[letter] ?? each) : String.fromCodePoint(Number.parseInt(octal, 8)),
  )
}

/** Removes the assignments of these variables, with the comments on their lines. The result has no byte order mark, and ends with a line break. */
export function omitVariables(text: string, names: readonly string[]): string {
  const lines = text.replace(/^\uFEFF/, '')
  let [kept, position] = ['', 0]
  for (const { name, span } of parseDotenv(lines).assignments) {
    if (!names.includes(name)) continue
    kept += lines.slice(position, span.start).replace(/(?<![^\n])[ \t]+$/, '')
    const restOfLine = /^[ \t\r]*(?:#.*\r?)?(?:\n|$)/.exec(lines.slice(span.end))?.[0] ?? ''
    position = span.end + restOfLine.length
  }
  kept += lines.slice(position)
  return kept === '' || kept.endsWith('\n') ? kept : `${kept}\n`
}

/** Wraps lines of prose to the width of a terminal. Colour codes take up no width. */
import { stripVTControlCharacters } from 'node:util'

/** Longer lines are hard to read, even if the terminal or log has room for them. */
const maxReadableColumns = 100

export function readableColumns(columns: number): number {
  return Math.min(columns, maxReadableColumns)
}

/** Continuation lines are indented further than the line that they continue. */
export function wrapLines(text: string, columns: number): string {
  const wrap = (line: string) => {
    const prefix = /^ +(?:[-!] |(?:fix|or|help): )?/.exec(stripVTControlCharacters(line))?.[0] ?? ''
    return wrapLine(line, columns, prefix.trim() === '' ? prefix.length + 2 : prefix.length)
  }
  return text.split('\n').map(wrap).join('\n')
}

/** Indents continuation lines by `indent` spaces. Nothing is truncated. */
export function wrapLine(line: string, columns: number, indent: number): string {
  if (line.length <= columns || visibleWidth(line) <= columns) return line
  const margin = ' '.repeat(Math.min(indent, Math.floor(columns / 2)))
  const lines: string[] = []
  let current = ''
  for (const piece of splitIntoPieces(line, Math.max(1, columns - margin.length))) {
    const fits = current === '' || visibleWidth(current + piece) <= columns
    if (!fits) lines.push(current)
    current = fits ? current + piece : margin + piece.trimStart()
  }
  return [...lines, current].join('\n')
}

/** Counts code points, which is accurate enough for the names and paths that a lab allows. */
export function visibleWidth(text: string): number {
  return Array.from(stripVTControlCharacters(text)).length
}

/**
 * Each piece includes its leading spaces. A command in quotes or between double spaces, or an option with its value, is
 * one piece if it fits on a line, so that it can be copied.
 */
function splitIntoPieces(line: string, width: number): readonly string[] {
  const fits = (piece: string) => visibleWidth(piece.trimStart()) <= width
  return (line.match(/(?<=[^ ]) {2,}[^ ]+(?: [^ ]+)*| *(?:"[^"]*"[^ ]*|--[a-z-]+ [^ ]+|[^ ]+)/g) ?? [])
    .flatMap((phrase) => (fits(phrase) ? [phrase] : (phrase.match(/ *[^ ]+/g) ?? [])))
    .flatMap((word) => (fits(word) ? [word] : (word.match(/ *(?:\p{Cc}\[[\d;]*m|[^ ])/gu) ?? [])))
}

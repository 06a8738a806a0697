/** A plain-text table that fits a given width. Long cells are wrapped and never truncated. */
import { visibleWidth } from '../../wrap-lines.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'

/** Columns do not shrink below this, even if the table then exceeds the requested width. */
const minColumnWidth = 12
const gap = '  '

/** Each cell is a list of lines. */
export type TextTableRow = readonly (readonly string[])[]

/** Formats the rows under their headings, without colour. `columns` is the available width in characters. */
export function formatTextTable(heads: readonly string[], rows: readonly TextTableRow[], columns: number): string {
  const all = [heads.map((head) => [head]), ...rows]
  const widths = fitWidths(
    heads.map((_, column) => Math.max(...all.map((row) => Math.max(0, ...(row[column] ?? []).map(visibleWidth))))),
    columns - 1 - gap.length * (heads.length - 1),
  )
  const lines = all.flatMap((row) => {
    const cells = row.map((cell, column) => cell.flatMap((line) => wrapText(line, widths[column] ?? minColumnWidth)))
    const height = Math.max(1, ...cells.map((cell) => cell.length))
    return Array.from({ length: height }, (_, line) =>
      ` ${cells.map((cell, column) => padCell(cell[line] ?? '', widths[column] ?? 0)).join(gap)}`.trimEnd(),
    )
  })
  return `${lines.join('\n')}\n`
}

/** Repeatedly shrinks the widest column by one character. */
function fitWidths(natural: readonly number[], available: number): readonly number[] {
  const widths = [...natural]
  for (let excess = sumBy(widths, (width) => width) - available; excess > 0; excess -= 1) {
    const widest = Math.max(...widths)
    if (widest <= minColumnWidth) break
    widths[widths.indexOf(widest)] = widest - 1
  }
  return widths
}

function wrapText(text: string, width: number): readonly string[] {
  const lines: string[] = []
  let line = ''
  for (const word of text.split(' ').flatMap((token) => splitLongWord(token, width))) {
    if (line !== '' && visibleWidth(line) + 1 + visibleWidth(word) > width) {
      lines.push(line)
      line = ''
    }
    line = line === '' ? word : `${line} ${word}`
  }
  return [...lines, line]
}

/** Splits a word that is longer than a line, preferably after a "/" or a ".". */
function splitLongWord(word: string, width: number): readonly string[] {
  if (visibleWidth(word) <= width) return [word]
  const characters = Array.from(word)
  const part = characters.slice(0, width)
  const breakAt = Math.max(part.lastIndexOf('/'), part.lastIndexOf('.'))
  const end = breakAt > 0 ? breakAt + 1 : width
  return [characters.slice(0, end).join(''), ...splitLongWord(characters.slice(end).join(''), width)]
}

function padCell(text: string, width: number): string {
  return text.replaceAll('\u00a0', ' ') + ' '.repeat(Math.max(0, width - visibleWidth(text)))
}

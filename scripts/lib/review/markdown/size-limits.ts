/**
 * Fits content into the size limit of a pull request comment. Keeps whole blocks from the start, and adds a note about
 * the omitted ones.
 */
import { inflect } from '../../../../renderers/shared/words.ts'
import { markdownCodeBlock, formatThousands, trustedMarkdown, markdownTable, escapeAndTruncate } from './markdown.ts'

/** Longer lines are truncated. The limit is high enough for the commands that a user has to run. */
const maxLineChars = 1000
/** Maximum length of the note about omitted content, including its link. */
export const maxTruncationNoteChars = 700

/** Returns how many leading blocks fit into `maxChars`, with `separatorChars` between each two. */
export function countWithinLimit(blocks: readonly string[], maxChars: number, separatorChars: number): number {
  let used = 0
  for (const [index, block] of blocks.entries()) {
    used += block.length + (index === 0 ? 0 : separatorChars)
    if (used > maxChars) return index
  }
  return blocks.length
}

/**
 * Joins blocks into at most `maxChars` characters. If some do not fit, appends the note from `describeOmitted`.
 * `maxTruncationNoteChars` characters are reserved for that note.
 */
export function joinWithinLimit(
  blocks: readonly string[],
  maxChars: number,
  describeOmitted: (from: number) => string,
  separator = '\n\n',
): string {
  const full = blocks.join(separator)
  if (full.length <= maxChars) return full
  const count = countWithinLimit(blocks, maxChars - maxTruncationNoteChars, separator.length)
  return [...(count === 0 ? [] : [blocks.slice(0, count).join(separator)]), describeOmitted(count)].join('\n\n')
}

/**
 * Puts untrusted lines into a code block of at most `maxChars` characters, and truncates very long lines.
 * `artifactHint` says where the rest is.
 */
export function truncatedCodeBlock(text: string, maxChars: number, artifactHint: string): string {
  const rawLines = text.replace(/\n$/, '').split('\n')
  const lines = rawLines.map((line) => escapeAndTruncate(line, maxLineChars))
  const full = markdownCodeBlock('', lines)
  if (full.length <= maxChars) return full
  const overhead = full.length - lines.join('\n').length
  const count = countWithinLimit(lines, maxChars - maxTruncationNoteChars - overhead, 1)
  const note = truncationNote(lines.length - count, 'line', artifactHint)
  return `${markdownCodeBlock('', lines.slice(0, count))}\n\n${note}`
}

/** Joins lines that are already Markdown into at most `maxChars` characters. `noun` names what one line describes. */
export function truncatedLines(lines: readonly string[], maxChars: number, noun: string, artifactHint: string): string {
  return joinWithinLimit(lines, maxChars, (from) => truncationNote(lines.length - from, noun, artifactHint), '\n')
}

const maxInlineChars = 3000

/** Joins texts that are already Markdown into one line. `noun` names what one text describes. */
export function joinInline(texts: readonly string[], separator: string, noun: string, artifactHint: string): string {
  const describeOmitted = (from: number) => truncationNote(texts.length - from, noun, artifactHint)
  return joinWithinLimit(texts, maxInlineChars, describeOmitted, separator).replace('\n\n', ' ')
}

/**
 * Formats untrusted sentences, one per line, as a list of at most `maxChars` characters. Indented lines become nested
 * items. A code block is not used, because it does not wrap and would hide the ends of long sentences.
 */
export function truncatedBulletList(text: string, maxChars: number, artifactHint: string): string {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  const items = lines.map(
    (line) => `${line.startsWith(' ') ? '  ' : ''}- ${trustedMarkdown(line.trim(), maxLineChars)}`,
  )
  return truncatedLines(items, maxChars, 'line', artifactHint)
}

/** For example "… and 412 more files: in the artifact". */
export function truncationNote(count: number, noun: string, artifactHint: string): string {
  return `… and ${formatThousands(count)} more ${inflect(count, noun)}: ${artifactHint}`
}

/** Shows as many leading rows as fit into `maxChars`. */
export function truncatedTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  maxChars: number,
  noun: string,
  artifactHint: string,
): string {
  if (rows.length === 0) return ''
  const lengths = rows.map((row) => row.join(' | ') + ' '.repeat(4))
  const count = countWithinLimit(lengths, maxChars - maxTruncationNoteChars, 1)
  const shown = markdownTable(head, rows.slice(0, count))
  return count === rows.length ? shown : `${shown}\n\n${truncationNote(rows.length - count, noun, artifactHint)}`
}

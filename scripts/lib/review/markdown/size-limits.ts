/**
 * Fits content into the size limit of a pull request comment. Keeps whole blocks from the start, and adds a note about
 * the omitted ones.
 */
import {
  truncateTextWithOmittedCount,
  markdownCodeBlock,
  formatThousands,
  formatTrustedTextAsMarkdown,
} from './markdown.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Longer lines are truncated. The limit is high enough for the commands that a user has to run. */
const maxLineChars = 1000
/** Maximum length of the note about omitted content, including its link. */
export const maxTruncationNoteChars = 700

/** Returns how many leading blocks fit into `maxChars`, with `separatorChars` between each two. */
export function countTextBlocksWithinLimit(
  blocks: readonly string[],
  maxChars: number,
  separatorChars: number,
): number {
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
export function joinTextBlocksWithinLimit(
  blocks: readonly string[],
  maxChars: number,
  describeOmitted: (from: number) => string,
  separator = '\n\n',
): string {
  const full = blocks.join(separator)
  if (full.length <= maxChars) return full
  const count = countTextBlocksWithinLimit(blocks, maxChars - maxTruncationNoteChars, separator.length)
  return [...(count === 0 ? [] : [blocks.slice(0, count).join(separator)]), describeOmitted(count)].join('\n\n')
}

/**
 * Puts untrusted lines into a code block of at most `maxChars` characters, and truncates very long lines.
 * `artifactHint` says where the rest is.
 */
export function truncatedCodeBlock(language: string, text: string, maxChars: number, artifactHint: string): string {
  const lines = text
    .replace(/\n$/, '')
    .split('\n')
    .map((line) => truncateTextWithOmittedCount(escapeInvisibleChars(line), maxLineChars))
  const full = markdownCodeBlock(language, lines)
  if (full.length <= maxChars) return full
  const overhead = full.length - lines.join('\n').length
  const count = countTextBlocksWithinLimit(lines, maxChars - maxTruncationNoteChars - overhead, 1)
  return `${markdownCodeBlock(language, lines.slice(0, count))}\n\n${formatTruncationNote(lines.length - count, 'line', artifactHint)}`
}

/**
 * Formats untrusted sentences, one per line, as a list of at most `maxChars` characters. Indented lines become nested
 * items. A code block is not used, because it does not wrap and would hide the ends of long sentences.
 */
export function truncatedBulletList(text: string, maxChars: number, artifactHint: string): string {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  const items = lines.map(
    (line) => `${line.startsWith(' ') ? '  ' : ''}- ${formatTrustedTextAsMarkdown(line.trim(), maxLineChars)}`,
  )
  return joinTextBlocksWithinLimit(
    items,
    maxChars,
    (from) => formatTruncationNote(items.length - from, 'line', artifactHint),
    '\n',
  )
}

/** For example "… and 412 more files: in the artifact". */
export function formatTruncationNote(count: number, noun: string, artifactHint: string): string {
  return `… and ${formatThousands(count)} more ${noun}${count === 1 ? '' : 's'}: ${artifactHint}`
}

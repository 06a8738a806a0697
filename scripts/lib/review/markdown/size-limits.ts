/**
 * Fits content into a comment's size limit. Keeps whole blocks from the start, and adds a note about the omitted ones.
 */
import { truncateWithCount, markdownCodeBlock, formatThousands, safeMarkdownText } from './markdown.ts'
import { escapeInvisibleChars } from '../escape-invisible.ts'

/** Long enough for commands that a user has to run, but still bounded. */
const maxLineChars = 1000
/** Maximum length of the note about omitted content, including its link. */
export const omissionNoteChars = 700

/** Returns how many leading blocks fit into `maxChars`, with `separatorChars` between each two. */
export function countFittingBlocks(blocks: readonly string[], maxChars: number, separatorChars: number): number {
  let used = 0
  for (const [index, block] of blocks.entries()) {
    used += block.length + (index === 0 ? 0 : separatorChars)
    if (used > maxChars) return index
  }
  return blocks.length
}

/**
 * Joins blocks into at most `maxChars` characters. If some do not fit, appends the note from `describeOmitted`, for
 * which `omissionNoteChars` are reserved.
 */
export function joinBlocksWithinLimit(
  blocks: readonly string[],
  maxChars: number,
  describeOmitted: (from: number) => string,
  separator = '\n\n',
): string {
  const full = blocks.join(separator)
  if (full.length <= maxChars) return full
  const count = countFittingBlocks(blocks, maxChars - omissionNoteChars, separator.length)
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
    .map((line) => truncateWithCount(escapeInvisibleChars(line), maxLineChars))
  const full = markdownCodeBlock(language, lines)
  if (full.length <= maxChars) return full
  const overhead = full.length - lines.join('\n').length
  const count = countFittingBlocks(lines, maxChars - omissionNoteChars - overhead, 1)
  return `${markdownCodeBlock(language, lines.slice(0, count))}\n\n${formatOmissionNote(lines.length - count, 'line', artifactHint)}`
}

/**
 * Formats untrusted sentences, one per line, as a list of at most `maxChars` characters. A code block would not wrap
 * and would hide their ends. Indented lines become nested items.
 */
export function truncatedBulletList(text: string, maxChars: number, artifactHint: string): string {
  const lines = text.split('\n').filter((line) => line.trim() !== '')
  const items = lines.map(
    (line) => `${line.startsWith(' ') ? '  ' : ''}- ${safeMarkdownText(line.trim(), maxLineChars)}`,
  )
  return joinBlocksWithinLimit(
    items,
    maxChars,
    (from) => formatOmissionNote(items.length - from, 'line', artifactHint),
    '\n',
  )
}

/** For example "… and 412 more files: in the artifact". */
export function formatOmissionNote(count: number, noun: string, artifactHint: string): string {
  return `… and ${formatThousands(count)} more ${noun}${count === 1 ? '' : 's'}: ${artifactHint}`
}

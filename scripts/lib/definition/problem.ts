/** The problems of a lab as the user sees them: sorted, with line, column and excerpt, and formatted for the terminal. */
import { styleText } from 'node:util'
import type { Finding } from '../../../renderers/renderer.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { wrapLine } from '../wrap-lines.ts'
import { groupByKey, compareStringsByCodeUnit } from '../../../renderers/shared/collections.ts'
import { sanitizeForDisplay } from './display-value.ts'

export interface Problem {
  readonly severity: 'error' | 'warning'
  /** A stable kebab-case ID, such as "address-outside-network". */
  readonly rule: string
  /** Relative to the repository root, with "/". */
  readonly file: string
  /** Starts at 1. */
  readonly line: number
  /** Starts at 1 and counts characters. */
  readonly column: number
  /** The number of characters that the value occupies on its line, at least 1. */
  readonly length: number
  /** The source line, cut to 120 characters around the column. Empty if the problem has no source line. */
  readonly excerpt: string
  readonly message: string
  readonly help: string
}

const maxProblemsPerFile = 100
/** The rule of the final entry for a file with too many problems. Its message says how many were omitted. */
export const omittedProblemsRuleId = 'more-problems'

/** `locate` is only called for the findings that are listed. If a file has too many, errors take priority. */
export function sortAndLimitProblems(findings: readonly Finding[], locate: (finding: Finding) => Problem): Problem[] {
  const byFile = groupByKey(findings, ({ at }) => at.file)
  return [...byFile.keys()].toSorted().flatMap((file) => {
    const all = byFile.get(file)!
    if (all.length <= maxProblemsPerFile) return sortByPosition(all.map(locate))
    const errors = all.filter(({ severity }) => severity === 'error')
    const ordered = [...errors, ...all.filter(({ severity }) => severity !== 'error')]
    const shown = sortByPosition(ordered.slice(0, maxProblemsPerFile).map(locate))
    return shown.concat({
      ...shown.at(-1)!,
      severity: errors.length > maxProblemsPerFile ? 'error' : 'warning',
      rule: omittedProblemsRuleId,
      length: 1,
      excerpt: '',
      message: `and ${(all.length - maxProblemsPerFile).toLocaleString('en')} more in this file`,
      help: 'fix the problems above first, because the others may have the same cause',
    })
  })
}

function sortByPosition(problems: readonly Problem[]): readonly Problem[] {
  const compare = compareStringsByCodeUnit
  return problems.toSorted(
    (a, b) => a.line - b.line || a.column - b.column || compare(a.rule, b.rule) || compare(a.message, b.message),
  )
}

/** A part of a source text, as offsets in UTF-16 units. `end` is exclusive. */
export interface TextSpan {
  readonly start: number
  readonly end: number
}

export function spanAt(start: number, length = 1): TextSpan {
  return { start, end: start + length }
}

export type SourcePosition = Pick<Problem, 'line' | 'column' | 'length' | 'excerpt'>

/**
 * Column and length are in characters, and the length stops at the end of the line. If `hidden` is set, the excerpt is
 * empty.
 */
export function textSpanToSourcePosition(text: string, span: TextSpan, hidden: boolean): SourcePosition {
  const start = Math.min(span.start, text.length)
  const lineStart = text.lastIndexOf('\n', start - 1) + 1
  const newline = text.indexOf('\n', start)
  const lineEnd = newline === -1 ? text.length : newline
  const line = text.slice(lineStart, lineEnd).replace(/\r$/, '')
  const value = text.slice(start, Math.min(span.end, lineEnd)).trimEnd()
  return {
    line: lineNumber(text, lineStart),
    column: countCodePoints(text.slice(lineStart, start)) + 1,
    length: Math.max(1, countCodePoints(value)),
    excerpt: hidden ? '' : sourceLineExcerpt(line, start - lineStart),
  }
}

/** Caches the line starts of the most recent text, because positions are looked up file by file. */
let lineStartCache: { readonly text: string; readonly starts: readonly number[] } = { text: '', starts: [0] }

function lineNumber(text: string, lineStart: number): number {
  if (lineStartCache.text !== text)
    lineStartCache = { text, starts: [0, ...Array.from(text.matchAll(/\n/g), ({ index }) => index + 1)] }
  const { starts } = lineStartCache
  let [low, high] = [0, starts.length - 1]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (starts[middle]! <= lineStart) low = middle
    else high = middle - 1
  }
  return low + 1
}

const maxExcerptLength = 120
const leadingContext = 40

/**
 * Returns at most 120 characters of the line around the offset `at` (in UTF-16 units). Truncation is marked with "…".
 */
export function sourceLineExcerpt(source: string, at: number): string {
  const line = maskPrivateKeys(source, at)
  const column = countCodePoints(line.slice(0, at)) + 1
  const offset = sourceExcerptStartOffset(column)
  const left = column - 1 - offset
  const right = maxExcerptLength - left
  // A line can be as long as a file, so only the UTF-16 units that the excerpt can need are split into characters. One
  // extra character shows whether the line continues.
  const head = left === 0 ? [] : Array.from(line.slice(Math.max(0, at - 2 * left), at)).slice(-left)
  const tail = Array.from(line.slice(at, at + 2 * (right + 1)))
  const piece = [...head, ...tail.slice(0, right)]
  if (offset > 0) piece[0] = '…'
  if (tail.length > right) piece[piece.length - 1] = '…'
  return sanitizeForDisplay(piece.join(''))
}

/** Masks the values of keys such as "privateKey" near the offset, and keeps the length of the line. */
function maskPrivateKeys(line: string, at: number): string {
  const [start, end] = [Math.max(0, at - 4 * maxExcerptLength), at + 4 * maxExcerptLength]
  const near = line.slice(start, end)
  const masked = near.replaceAll(
    /((?:private|preshared)[-_]?key["']? *[:=] *["']?)([\w+/=]+)/gi,
    (_, key: string, value: string) => key + '*'.repeat(value.length),
  )
  return masked === near ? line : line.slice(0, start) + masked + line.slice(end)
}

/** A surrogate pair counts as one character. */
export function countCodePoints(text: string): number {
  return text.length - (text.match(/[\uD800-\uDBFF][\uDC00-\uDFFF]/g)?.length ?? 0)
}

/**
 * The number of characters cut from the start of the line. It depends only on the column, so that the carets can be
 * aligned without the full line.
 */
export function sourceExcerptStartOffset(column: number): number {
  return column <= maxExcerptLength - leadingContext ? 0 : column - 1 - leadingContext
}

export interface LabProblemDisplayOptions {
  readonly colour: boolean
  /** Without it, no line is wrapped. */
  readonly wrapColumns?: number | undefined
}

/** Formats each problem with its source line, followed by the totals. Returns "" if there are no problems. */
export function formatLabProblemsForTerminal(
  { problems, files }: { readonly problems: readonly Problem[]; readonly files: number },
  options: LabProblemDisplayOptions,
): string {
  if (problems.length === 0) return ''
  const blocks = problems.map((problem) => `${formatProblem(problem, options)}\n`)
  return `${blocks.join('\n')}\n${formatErrorAndWarningCounts(problems)} in ${pluralize(files, 'file')}\n`
}

function formatProblem(problem: Problem, { colour, wrapColumns = Infinity }: LabProblemDisplayOptions): string {
  const paint = (format: Parameters<typeof styleText>[0], text: string) =>
    colour ? styleText(format, text, { validateStream: false }) : text
  const tone = problem.severity === 'error' ? 'red' : 'yellow'
  const location = paint('bold', `${problem.file}:${problem.line}:${problem.column}`)
  return [
    wrapLine(`${location}  ${paint(tone, problem.severity)}  ${problem.rule}`, wrapColumns, 2),
    ...excerptLines(problem, wrapColumns, (carets) => paint(tone, carets)),
    wrapLine(`  ${problem.message}`, wrapColumns, 2),
    wrapLine(`  ${paint('cyan', 'help:')} ${problem.help}`, wrapColumns, '  help: '.length),
  ].join('\n')
}

/** A long line is cut instead of wrapped, so that the carets stay below the value. */
function excerptLines(problem: Problem, columns: number, paint: (carets: string) => string): string[] {
  const { excerpt, line, column, length } = problem
  if (excerpt === '') return []
  const number = `  ${line} │ `
  const [all, width] = [Array.from(excerpt), Math.max(10, columns - number.length)]
  const offset = column - 1 - sourceExcerptStartOffset(column)
  const start = Math.max(0, Math.min(offset - Math.floor(width / 2), all.length - width))
  const shown = all.slice(start, start + width)
  if (start > 0) shown[0] = '…'
  if (start + width < all.length) shown[width - 1] = '…'
  const carets = '^'.repeat(Math.max(1, Math.min(length, shown.length - offset + start)))
  return [`${number}${shown.join('')}`, `${' '.repeat(number.length + offset - start)}${paint(carets)}`]
}

/** For example "2 errors, 1 warning", or "more than 100 errors" if some were omitted. */
export function formatErrorAndWarningCounts(problems: readonly Problem[]): string {
  const counts: string[] = []
  for (const kind of ['error', 'warning']) {
    const all = problems.filter(({ severity }) => severity === kind)
    const listed = all.filter(({ rule }) => rule !== omittedProblemsRuleId).length
    if (all.length > 0) counts.push(`${listed < all.length ? 'more than ' : ''}${pluralize(listed, kind)}`)
  }
  return counts.join(', ')
}

/** The problems of a lab as the user sees them: sorted, with line, column and excerpt, and formatted for the terminal. */
import { styleText } from 'node:util'
import type { Finding } from '../../../renderers/renderer.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { wrapLine } from '../wrap-lines.ts'
import { compareStrings } from '../../../renderers/shared/collections.ts'
import { sourceExcerptStartOffset, type SourcePosition } from './source-position.ts'

export interface Problem extends SourcePosition {
  readonly severity: 'error' | 'warning'
  /** A stable kebab-case ID, such as "address-outside-network". */
  readonly rule: string
  /** Relative to the repository root, with "/". */
  readonly file: string
  readonly message: string
  readonly help: string
}

const maxProblemsPerFile = 100
/** The rule of the final entry for a file with too many problems. Its message says how many were omitted. */
const omittedProblemsRuleId = 'more-problems'

/** `locate` is only called for the findings that are listed. If a file has too many, errors take priority. */
export function sortAndLimitProblems(findings: readonly Finding[], locate: (finding: Finding) => Problem): Problem[] {
  const byFile = Map.groupBy(findings, ({ at }) => at.file)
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
  // The problems within an own file all point at the entry that lists it.
  const innerLine = ({ message }: Problem) => Number(/^line (\d+) of /.exec(message)?.[1] ?? 0)
  return problems.toSorted(
    (a, b) =>
      a.line - b.line ||
      a.column - b.column ||
      compareStrings(a.rule, b.rule) ||
      innerLine(a) - innerLine(b) ||
      compareStrings(a.message, b.message),
  )
}

export interface LabProblemDisplayOptions {
  readonly colour: boolean
  /** Without it, no line is wrapped. */
  readonly wrapColumns?: number | undefined
}

/** Formats each problem with its source line, followed by the totals. Returns "" if there are no problems. */
export function formatLabProblems(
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

/** Formats problems for the terminal. */
import { styleText } from 'node:util'
import { pluralize } from '../../../renderers/shared/words.ts'
import { wrapLine } from '../wrap-lines.ts'
import type { LabDefinitionWithProblems } from './definition.ts'
import { sourceExcerptStartOffset } from './excerpt.ts'
import { omittedProblemsRuleId } from './list-problems.ts'
import type { Problem } from './problem.ts'

export interface LabProblemDisplayOptions {
  readonly colour: boolean
  /** Without it, no line is wrapped. */
  readonly wrapColumns?: number | undefined
}

/** Formats each problem with its source line, followed by the totals. Returns "" if there are no problems. */
export function formatLabProblemsForTerminal(
  { problems, files }: Pick<LabDefinitionWithProblems, 'problems' | 'files'>,
  options: LabProblemDisplayOptions,
): string {
  if (problems.length === 0) return ''
  const blocks = problems.map((problem) => `${formatProblem(problem, options)}\n`)
  return `${blocks.join('\n')}\n${formatErrorAndWarningCounts(problems)} in ${pluralize(files, 'file')}\n`
}

function formatProblem(problem: Problem, { colour, wrapColumns = Infinity }: LabProblemDisplayOptions): string {
  const paint = (format: Format, text: string) => (colour ? styleText(format, text, { validateStream: false }) : text)
  const tone = problem.severity === 'error' ? 'red' : 'yellow'
  const location = paint('bold', `${problem.file}:${problem.line}:${problem.column}`)
  return [
    wrapLine(`${location}  ${paint(tone, problem.severity)}  ${problem.rule}`, wrapColumns, 2),
    ...excerptLines(problem, wrapColumns, (carets) => paint(tone, carets)),
    wrapLine(`  ${problem.message}`, wrapColumns, 2),
    wrapLine(`  ${paint('cyan', 'help:')} ${problem.help}`, wrapColumns, '  help: '.length),
  ].join('\n')
}

type Format = Parameters<typeof styleText>[0]

/** A long line is cut instead of wrapped, so that the carets stay below the value. */
function excerptLines(
  { excerpt, line, column, length }: Problem,
  columns: number,
  paint: (carets: string) => string,
): string[] {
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
  const counts = (['error', 'warning'] as const).flatMap((kind) => {
    const all = problems.filter(({ severity }) => severity === kind)
    const listed = all.filter(({ rule }) => rule !== omittedProblemsRuleId)
    return all.length === 0
      ? []
      : [`${listed.length < all.length ? 'more than ' : ''}${pluralize(listed.length, kind)}`]
  })
  return counts.join(', ')
}

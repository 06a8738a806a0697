/** Formats problems for the terminal. */
import { styleText } from 'node:util'
import type { LabDefinitionWithProblems } from './definition.ts'
import { sourceExcerptStartOffset } from './excerpt.ts'
import { omittedProblemsRuleId } from './list-problems.ts'
import type { Problem } from './problem.ts'
import { pluralize } from '../plural.ts'

export interface LabProblemDisplayOptions {
  readonly colour: boolean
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

function formatProblem(problem: Problem, { colour }: LabProblemDisplayOptions): string {
  const paint = (format: Format, text: string) => (colour ? styleText(format, text, { validateStream: false }) : text)
  const tone = problem.severity === 'error' ? 'red' : 'yellow'
  const location = paint('bold', `${problem.file}:${problem.line}:${problem.column}`)
  return [
    `${location}  ${paint(tone, problem.severity)}  ${problem.rule}`,
    ...excerptLines(problem, (carets) => paint(tone, carets)),
    `  ${problem.message}`,
    `  ${paint('cyan', 'help:')} ${problem.help}`,
  ].join('\n')
}

type Format = Parameters<typeof styleText>[0]

function excerptLines({ excerpt, line, column, length }: Problem, paint: (carets: string) => string): string[] {
  if (excerpt === '') return []
  const number = `  ${line} │ `
  const before = column - 1 - sourceExcerptStartOffset(column)
  const carets = '^'.repeat(Math.max(1, Math.min(length, Array.from(excerpt).length - before)))
  return [`${number}${excerpt}`, `${' '.repeat(number.length + before)}${paint(carets)}`]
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

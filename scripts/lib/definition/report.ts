/** Problems as a person reads them. */
import { styleText } from 'node:util'
import type { Definition } from './definition.ts'
import { excerptOffset } from './excerpt.ts'
import { restRule } from './listed.ts'
import type { Problem } from './problem.ts'
import { plural } from '../plural.ts'

export interface ReportOptions {
  readonly colour: boolean
}

/** Each problem with its line, and the count at the end; "" where there is no problem. */
export function reportProblems(
  { problems, files }: Pick<Definition, 'problems' | 'files'>,
  options: ReportOptions,
): string {
  if (problems.length === 0) return ''
  const said = problems.map((problem) => `${reportProblem(problem, options)}\n`)
  return `${said.join('\n')}\n${counted(problems)} in ${plural(files, 'file')}\n`
}

function reportProblem(problem: Problem, { colour }: ReportOptions): string {
  const paint = (format: Format, text: string) => (colour ? styleText(format, text, { validateStream: false }) : text)
  const tone = problem.severity === 'error' ? 'red' : 'yellow'
  const place = paint('bold', `${problem.file}:${problem.line}:${problem.column}`)
  return [
    `${place}  ${paint(tone, problem.severity)}  ${problem.rule}`,
    ...excerptLines(problem, (carets) => paint(tone, carets)),
    `  ${problem.message}`,
    `  ${paint('cyan', 'help:')} ${problem.help}`,
  ].join('\n')
}

type Format = Parameters<typeof styleText>[0]

function excerptLines({ excerpt, line, column, length }: Problem, paint: (carets: string) => string): string[] {
  if (excerpt === '') return []
  const number = `  ${line} │ `
  const before = column - 1 - excerptOffset(column)
  const carets = '^'.repeat(Math.max(1, Math.min(length, Array.from(excerpt).length - before)))
  return [`${number}${excerpt}`, `${' '.repeat(number.length + before)}${paint(carets)}`]
}

/** "2 errors, 1 warning"; "more than 100 errors" where not all are listed. */
export function counted(problems: readonly Problem[]): string {
  const counts = (['error', 'warning'] as const).flatMap((kind) => {
    const all = problems.filter(({ severity }) => severity === kind)
    const said = all.filter(({ rule }) => rule !== restRule)
    return all.length === 0 ? [] : [`${said.length < all.length ? 'more than ' : ''}${plural(said.length, kind)}`]
  })
  return counts.join(', ')
}

/** Lists the lab's problems in a pull request comment. Each also appears as an annotation on its line. */
import type { Problem } from '../../definition/problem.ts'
import { joinTextBlocksWithinLimit, formatTruncationNote } from './size-limits.ts'
import { truncatedMarkdownCodeSpan } from './markdown.ts'

/** Errors come first. At most `maxChars` characters, and empty if there are no problems. */
export function labProblemsMarkdownSection(
  problems: readonly Problem[],
  maxChars: number,
  artifactHint: string,
): string {
  const head = '#### Problems\n\n'
  const ordered = problems.toSorted((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'))
  const describeOmitted = (from: number) => formatTruncationNote(ordered.length - from, 'problem', artifactHint)
  return problems.length === 0
    ? ''
    : `${head}${joinTextBlocksWithinLimit(ordered.map(formatProblem), maxChars - head.length, describeOmitted, '\n')}`
}

function formatProblem({ severity, rule, file, line: number, message, help }: Problem): string {
  const icon = severity === 'error' ? '❌' : '⚠️'
  const where = truncatedMarkdownCodeSpan(`${file}:${number}`, 200)
  return `- ${icon} ${where} ${truncatedMarkdownCodeSpan(message, 400)} (${truncatedMarkdownCodeSpan(rule, 80)})<br>help: ${truncatedMarkdownCodeSpan(help, 400)}`
}

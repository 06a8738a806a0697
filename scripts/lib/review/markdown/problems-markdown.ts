/** Lists the lab's problems in a pull request comment. Each also appears as an annotation on its line. */
import type { Problem } from '../../definition/problem.ts'
import type { splitProblemsByAge } from '../introduced-problems.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { joinTextBlocksWithinLimit, formatTruncationNote } from './size-limits.ts'
import { truncatedMarkdownCodeSpan, formatTrustedTextAsMarkdown } from './markdown.ts'
import { collapsibleMarkdownSection } from './summary-markdown.ts'

/** Older warnings are folded. At most `maxChars` characters, and empty if there are no problems. */
export function labProblemsMarkdownSection(
  { introduced, older }: ReturnType<typeof splitProblemsByAge>,
  maxChars: number,
  artifactHint: string,
): string {
  const list = (problems: readonly Problem[], limit: number) =>
    joinTextBlocksWithinLimit(
      problems.map(formatProblem),
      limit,
      (from) => formatTruncationNote(problems.length - from, 'problem', artifactHint),
      '\n',
    )
  const folded =
    older.length === 0
      ? ''
      : collapsibleMarkdownSection(pluralize(older.length, 'older warning'), list(older, maxChars / 2))
  if (introduced.length === 0) return folded
  const [head, tail] = ['#### Problems\n\n', folded === '' ? '' : `\n\n${folded}`]
  const errorsFirst = introduced.toSorted((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'))
  return `${head}${list(errorsFirst, maxChars - head.length - tail.length)}${tail}`
}

function formatProblem({ severity, rule, file, line: number, message, help }: Problem): string {
  const icon = severity === 'error' ? '❌' : '⚠️'
  const where = truncatedMarkdownCodeSpan(`${file}:${number}`, 200)
  // Messages repeat the file's name without quotes, so the words of an odd name would look like quorate's own.
  const format = /^[\w./-]+$/.test(file) ? formatTrustedTextAsMarkdown : truncatedMarkdownCodeSpan
  return `- ${icon} ${where} ${format(message, 400)} (${truncatedMarkdownCodeSpan(rule, 80)})<br>help: ${format(help, 400)}`
}

/** Sorts problems by location and limits their number per file. */
import type { Finding } from '../../../renderers/renderer.ts'
import type { Problem } from './problem.ts'

const maxProblemsPerFile = 100
/** The rule of the final entry for a file with too many problems. Its message says how many were omitted. */
export const omittedProblemsRuleId = 'more-problems'

/**
 * `locate` is only called for the findings that are listed. If a file has too many, errors take priority over warnings.
 */
export function sortAndLimitLabProblems(
  findings: readonly Finding[],
  locate: (finding: Finding) => Problem,
): readonly Problem[] {
  const byFile = new Map<string, Finding[]>()
  for (const finding of findings) {
    const same = byFile.get(finding.at.file)
    if (same === undefined) byFile.set(finding.at.file, [finding])
    else same.push(finding)
  }
  const files = [...byFile].toSorted(([a], [b]) => compare(a, b))
  return files.flatMap(([, all]) =>
    all.length <= maxProblemsPerFile ? sortByPosition(all.map(locate)) : truncateProblems(all, locate),
  )
}

function truncateProblems(all: readonly Finding[], locate: (finding: Finding) => Problem): readonly Problem[] {
  const isError = ({ severity }: Finding) => severity === 'error'
  const ordered = [...all.filter(isError), ...all.filter((finding) => !isError(finding))]
  const shown = sortByPosition(ordered.slice(0, maxProblemsPerFile).map(locate))
  const rest = ordered.slice(maxProblemsPerFile)
  return [
    ...shown,
    {
      ...shown.at(-1)!,
      severity: rest.some(isError) ? 'error' : 'warning',
      rule: omittedProblemsRuleId,
      length: 1,
      excerpt: '',
      message: `and ${rest.length.toLocaleString('en')} more in this file`,
      help: 'fix the problems above first, because the others may have the same cause',
    },
  ]
}

function sortByPosition(problems: readonly Problem[]): readonly Problem[] {
  return problems.toSorted(
    (a, b) => a.line - b.line || a.column - b.column || compare(a.rule, b.rule) || compare(a.message, b.message),
  )
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

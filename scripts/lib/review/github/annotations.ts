/** Converts problems to GitHub annotations on the lines of a pull request. */
import type { Problem } from '../../definition/problem.ts'

export interface GitHubAnnotation {
  readonly severity: Problem['severity']
  readonly title: string
  readonly message: string
  /** Relative to the repository's root. */
  readonly file: string
  /** Starts at 1. */
  readonly line: number
  /** Starts at 1. */
  readonly column: number
  readonly endColumn: number
}

/** GitHub shows at most ten errors and ten warnings per step, and silently drops the rest. */
const maxPerSeverity = 10

/**
 * Returns one annotation per problem, in order. If there are more than GitHub shows, the last one says how many were
 * omitted.
 */
export function buildGitHubAnnotations(problems: readonly Problem[]): readonly GitHubAnnotation[] {
  return [...annotationsForSeverity(problems, 'error'), ...annotationsForSeverity(problems, 'warning')]
}

function annotationsForSeverity(
  problems: readonly Problem[],
  severity: Problem['severity'],
): readonly GitHubAnnotation[] {
  const all = problems.filter((problem) => problem.severity === severity).map(toAnnotation)
  const last = all[maxPerSeverity - 1]
  if (all.length <= maxPerSeverity || last === undefined) return all
  const message = `${last.message}\nSee this step's log for ${all.length - maxPerSeverity} more (${severity}).`
  return [...all.slice(0, maxPerSeverity - 1), { ...last, message }]
}

function toAnnotation({ severity, rule, message, help, file, line, column, length }: Problem): GitHubAnnotation {
  return { severity, title: rule, message: `${message}\nhelp: ${help}`, file, line, column, endColumn: column + length }
}

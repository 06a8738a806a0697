/** Step outputs, annotations and log masking in GitHub Actions. @actions/core is loaded lazily. */
import type { Problem } from '../../definition/problem.ts'

/** Sets outputs for later steps of the job. Requires GITHUB_OUTPUT. */
export async function setGitHubActionsStepOutputs(outputs: Readonly<Record<string, string>>): Promise<void> {
  const { setOutput } = await import('@actions/core')
  for (const [name, value] of Object.entries(outputs)) setOutput(name, value)
}

/** Returns a function that prints annotations as workflow commands on standard output. Only useful in a workflow. */
export async function createGitHubAnnotationPrinter(): Promise<(annotations: readonly GitHubAnnotation[]) => void> {
  const { error, warning } = await import('@actions/core')
  return (annotations) => {
    for (const { severity, message, title, file, line, column, endColumn } of annotations) {
      const print = severity === 'error' ? error : warning
      print(message, { title, file, startLine: line, startColumn: column, endColumn })
    }
  }
}

/**
 * Makes the Actions runner mask these values in the job's log, including later steps. Call it only in a workflow,
 * because elsewhere it prints the values.
 */
export async function maskInWorkflowLog(values: readonly string[]): Promise<void> {
  const { setSecret } = await import('@actions/core')
  for (const value of values) setSecret(value)
}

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
  return ['error', 'warning'].flatMap((severity) => {
    const all = problems.filter((problem) => problem.severity === severity).map(toAnnotation)
    if (all.length <= maxPerSeverity) return all
    const last = all[maxPerSeverity - 1]!
    const message = `${last.message}\nSee this step's log for ${all.length - maxPerSeverity} more (${severity}).`
    return [...all.slice(0, maxPerSeverity - 1), { ...last, message }]
  })
}

function toAnnotation({ severity, rule, message, help, file, line, column, length }: Problem): GitHubAnnotation {
  return { severity, title: rule, message: `${message}\nhelp: ${help}`, file, line, column, endColumn: column + length }
}

/** Step outputs, annotations and log masking in GitHub Actions. @actions/core is loaded lazily. */
import type { GitHubAnnotation } from './annotations.ts'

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

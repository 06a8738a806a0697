/** The GitHub side of a run in a workflow. Its library is loaded by who needs it. */
import type { Annotation } from './annotations.ts'

/** What later steps of the job can ask this one's outputs for. Wants GITHUB_OUTPUT. */
export async function giveOutputs(outputs: Readonly<Record<string, string>>): Promise<void> {
  const { setOutput } = await import('@actions/core')
  for (const [name, value] of Object.entries(outputs)) setOutput(name, value)
}

/** What prints annotations as workflow commands on standard output; outside a workflow they are of no use. */
export async function annotator(): Promise<(annotations: readonly Annotation[]) => void> {
  const { error, warning } = await import('@actions/core')
  return (annotations) => {
    for (const { severity, message, title, file, line, column, endColumn } of annotations) {
      const print = severity === 'error' ? error : warning
      print(message, { title, file, startLine: line, startColumn: column, endColumn })
    }
  }
}

/** Has GitHub's runner take these values out of the log of this job, of its later steps too. For a workflow only: elsewhere it prints them. */
export async function hideInLog(values: readonly string[]): Promise<void> {
  const { setSecret } = await import('@actions/core')
  for (const value of values) setSecret(value)
}

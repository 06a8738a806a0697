/** The files through which a GitHub Actions step passes data on. */
import { appendFileSync } from 'node:fs'

type Environment = Readonly<Record<string, string | undefined>>

/**
 * Paths of the files that others can see: the job summary, the outputs, and the variables for later steps. Empty
 * outside a workflow.
 */
export function githubStepOutputFilePaths(environment: Environment): readonly string[] {
  const names = ['GITHUB_STEP_SUMMARY', 'GITHUB_OUTPUT', 'GITHUB_ENV', 'GITHUB_STATE']
  return names.map((name) => environment[name] ?? '').filter((path) => path !== '')
}

/** Sets a step output to "true". Does nothing outside a workflow. */
export function setStepFlag(name: string, environment: Environment): void {
  const outputs = environment['GITHUB_OUTPUT'] ?? ''
  if (outputs !== '') appendFileSync(outputs, `${name}=true\n`)
}

/** Sets the step output "leak", so that later steps do not publish what this step wrote. */
export function setSecretLeakStepOutput(environment: Environment): void {
  setStepFlag('leak', environment)
}

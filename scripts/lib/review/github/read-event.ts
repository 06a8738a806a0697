/** Reads the event that started a workflow run. */
import { readFile } from 'node:fs/promises'
import { failed } from '../../failure.ts'
import { parseGitHubWorkflowEvent, type GitHubWorkflowEvent } from './pull-request.ts'

/** `path` is the value of GITHUB_EVENT_PATH. Outside a workflow, the event is empty. */
export async function readGitHubWorkflowEvent(path: string | undefined): Promise<GitHubWorkflowEvent> {
  if (path === undefined || path === '') return parseGitHubWorkflowEvent(null)
  try {
    return parseGitHubWorkflowEvent(JSON.parse(await readFile(path, 'utf8')))
  } catch (error) {
    throw failed('file-unreadable', path, {
      what: `the workflow's event file cannot be read: ${error instanceof Error ? error.message : ''}`,
      now: 'nothing was sent',
      next: 'run this command in a workflow, or unset GITHUB_EVENT_PATH and add --repository and --pull-request',
      cause: error,
    })
  }
}

/**
 * Determines the pull request that a workflow run belongs to. After a fork's run, GitHub is queried by commit, because
 * the fork's output is untrusted.
 */
import { readFile } from 'node:fs/promises'
import { failed } from '../../failure.ts'
import { getNested, type GitHubClient } from './github-api.ts'
import { manualRunInputNames, type ManualRunInputs } from './manual-run.ts'

export interface PullRequest {
  readonly number: number
  /** Full hash of the head commit. */
  readonly head: string
}

/** The relevant fields of a workflow's event file. */
export interface GitHubWorkflowEvent {
  /** "owner/name" of the repository that the workflow belongs to. */
  readonly repository: string | null
  /** Set in the pull request's own run. */
  readonly pullRequest: PullRequest | null
  /** Set in a `workflow_run` that was triggered by a pull request's run. */
  readonly triggeringRun: PullRequestRun | null
  /** True in a merge queue's run, which checks a temporary commit and belongs to no single pull request. */
  readonly isMergeGroup: boolean
  /** The commits that a merge queue pushed at once, oldest first. Empty for any other event. */
  readonly queuedCommits: readonly string[]
  /** Set in a manual run. */
  readonly inputs?: ManualRunInputs
  /** In a scheduled run, the cron expression that started it. */
  readonly schedule?: string
}

/** A workflow run that a pull request started. */
export interface PullRequestRun {
  readonly id: number
  readonly attempt: number
  /** The workflow's name. */
  readonly workflow: string | null
  /** Such as "success" or "cancelled". Null until the run has ended. */
  readonly conclusion: string | null
  readonly head: string
  readonly branch: string
  /** "owner/name" of the repository that has the branch, which may be a fork. */
  readonly headRepository: string
  /** URL of the page that lists the run's artifacts. */
  readonly url: string
}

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

/** Parses a `pull_request`, `workflow_run`, `merge_group`, `schedule` or `push` event. For any other, only the repository is set. */
function parseGitHubWorkflowEvent(document: unknown): GitHubWorkflowEvent {
  const schedule = nonEmptyString(getNested(document, 'schedule'))
  return {
    repository: nonEmptyString(getNested(document, 'repository', 'full_name')),
    pullRequest: parsePullRequest(getNested(document, 'pull_request')),
    triggeringRun: parsePullRequestRun(getNested(document, 'workflow_run')),
    isMergeGroup: getNested(document, 'merge_group') !== undefined,
    queuedCommits: parseQueuedCommits(document),
    ...(getNested(document, 'inputs') != null && { inputs: parseInputs(document) }),
    ...(schedule !== null && { schedule }),
  }
}

function parseInputs(event: unknown): ManualRunInputs {
  const entries = manualRunInputNames.map((name) => [name, nonEmptyString(getNested(event, 'inputs', name))] as const)
  return Object.fromEntries(entries.filter(([, value]) => value !== null))
}

function parsePullRequest(item: unknown): PullRequest | null {
  const number = getNested(item, 'number')
  const head = asCommitHash(getNested(item, 'head', 'sha'))
  return Number.isSafeInteger(number) && head !== null ? { number: number as number, head } : null
}

/** Each commit costs a request, and a workflow may send 1,000 an hour. */
const maxQueuedCommits = 100

function parseQueuedCommits(push: unknown): readonly string[] {
  const commits = getNested(push, 'commits')
  if (getNested(push, 'sender', 'login') !== 'github-merge-queue[bot]' || !Array.isArray(commits)) return []
  return commits.slice(-maxQueuedCommits).flatMap((commit) => asCommitHash(getNested(commit, 'id')) ?? [])
}

/** Returns null for a run that was not started by a pull request. */
export function parsePullRequestRun(run: unknown): PullRequestRun | null {
  const head = asCommitHash(getNested(run, 'head_sha'))
  const branch = nonEmptyString(getNested(run, 'head_branch'))
  const headRepository = nonEmptyString(getNested(run, 'head_repository', 'full_name'))
  const url = nonEmptyString(getNested(run, 'html_url'))
  if (getNested(run, 'event') !== 'pull_request') return null
  if (head === null || branch === null || headRepository === null || url === null) return null
  return {
    id: Number(getNested(run, 'id') ?? 0),
    attempt: Number(getNested(run, 'run_attempt') ?? 1),
    workflow: nonEmptyString(getNested(run, 'name')),
    conclusion: nonEmptyString(getNested(run, 'conclusion')),
    head,
    branch,
    headRepository,
    url,
  }
}

/** Lists the open pull requests from the run's branch, with the head that they have now. */
export async function listPullRequestsOfBranch(
  run: PullRequestRun,
  repository: string,
  github: GitHubClient,
): Promise<readonly PullRequest[]> {
  const owner = run.headRepository.split('/')[0] ?? ''
  const headFilter = encodeURIComponent(`${owner}:${run.branch}`)
  const all = await github.list(`/repos/${repository}/pulls?state=open&per_page=100&head=${headFilter}`)
  const fromBranch = all.filter((item) => getNested(item, 'head', 'repo', 'full_name') === run.headRepository)
  return fromBranch.flatMap((item) => parsePullRequest(item) ?? [])
}

/**
 * Returns the open pull request whose head is the run's commit, or null if there is none any more. Throws a
 * FailureError if there are several.
 */
export async function findPullRequestForWorkflowRun(
  run: PullRequestRun,
  repository: string,
  github: GitHubClient,
): Promise<PullRequest | null> {
  const all = await listPullRequestsOfBranch(run, repository, github)
  const numbers = all.filter(({ head }) => head === run.head).map(({ number }) => number)
  if (numbers.length > 1) {
    const what = `${numbers.length} open pull requests have ${run.head} as their latest commit: ${numbers.join(', ')}`
    const next = 'close all but one, or choose one with --pull-request NUMBER'
    throw failed('pull-request-ambiguous', repository, { what, now: 'nothing was sent', next })
  }
  return numbers[0] === undefined ? null : { number: numbers[0], head: run.head }
}

/** Throws a FailureError if the pull request does not exist. */
export async function fetchPullRequest(number: number, repository: string, github: GitHubClient): Promise<PullRequest> {
  const head = asCommitHash(getNested(await github.get(`/repos/${repository}/pulls/${number}`), 'head', 'sha'))
  if (head !== null) return { number, head }
  const what = `GitHub did not return the latest commit of pull request ${number}`
  throw failed('github-malformed-reply', repository, { what, now: 'nothing was sent', next: 'run the command again' })
}

/**
 * Returns the number of the merged pull request that contains the commit (a full hash), or null. If there are several,
 * prefers the one with this merge commit.
 */
export async function findMergedPullRequest(
  commit: string,
  repository: string,
  github: GitHubClient,
): Promise<number | null> {
  const all = await github.list(`/repos/${repository}/commits/${commit}/pulls?per_page=100`)
  const isMerged = (item: unknown) => typeof getNested(item, 'merged_at') === 'string'
  const merged = all.filter((item) => isMerged(item) && Number.isSafeInteger(getNested(item, 'number')))
  const best = merged.find((item) => getNested(item, 'merge_commit_sha') === commit) ?? merged[0]
  return best === undefined ? null : (getNested(best, 'number') as number)
}

/** GitHub lists at most this many files of a pull request. */
const maxListedFiles = 3000

export interface ChangedPaths {
  /** Includes the old names of renamed files. */
  readonly paths: readonly string[]
  /** By path, the ID of the new blob. A file that is removed has none. */
  readonly blobs: ReadonlyMap<string, unknown>
  /** False if the list may be truncated. */
  readonly isComplete: boolean
}

/** Lists the paths that a pull request changes according to GitHub. */
export async function listPullRequestChangedPaths(
  { number }: PullRequest,
  repository: string,
  github: GitHubClient,
): Promise<ChangedPaths> {
  const files = await github.list(`/repos/${repository}/pulls/${number}/files?per_page=100`)
  const names = files.flatMap((file) => [getNested(file, 'filename'), getNested(file, 'previous_filename')])
  const remaining = files.filter((file) => getNested(file, 'status') !== 'removed')
  const blobs = new Map(remaining.map((file) => [String(getNested(file, 'filename')), getNested(file, 'sha')]))
  return {
    paths: names.flatMap((name) => nonEmptyString(name) ?? []),
    blobs,
    isComplete: files.length < maxListedFiles,
  }
}

function nonEmptyString(value: unknown): string | null {
  return typeof value === 'string' && value !== '' ? value : null
}

export function asCommitHash(value: unknown): string | null {
  return typeof value === 'string' && /^[0-9a-f]{40,64}$/.test(value) ? value : null
}

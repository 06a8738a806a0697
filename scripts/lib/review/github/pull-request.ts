/**
 * Determines the pull request that a workflow run belongs to. After a fork's run, GitHub is queried by commit, because
 * the fork's output is untrusted.
 */
import { failed } from '../../failure.ts'
import type { GitHubClient } from './github-api.ts'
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

/** Parses a `pull_request`, `workflow_run`, `merge_group` or `push` event. For any other event, only the repository is set. */
export function parseGitHubWorkflowEvent(document: unknown): GitHubWorkflowEvent {
  const number = getNestedProperty(document, 'pull_request', 'number')
  const head = asCommitHash(getNestedProperty(document, 'pull_request', 'head', 'sha'))
  return {
    repository: nonEmptyString(getNestedProperty(document, 'repository', 'full_name')),
    pullRequest: Number.isSafeInteger(number) && head !== null ? { number: number as number, head } : null,
    triggeringRun: parsePullRequestRun(getNestedProperty(document, 'workflow_run')),
    isMergeGroup: getNestedProperty(document, 'merge_group') !== undefined,
    queuedCommits: parseQueuedCommits(document),
    ...(getNestedProperty(document, 'inputs') != null && { inputs: parseInputs(document) }),
  }
}

function parseInputs(event: unknown): ManualRunInputs {
  return Object.fromEntries(
    manualRunInputNames.flatMap((name) => {
      const value = nonEmptyString(getNestedProperty(event, 'inputs', name))
      return value === null ? [] : [[name, value] as const]
    }),
  )
}

/** Each commit costs a request, and a workflow may send 1,000 an hour. */
const maxQueuedCommits = 100

function parseQueuedCommits(push: unknown): readonly string[] {
  const commits = getNestedProperty(push, 'commits')
  if (getNestedProperty(push, 'sender', 'login') !== 'github-merge-queue[bot]' || !Array.isArray(commits)) return []
  return commits.slice(-maxQueuedCommits).flatMap((commit) => asCommitHash(getNestedProperty(commit, 'id')) ?? [])
}

/** Returns null for a run that was not started by a pull request. */
export function parsePullRequestRun(run: unknown): PullRequestRun | null {
  const head = asCommitHash(getNestedProperty(run, 'head_sha'))
  const branch = nonEmptyString(getNestedProperty(run, 'head_branch'))
  const headRepository = nonEmptyString(getNestedProperty(run, 'head_repository', 'full_name'))
  const url = nonEmptyString(getNestedProperty(run, 'html_url'))
  if (getNestedProperty(run, 'event') !== 'pull_request') return null
  if (head === null || branch === null || headRepository === null || url === null) return null
  return {
    id: Number(getNestedProperty(run, 'id') ?? 0),
    attempt: Number(getNestedProperty(run, 'run_attempt') ?? 1),
    workflow: nonEmptyString(getNestedProperty(run, 'name')),
    conclusion: nonEmptyString(getNestedProperty(run, 'conclusion')),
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
  return all.flatMap((item) => {
    const [number, head] = [getNestedProperty(item, 'number'), asCommitHash(getNestedProperty(item, 'head', 'sha'))]
    const isFromBranch = getNestedProperty(item, 'head', 'repo', 'full_name') === run.headRepository
    return isFromBranch && Number.isSafeInteger(number) && head !== null ? [{ number: number as number, head }] : []
  })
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
  const head = asCommitHash(getNestedProperty(await github.get(`/repos/${repository}/pulls/${number}`), 'head', 'sha'))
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
  const merged = all.flatMap((item) => {
    const number = getNestedProperty(item, 'number')
    const isMerged = typeof getNestedProperty(item, 'merged_at') === 'string' && Number.isSafeInteger(number)
    return isMerged
      ? [{ number: number as number, isThis: getNestedProperty(item, 'merge_commit_sha') === commit }]
      : []
  })
  return (merged.find(({ isThis }) => isThis) ?? merged[0])?.number ?? null
}

/** GitHub lists at most this many files of a pull request. */
const maxListedFiles = 3000

/**
 * Lists the paths that a pull request changes according to GitHub, including the old names of renamed files. `isComplete` is
 * false if the list may be truncated.
 */
export async function listPullRequestChangedPaths(
  { number }: PullRequest,
  repository: string,
  github: GitHubClient,
): Promise<{ readonly paths: readonly string[]; readonly isComplete: boolean }> {
  const files = await github.list(`/repos/${repository}/pulls/${number}/files?per_page=100`)
  const names = files.flatMap((file) => [
    nonEmptyString(getNestedProperty(file, 'filename')),
    nonEmptyString(getNestedProperty(file, 'previous_filename')),
  ])
  return { paths: names.filter((name) => name !== null), isComplete: files.length < maxListedFiles }
}

/** Returns undefined if a key is missing or an intermediate value is not an object. */
export function getNestedProperty(value: unknown, ...keys: readonly string[]): unknown {
  let current = value
  for (const key of keys) {
    if (typeof current !== 'object' || current === null || !Object.hasOwn(current, key)) return undefined
    current = (current as Readonly<Record<string, unknown>>)[key]
  }
  return current
}

function nonEmptyString(value: unknown): string | null {
  return typeof value === 'string' && value !== '' ? value : null
}

export function asCommitHash(value: unknown): string | null {
  return typeof value === 'string' && /^[0-9a-f]{40,64}$/.test(value) ? value : null
}

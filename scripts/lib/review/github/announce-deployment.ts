/** Reports the result of a deployment to GitHub. */
import { asFailure, failed, type FailureError } from '../../failure.ts'
import { findCommentIndexByMarker } from './comment-marker.ts'
import {
  deploymentIssueClosingComment,
  deploymentReportBody,
  deploymentIssueTitle,
  deploymentLabName,
  commitStatusDescription,
  blockedCommitCommentBody,
} from './deployment-report.ts'
import type { DeploymentReportContext } from './deployment-report.ts'
import {
  classifyDeploymentResult,
  isDeploymentSuccessful,
  type FinishedDeploymentStatus,
  type DeploymentExitInfo,
} from '../text/deployment-status.ts'
import type { GitHubClient } from './github-api.ts'
import { createOrUpdateGitHubComment } from './post-comment.ts'
import {
  closeIssue,
  createOrUpdateTrackingIssue,
  findOpenTrackingIssue,
  type GitHubIssue,
  type TrackingIssueQuery,
} from './tracking-issue.ts'
import { getNestedProperty, findMergedPullRequest } from './pull-request.ts'

/** The repository to report to, and the account that reports. */
export interface GitHubReportTarget {
  readonly github: GitHubClient
  /** "owner/name". */
  readonly repository: string
  /** The token's login, used to find its earlier issues and comments. */
  readonly author: string
}

/**
 * Runs every reporting task even if one fails, logs a line for each, and then throws the first FailureError. The issue
 * comes first, because it is what lets an operator act. `queuedCommits` were pushed together by a merge queue, and each
 * of their pull requests gets the report.
 */
export async function reportDeploymentToGitHub(
  result: DeploymentExitInfo,
  reportContext: DeploymentReportContext,
  target: GitHubReportTarget,
  log: (line: string) => void,
  queuedCommits: readonly string[] = [],
): Promise<void> {
  const status = classifyDeploymentResult(result)
  // The run of the later commit reports for the lab.
  if (status.kind === 'superseded') return log(`nothing was reported (${status.description})`)
  const { commit } = result
  const commented = new Set<number>()
  const commentOnce = async (merged: string) => {
    const number = await findMergedPullRequest(merged, target.repository, target.github)
    if (number === null || commented.has(number)) return null
    commented.add(number)
    return await commentOnPullRequest(result, status, number, reportContext, target)
  }
  const earlierCommits = queuedCommits.at(-1) === commit ? queuedCommits.slice(0, -1) : []
  const tasks = [
    () =>
      isDeploymentSuccessful(status)
        ? closeDeploymentIssue(result, target)
        : raiseDeploymentIssue(result, status, reportContext, target),
    ...(commit === null ? [] : [() => commentOnce(commit)]),
    ...(commit === null ? [] : [() => setCommitStatus(result, status, commit, reportContext, target)]),
    ...(commit === null ? [] : [() => recordDeployment(result, status, commit, reportContext, target)]),
    ...earlierCommits.map((earlier) => () => commentOnce(earlier)),
  ]
  const failures: FailureError[] = []
  for (const task of tasks) {
    try {
      const line = await task()
      if (line !== null) log(line)
    } catch (error) {
      failures.push(asFailure(error))
    }
  }
  if (failures[0] !== undefined) throw failures[0]
}

/** Closes the open issue, if any, after a successful deployment. */
async function closeDeploymentIssue(
  result: DeploymentExitInfo,
  { github, repository, author }: GitHubReportTarget,
): Promise<string | null> {
  const issue = await findOpenTrackingIssue(github, issueTarget(result, repository, author))
  if (issue === null) return null
  await closeIssue(github, repository, issue, deploymentIssueClosingComment(result))
  return `issue ${issue.number} was closed`
}

/**
 * All unresolved deployments share one issue. A blocked commit is reported in a comment there, so that the original
 * failure stays at the top.
 */
async function raiseDeploymentIssue(
  result: DeploymentExitInfo,
  status: FinishedDeploymentStatus,
  reportContext: DeploymentReportContext,
  { github, repository, author }: GitHubReportTarget,
): Promise<string> {
  const before = await findOpenTrackingIssue(github, issueTarget(result, repository, author))
  if (status.kind === 'held' && before !== null)
    return commentOnBlockingIssue(before, result, reportContext, { github, repository, author })
  const body = deploymentReportBody(result, reportContext, before?.body ?? null)
  const { action, number } = await createOrUpdateTrackingIssue(github, repository, before, {
    title: deploymentIssueTitle(result),
    body,
  })
  return `issue ${number} was ${action}`
}

async function commentOnBlockingIssue(
  { number }: GitHubIssue,
  result: DeploymentExitInfo,
  reportContext: DeploymentReportContext,
  { github, repository, author }: GitHubReportTarget,
): Promise<string> {
  const find = (bodies: readonly string[]) => findCommentIndexByMarker(bodies, deploymentLabName(result), 'waiting')
  const buildBody = (before: string | null) => blockedCommitCommentBody(result, reportContext, before)
  const { action } = await createOrUpdateGitHubComment(github, { repository, number, author, find }, buildBody)
  return `the comment about blocked commits on issue ${number} was ${action}`
}

/** Only a failure creates a comment. An existing comment is also updated after a success. */
async function commentOnPullRequest(
  result: DeploymentExitInfo,
  status: FinishedDeploymentStatus,
  number: number,
  reportContext: DeploymentReportContext,
  { github, repository, author }: GitHubReportTarget,
): Promise<string | null> {
  const find = (bodies: readonly string[]) => findCommentIndexByMarker(bodies, deploymentLabName(result), 'deployment')
  const buildBody = (before: string | null) =>
    before === null && isDeploymentSuccessful(status) ? null : deploymentReportBody(result, reportContext, before)
  const { action } = await createOrUpdateGitHubComment(github, { repository, number, author, find }, buildBody)
  return action === 'unchanged' ? null : `the comment on pull request ${number} was ${action}`
}

async function setCommitStatus(
  result: DeploymentExitInfo,
  status: FinishedDeploymentStatus,
  commit: string,
  { run }: DeploymentReportContext,
  { github, repository }: GitHubReportTarget,
): Promise<string> {
  const state = isDeploymentSuccessful(status) ? 'success' : status.kind === 'unknown' ? 'error' : 'failure'
  const context = environmentName(result)
  const link = run === null ? {} : { target_url: run }
  await github.send('POST', `/repos/${repository}/statuses/${commit}`, {
    state,
    context,
    description: commitStatusDescription(status),
    ...link,
  })
  return `the status of commit ${commit.slice(0, 7)} was set to ${state}`
}

/**
 * Creates a GitHub deployment record, but only if the deployment started. GitHub's automatic record for the job's
 * environment is not enough, because it names the workflow's commit, which is not the deployed one after a rollback.
 */
async function recordDeployment(
  result: DeploymentExitInfo,
  status: FinishedDeploymentStatus,
  commit: string,
  { run }: DeploymentReportContext,
  { github, repository }: GitHubReportTarget,
): Promise<string | null> {
  if (status.kind === 'held' || status.kind === 'busy' || status.kind === 'untouched') return null
  const environment = environmentName(result)
  const description = commitStatusDescription(status)
  const listing = `/repos/${repository}/deployments`
  // The commit is already on the main branch, so skip auto-merge and the required status checks.
  const request = { ref: commit, environment, description, auto_merge: false, required_contexts: [] }
  const findCreated = async () => {
    const query = `sha=${commit}&environment=${encodeURIComponent(environment)}&per_page=100`
    return (await github.list(`${listing}?${query}`)).find(
      (item) => getNestedProperty(item, 'description') === description,
    )
  }
  const id = getNestedProperty(await github.create(listing, request, findCreated), 'id')
  if (!Number.isSafeInteger(id)) {
    const what = 'GitHub did not return the ID of the deployment that it created'
    throw failed('github-malformed-reply', repository, {
      what,
      now: 'the deployment has no status on GitHub',
      next: 'run the command again',
    })
  }
  const state = isDeploymentSuccessful(status) ? 'success' : status.kind === 'unknown' ? 'error' : 'failure'
  const link = run === null ? {} : { log_url: run }
  await github.send('POST', `${listing}/${String(id)}/statuses`, { state, description, environment, ...link })
  return `deployment ${String(id)} to ${environment} was recorded as ${state}`
}

function environmentName(result: DeploymentExitInfo): string {
  return `quorate/${deploymentLabName(result) ?? 'lab'}`.slice(0, 100)
}

function issueTarget(result: DeploymentExitInfo, repository: string, author: string): TrackingIssueQuery {
  return { repository, author, lab: deploymentLabName(result), topic: 'deployment' }
}

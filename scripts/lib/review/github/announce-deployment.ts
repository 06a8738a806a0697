/** Reports a deployment to GitHub. The job summary, the merged pull request and the issue share one text. */
import { asFailure, failed, type FailureError } from '../../failure.ts'
import {
  classifyDeploymentResult,
  isDeploymentSuccessful,
  type DeploymentStatus,
  type DeploymentExit,
} from '../text/deployment-status.ts'
import { codeSpan } from '../markdown/markdown.ts'
import { deployOutcomeMarkdownBlocks } from '../markdown/outcome-markdown.ts'
import { shortHash } from '../text/deployed-commit-text.ts'
import { findByMarker, buildMarker, safeLabNamePattern } from './comment-marker.ts'
import { upsertComment } from './post-comment.ts'
import { getNested } from './github-api.ts'
import { findMergedPullRequest } from './pull-request.ts'
import { listCommitsToRevert } from './left-out-steps.ts'
import { isAdviceReplaced, nextStepsMarkdown, type RecoveryContext } from './next-steps.ts'
import { updateTrackingIssue, runArtifactHint, joinSummary, type ReportTarget } from './tracking-issue.ts'

/** Links to the workflow run, and the recovery options that it prepared. */
export interface ReportContext extends RecoveryContext {
  /** URL of the workflow run, safe to use as a link. */
  readonly run: string | null
}

/**
 * Runs every reporting task even if one fails, logs a line for each, and then throws the first FailureError. The issue
 * comes first, because it is what lets an operator act. `queuedCommits` were pushed together by a merge queue, and each
 * of their pull requests gets the report.
 */
export async function reportDeploymentToGitHub(
  result: DeploymentExit,
  context: ReportContext,
  target: ReportTarget,
  { log, warn }: ReportListener,
  queuedCommits: readonly string[] = [],
): Promise<void> {
  const status = classifyDeploymentResult(result)
  // The run of the later commit reports for the lab.
  if (status.kind === 'superseded') return log(`nothing was reported (${status.description})`)
  const { commit } = result
  const announcement = { ...target, result, status, context }
  const commented = new Set<number>()
  const commentOnce = async (merged: string) => {
    const number = await findMergedPullRequest(merged, target.repository, target.github)
    if (number === null || commented.has(number)) return null
    commented.add(number)
    return await commentOnPullRequest(announcement, number)
  }
  const warnOfMissingRecord = (error: unknown) => {
    warn(describeMissingRecord(error))
    return null
  }
  const tasks = [() => updateIssue(announcement)]
  if (commit !== null) {
    tasks.push(() => commentOnce(commit))
    tasks.push(() => setCommitStatus(announcement, commit))
    tasks.push(() => recordDeployment(announcement, commit).catch(warnOfMissingRecord))
  }
  if (queuedCommits.at(-1) === commit)
    for (const earlier of queuedCommits.slice(0, -1)) tasks.push(() => commentOnce(earlier))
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

export interface ReportListener {
  /** Gets a sentence for each thing that was sent. */
  readonly log: (line: string) => void
  readonly warn: (warning: string) => void
}

interface Announcement extends ReportTarget {
  readonly result: DeploymentExit
  readonly status: DeploymentStatus
  readonly context: ReportContext
}

/** All unresolved deployments share one issue, on which a held commit is only a comment. */
async function updateIssue({ result, status, context, ...target }: Announcement): Promise<string | null> {
  const stateIfFailed = status.kind === 'held' ? 'waiting' : 'unresolved'
  return await updateTrackingIssue(target, {
    lab: deploymentLabName(result),
    topic: 'deployment',
    state: isDeploymentSuccessful(status) ? 'resolved' : stateIfFailed,
    title: deploymentIssueTitle(result),
    summary: deploymentSummaryMarkdown(result, context),
    closingComment: deploymentIssueClosingComment(result),
  })
}

/** Only a failure creates a comment. An existing comment is also updated after a success. */
async function commentOnPullRequest(announcement: Announcement, number: number): Promise<string | null> {
  const { github, repository, author, result, status, context } = announcement
  const find = (bodies: readonly string[]) => findByMarker(bodies, deploymentLabName(result), 'deployment')
  const buildBody = (before: string | null) =>
    before === null && isDeploymentSuccessful(status) ? null : deploymentReportBody(result, context, before)
  const { action } = await upsertComment(github, { repository, number, author, find }, buildBody)
  return action === 'unchanged' ? null : `the comment on pull request ${number} was ${action}`
}

async function setCommitStatus(announcement: Announcement, commit: string): Promise<string> {
  const { github, repository, result, status, context } = announcement
  const state = toGitHubState(status)
  const link = context.run === null ? {} : { target_url: context.run }
  const body = { state, context: environmentName(result), description: commitStatusDescription(status), ...link }
  await github.send('POST', `/repos/${repository}/statuses/${commit}`, body)
  return `the status of commit ${shortHash(commit)} was set to ${state}`
}

function toGitHubState(status: DeploymentStatus): string {
  if (isDeploymentSuccessful(status)) return 'success'
  return status.kind === 'unknown' ? 'error' : 'failure'
}

/**
 * Creates a GitHub deployment record, but only if the deployment started. GitHub's automatic record for the job's
 * environment is not enough, because it names the workflow's commit, which is not the deployed one after a rollback.
 */
async function recordDeployment(announcement: Announcement, commit: string): Promise<string | null> {
  const { github, repository, result, status, context } = announcement
  if (status.kind === 'held' || status.kind === 'busy' || status.kind === 'untouched') return null
  const environment = environmentName(result)
  const description = commitStatusDescription(status)
  const listing = `/repos/${repository}/deployments`
  // The commit is already on the main branch, so skip auto-merge and the required status checks.
  const request = { ref: commit, environment, description, auto_merge: false, required_contexts: [] }
  const search = `${listing}?sha=${commit}&environment=${encodeURIComponent(environment)}&per_page=100`
  const findCreated = async () =>
    (await github.list(search)).find((item) => getNested(item, 'description') === description)
  const id = getNested(await github.create(listing, request, findCreated), 'id')
  if (!Number.isSafeInteger(id)) {
    const what = 'GitHub did not return the ID of the deployment that it created'
    const now = 'the deployment has no status on GitHub'
    throw failed('github-malformed-reply', repository, { what, now, next: 'run the command again' })
  }
  const state = toGitHubState(status)
  const link = context.run === null ? {} : { log_url: context.run }
  await github.send('POST', `${listing}/${String(id)}/statuses`, { state, description, environment, ...link })
  return `deployment ${String(id)} to ${environment} was recorded as ${state}`
}

/** GitHub does not promise the Deployments API on every plan, and nothing depends on the record. */
function describeMissingRecord(error: unknown): string {
  const { what } = asFailure(error).failure
  return `GitHub's list of deployments lacks this result, which does not affect the hosts: ${what}`
}

function environmentName(result: DeploymentExit): string {
  return `quorate/${deploymentLabName(result) ?? 'lab'}`.slice(0, 100)
}

const statusIcons: Readonly<Record<DeploymentStatus['kind'], string>> = {
  deployed: '✅',
  nothing: '✅',
  reverted: '↩️',
  'needs-attention': '❌',
  held: '✋',
  busy: '✋',
  superseded: '⏭️',
  untouched: '❌',
  unknown: '❌',
}

/** The body of a comment or issue: the marker, then the job summary. At most about 60,000 characters. */
export function deploymentReportBody(result: DeploymentExit, context: ReportContext, before: string | null): string {
  return `${buildMarker(deploymentLabName(result), before, 'deployment')}\n${deploymentSummaryMarkdown(result, context)}`
}

/** GitHub-flavoured Markdown, ending with a newline. */
export function deploymentSummaryMarkdown(result: DeploymentExit, context: ReportContext): string {
  const status = classifyDeploymentResult(result)
  const { outcome } = result
  const isSuperseded = status.kind === 'superseded'
  const artifactHint = runArtifactHint('outcome', context.run)
  const commit = result.commit === null ? '' : ` &nbsp; ${codeSpan(shortHash(result.commit))}`
  const blocks = [
    `### ${statusIcons[status.kind]} ${status.description}${commit}`,
    ...(outcome === null || isSuperseded ? [] : deployOutcomeMarkdownBlocks(outcome, artifactHint, isAdviceReplaced)),
    isDeploymentSuccessful(status) || isSuperseded ? '' : nextStepsMarkdown(result, context),
  ]
  return joinSummary(blocks, context.run)
}

export function deploymentIssueTitle(result: DeploymentExit): string {
  if (result.outcome?.isOtherwiseDeployed === true) {
    const commits = listCommitsToRevert(result.outcome).slice(0, 5).join(', ') || 'its change'
    return `An application is not deployed to ${deploymentLabName(result) ?? 'the hosts'}: revert or correct ${commits}`
  }
  const suffix = result.commit === null ? '' : ` of ${shortHash(result.commit)}`
  return `The deployment${suffix} to ${deploymentLabName(result) ?? 'the hosts'} needs manual action`
}

export function deploymentIssueClosingComment({ outcome, commit, head }: DeploymentExit): string {
  const subject = commit === null ? 'The lab' : codeSpan(shortHash(commit))
  const hosts = Object.values(outcome?.hosts ?? {})
  const isComplete = hosts.every((host) => host.outcome !== 'unknown' && host.behind !== true)
  const later = head === commit ? '' : ' The next run deploys any later commits of main.'
  return `${subject} is deployed${isComplete ? ' to all hosts' : ', except to the hosts that the run skipped'}.${later}\n`
}

/** Truncated to 140 characters, GitHub's limit for a status. */
export function commitStatusDescription(status: DeploymentStatus): string {
  return status.description.length <= 140 ? status.description : `${status.description.slice(0, 139)}…`
}

/** Returns the lab name from the outcome, or null if it is missing or invalid. */
function deploymentLabName({ outcome }: DeploymentExit): string | null {
  return outcome !== null && safeLabNamePattern.test(outcome.lab) ? outcome.lab : null
}

/** The deployment report on GitHub. The job summary, the merged pull request and the issue share one text. Pure. */
import { unfinishedDeploymentGitRef } from '../../bundle/revisions/git.ts'
import { abbreviateFileList } from '../../deployment/run/after-failure/failed-files.ts'
import { buildHiddenCommentMarker } from './comment-marker.ts'
import {
  classifyDeploymentResult,
  isDeploymentSuccessful,
  type FinishedDeploymentStatus,
  type DeploymentExitInfo,
} from '../text/deployment-status.ts'
import { markdownCodeSpan, truncatedMarkdownCodeSpan } from '../markdown/markdown.ts'
import { revertCommitInstructionsMarkdown, type RevertBranchState } from './revert-branch.ts'
import { deployOutcomeMarkdownBlocks } from '../markdown/outcome-markdown.ts'

/** Links to the workflow run, and the recovery options that it prepared. */
export interface DeploymentReportContext {
  /** URL of the workflow run, safe to use as a link. */
  readonly run: string | null
  /** "https://github.com/owner/name", safe to use as a link. */
  readonly repository: string | null
  /** State of the branch that reverts the change, or null if none was attempted. */
  readonly revert: RevertBranchState | null
  /** Whether later commits are blocked until an operator intervenes. */
  readonly isHeld: boolean
}

const statusIcons: Readonly<Record<FinishedDeploymentStatus['kind'], string>> = {
  deployed: '✅',
  nothing: '✅',
  reverted: '↩️',
  'needs-attention': '❌',
  held: '✋',
  busy: '✋',
  untouched: '❌',
  unknown: '❌',
}

/** The body of a comment or issue: the marker, then the job summary. At most about 60,000 characters. */
export function deploymentReportBody(
  result: DeploymentExitInfo,
  context: DeploymentReportContext,
  before: string | null,
): string {
  return `${buildHiddenCommentMarker(deploymentLabName(result), before, 'deployment')}\n${deploymentSummaryMarkdown(result, context)}`
}

/** The comment that reports a commit as blocked by an earlier deployment. It is posted on that deployment's issue. */
export function blockedCommitCommentBody(
  result: DeploymentExitInfo,
  context: DeploymentReportContext,
  before: string | null,
): string {
  return `${buildHiddenCommentMarker(deploymentLabName(result), before, 'waiting')}\n${deploymentSummaryMarkdown(result, context)}`
}

/** GitHub-flavoured Markdown, ending with a newline. */
export function deploymentSummaryMarkdown(result: DeploymentExitInfo, context: DeploymentReportContext): string {
  const status = classifyDeploymentResult(result)
  const { outcome } = result
  const artifactHint =
    context.run === null
      ? 'in the artifact "outcome"'
      : `in the artifact "outcome" of the [workflow run](${context.run})`
  const commit = result.commit === null ? '' : ` &nbsp; ${markdownCodeSpan(shortHash(result.commit))}`
  const blocks = [
    `### ${statusIcons[status.kind]} ${status.description}${commit}`,
    ...(outcome === null ? [] : deployOutcomeMarkdownBlocks(outcome, artifactHint)),
    isDeploymentSuccessful(status) ? '' : nextStepsMarkdown(result, status, context),
    context.run === null ? '' : `See the [workflow run](${context.run}) for the log.`,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

export function deploymentIssueTitle(result: DeploymentExitInfo): string {
  const suffix = result.commit === null ? '' : ` of ${shortHash(result.commit)}`
  return `The deployment${suffix} to ${deploymentLabName(result) ?? 'the hosts'} needs manual action`
}

export function deploymentIssueClosingComment(result: DeploymentExitInfo): string {
  const commit =
    result.commit === null ? 'All hosts' : `${markdownCodeSpan(shortHash(result.commit))} is deployed, and all hosts`
  return `${commit} match the lab. Commits that were blocked will be deployed by the next run. To start one now, run the workflow "deploy" manually.\n`
}

/** Truncated to 140 characters, GitHub's limit for a status. */
export function commitStatusDescription(status: FinishedDeploymentStatus): string {
  return status.description.length <= 140 ? status.description : `${status.description.slice(0, 139)}…`
}

/** Returns the lab name from the outcome, or null if it is missing or invalid. */
export function deploymentLabName({ outcome }: DeploymentExitInfo): string | null {
  return outcome !== null && /^[a-z][a-z0-9-]{0,31}$/.test(outcome.lab) ? outcome.lab : null
}

function nextStepsMarkdown(
  { outcome, commit }: DeploymentExitInfo,
  { kind }: FinishedDeploymentStatus,
  { revert, repository, isHeld }: DeploymentReportContext,
): string {
  const held = outcome?.held
  const failed = held?.unfinished ?? commit
  const files = outcome?.failedFiles ?? []
  const retry =
    failed === null
      ? []
      : [
          `Retry: run the deployment of ${markdownCodeSpan(shortHash(failed))} again ("Re-run jobs" in its workflow run)`,
        ]
  if (!isHeld) {
    const lines = [...retry, 'Fix: merge a commit that adds what is missing; it will be deployed automatically']
    return [
      '**What now?** Nothing was changed, and later commits are not blocked. Your options:',
      '',
      ...lines.map((line) => `- ${line}`),
    ].join('\n')
  }
  const lines = [
    ...(files.length === 0
      ? []
      : [
          `Fix: merge a change to the files that failed (${truncatedMarkdownCodeSpan(abbreviateFileList(files), 300)}); it will be deployed automatically`,
        ]),
    ...retry,
    `Continue: run the workflow "deploy" manually, with ${markdownCodeSpan('at')} set to ${commit === null ? 'the commit to deploy' : `${markdownCodeSpan(shortHash(commit))} or a later commit`}`,
    ...(commit === null || held !== undefined ? [] : revertCommitInstructionsMarkdown(commit, revert, repository)),
    ...(held?.deployed == null
      ? []
      : [
          `Roll back: run the workflow "deploy" manually, with ${markdownCodeSpan('at')} set to ${markdownCodeSpan(shortHash(held.deployed))}`,
        ]),
  ]
  const head = `**What now?** ${files.length === 0 ? 'Later commits' : 'Other commits'} are blocked (by ${markdownCodeSpan(unfinishedDeploymentGitRef)}) until you choose an option.${kind === 'unknown' ? ` ${markdownCodeSpan('quorate status')} shows which commit each host has.` : ''}`
  return [head, '', ...lines.map((line) => `- ${line}`)].join('\n')
}

function shortHash(commit: string): string {
  return commit.slice(0, 7)
}

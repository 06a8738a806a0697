/** The deployment report on GitHub. The job summary, the merged pull request and the issue share one text. Pure. */
import { buildHiddenCommentMarker } from './comment-marker.ts'
import {
  classifyDeploymentResult,
  isDeploymentSuccessful,
  type FinishedDeploymentStatus,
  type DeploymentExitInfo,
} from '../text/deployment-status.ts'
import { markdownCodeSpan } from '../markdown/markdown.ts'
import { isAdviceReplaced, nextStepsMarkdown, type RecoveryContext } from './next-steps.ts'
import { deployOutcomeMarkdownBlocks } from '../markdown/outcome-markdown.ts'

/** Links to the workflow run, and the recovery options that it prepared. */
export interface DeploymentReportContext extends RecoveryContext {
  /** URL of the workflow run, safe to use as a link. */
  readonly run: string | null
}

const statusIcons: Readonly<Record<FinishedDeploymentStatus['kind'], string>> = {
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
  const isSuperseded = status.kind === 'superseded'
  const artifactHint =
    context.run === null
      ? 'in the artifact "outcome"'
      : `in the artifact "outcome" of the [workflow run](${context.run})`
  const commit = result.commit === null ? '' : ` &nbsp; ${markdownCodeSpan(shortHash(result.commit))}`
  const blocks = [
    `### ${statusIcons[status.kind]} ${status.description}${commit}`,
    ...(outcome === null || isSuperseded ? [] : deployOutcomeMarkdownBlocks(outcome, artifactHint, isAdviceReplaced)),
    isDeploymentSuccessful(status) || isSuperseded ? '' : nextStepsMarkdown(result, context),
    context.run === null ? '' : `See the [workflow run](${context.run}) for the log.`,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

export function deploymentIssueTitle(result: DeploymentExitInfo): string {
  const suffix = result.commit === null ? '' : ` of ${shortHash(result.commit)}`
  return `The deployment${suffix} to ${deploymentLabName(result) ?? 'the hosts'} needs manual action`
}

export function deploymentIssueClosingComment({ outcome, commit, head }: DeploymentExitInfo): string {
  const subject = commit === null ? 'The lab' : markdownCodeSpan(shortHash(commit))
  const isComplete = Object.values(outcome?.hosts ?? {}).every(
    (host) => host.outcome !== 'unknown' && host.behind !== true,
  )
  const later = head === commit ? '' : ' The next run deploys any later commits of main.'
  return `${subject} is deployed${isComplete ? ' to all hosts' : ', except to the hosts that the run skipped'}.${later}\n`
}

/** Truncated to 140 characters, GitHub's limit for a status. */
export function commitStatusDescription(status: FinishedDeploymentStatus): string {
  return status.description.length <= 140 ? status.description : `${status.description.slice(0, 139)}…`
}

/** Returns the lab name from the outcome, or null if it is missing or invalid. */
export function deploymentLabName({ outcome }: DeploymentExitInfo): string | null {
  return outcome !== null && /^[a-z][a-z0-9-]{0,31}$/.test(outcome.lab) ? outcome.lab : null
}

function shortHash(commit: string): string {
  return commit.slice(0, 7)
}

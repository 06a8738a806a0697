/** The deployment report on GitHub. The job summary, the merged pull request and the issue share one text. Pure. */
import { unfinishedRef } from '../../bundle/revisions/git.ts'
import { abbreviateFileList } from '../../deployment/run/after-failure/unfinished-deployment.ts'
import { commentMarker } from './comment-marker.ts'
import {
  classifyDeployment,
  isDeploymentSuccessful,
  type DeploymentStatus,
  type DeploymentExitInfo,
} from '../text/deployment-status.ts'
import { markdownCodeSpan, truncatedCodeSpan } from '../markdown/markdown.ts'
import { revertInstructions, type RevertBranchState } from './revert-branch.ts'
import { outcomeMarkdownBlocks } from '../markdown/outcome-markdown.ts'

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

const statusIcons: Readonly<Record<DeploymentStatus['kind'], string>> = {
  deployed: '✅',
  nothing: '✅',
  reverted: '↩️',
  person: '❌',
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
  return `${commentMarker(deploymentLabName(result), before, 'deployment')}\n${deploymentSummaryMarkdown(result, context)}`
}

/** The comment, on the issue of an earlier deployment, that names the commit blocked by it. */
export function blockedCommitCommentBody(
  result: DeploymentExitInfo,
  context: DeploymentReportContext,
  before: string | null,
): string {
  return `${commentMarker(deploymentLabName(result), before, 'waiting')}\n${deploymentSummaryMarkdown(result, context)}`
}

/** GitHub-flavoured Markdown, ending with a newline. */
export function deploymentSummaryMarkdown(result: DeploymentExitInfo, context: DeploymentReportContext): string {
  const status = classifyDeployment(result)
  const { outcome } = result
  const artifactHint =
    context.run === null ? 'in the artifact "outcome"' : `in the artifact "outcome" of its [run](${context.run})`
  const commit = result.commit === null ? '' : ` &nbsp; ${markdownCodeSpan(shortHash(result.commit))}`
  const blocks = [
    `### ${statusIcons[status.kind]} ${status.description}${commit}`,
    ...(outcome === null ? [] : outcomeMarkdownBlocks(outcome, artifactHint)),
    isDeploymentSuccessful(status) ? '' : nextStepsMarkdown(result, status, context),
    context.run === null ? '' : `[Its run](${context.run}) has the log.`,
  ]
  return `${blocks.filter((block) => block !== '').join('\n\n')}\n`
}

export function deploymentIssueTitle(result: DeploymentExitInfo): string {
  const suffix = result.commit === null ? '' : ` of ${shortHash(result.commit)}`
  return `The deployment${suffix} to ${deploymentLabName(result) ?? 'the hosts'} needs a person`
}

export function deploymentIssueClosingComment(result: DeploymentExitInfo): string {
  const commit =
    result.commit === null ? 'The hosts' : `${markdownCodeSpan(shortHash(result.commit))} is deployed: all hosts`
  return `${commit} are as the lab describes them. Commits that had to wait are deployed with the next run; to start one, run the workflow "deploy" by hand.\n`
}

/** Truncated to 140 characters, GitHub's limit for a status. */
export function commitStatusDescription(status: DeploymentStatus): string {
  return status.description.length <= 140 ? status.description : `${status.description.slice(0, 139)}…`
}

/** Returns the lab name from the outcome, or null if it is missing or invalid. */
export function deploymentLabName({ outcome }: DeploymentExitInfo): string | null {
  return outcome !== null && /^[a-z][a-z0-9-]{0,31}$/.test(outcome.lab) ? outcome.lab : null
}

function nextStepsMarkdown(
  { outcome, commit }: DeploymentExitInfo,
  { kind }: DeploymentStatus,
  { revert, repository, isHeld }: DeploymentReportContext,
): string {
  const held = outcome?.held
  const failed = held?.unfinished ?? commit
  const files = outcome?.failedFiles ?? []
  const retry =
    failed === null
      ? []
      : [`again: run the deployment of ${markdownCodeSpan(shortHash(failed))} once more ("Re-run jobs" of its run)`]
  if (!isHeld) {
    const lines = [...retry, 'or: merge what is missing; a later commit is deployed automatically']
    return [
      '**What now?** Nothing was changed, and later commits can be deployed:',
      '',
      ...lines.map((line) => `- ${line}`),
    ].join('\n')
  }
  const lines = [
    ...(files.length === 0
      ? []
      : [
          `fix: merge a change of what failed (${truncatedCodeSpan(abbreviateFileList(files), 300)}); it is deployed automatically`,
        ]),
    ...retry,
    `on: run the workflow "deploy" by hand with ${commit === null ? 'a commit' : markdownCodeSpan(shortHash(commit))} or a later commit as ${markdownCodeSpan('at')}`,
    ...(commit === null || held !== undefined ? [] : revertInstructions(commit, revert, repository)),
    ...(held?.deployed == null
      ? []
      : [
          `back: run the workflow "deploy" by hand with ${markdownCodeSpan(shortHash(held.deployed))} as ${markdownCodeSpan('at')}`,
        ]),
  ]
  const head = `**What now?** ${files.length === 0 ? 'No later commit' : 'No other commit'} is deployed until a person has decided (${markdownCodeSpan(unfinishedRef)} records that)${
    kind === 'unknown' ? `; ${markdownCodeSpan('quorate status')} says what each host is at` : ''
  }:`
  return [head, '', ...lines.map((line) => `- ${line}`)].join('\n')
}

function shortHash(commit: string): string {
  return commit.slice(0, 7)
}

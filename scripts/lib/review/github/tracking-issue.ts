/** Maintains one open issue per lab and topic, which is updated in place, and closed when resolved. */
import { asMap } from '../../../../renderers/shared/collections.ts'
import { joinBlocks } from '../markdown/markdown.ts'
import { getNested, type GitHubClient } from './github-api.ts'
import { buildMarker, findByMarker, type MarkerTopic } from './comment-marker.ts'
import { createGitHubComment, upsertComment } from './post-comment.ts'

/** The repository to report to, and the account that reports. */
export interface ReportTarget {
  readonly github: GitHubClient
  /** "owner/name". */
  readonly repository: string
  /** The token's login, used to find its earlier issues and comments. */
  readonly author: string
}

interface IssueReport {
  readonly lab: string | null
  readonly topic: MarkerTopic
  /**
   * - unresolved: opens or updates the issue
   * - waiting: opens the issue or comments on it, so that the original failure stays at the top
   * - unknown: updates the issue if it is open
   * - resolved: closes the issue if it is open
   */
  readonly state: 'unresolved' | 'waiting' | 'unknown' | 'resolved'
  readonly title: string
  readonly summary: string
  readonly closingComment: string
}

/** Returns a line that says what was done, or null if no issue was open and none is needed. */
export async function updateTrackingIssue(target: ReportTarget, report: IssueReport): Promise<string | null> {
  const { github, repository } = target
  const { lab, topic, state, title, summary } = report
  const issue = await findOpenIssue(target, report)
  const body = `${buildMarker(lab, issue?.body ?? null, topic)}\n${summary}`
  if (issue === undefined) {
    if (state === 'resolved' || state === 'unknown') return null
    const isCreated = (item: unknown) => parseIssue(item)?.body.trimEnd() === body.trimEnd()
    const findCreated = async () => (await listOpenIssues(target)).find(isCreated)
    const created = await github.create(`/repos/${repository}/issues`, { title, body }, findCreated)
    return `issue ${parseIssue(created)?.number ?? 0} was opened`
  }
  const { number } = issue
  const path = `/repos/${repository}/issues/${number}`
  if (state === 'resolved') {
    // In this order, a second run never repeats the comment.
    await github.send('PATCH', path, { state: 'closed', state_reason: 'completed' })
    await createGitHubComment(github, `${path}/comments`, report.closingComment)
    return `issue ${number} was closed`
  }
  if (state === 'waiting') {
    const find = (bodies: readonly string[]) => findByMarker(bodies, lab, 'waiting')
    const buildBody = (before: string | null) => `${buildMarker(lab, before, 'waiting')}\n${summary}`
    const { action } = await upsertComment(github, { ...target, number, find }, buildBody)
    const subject = topic === 'upkeep' ? 'the missed window' : 'blocked commits'
    return `the comment about ${subject} on issue ${number} was ${action}`
  }
  if (issue.title === title && issue.body.trimEnd() === body.trimEnd()) return `issue ${number} was unchanged`
  await github.send('PATCH', path, { title, body })
  return `issue ${number} was updated`
}

interface Issue {
  readonly number: number
  readonly title: string
  readonly body: string
}

/** Issues by other authors are ignored, even if they have the marker. */
async function findOpenIssue(target: ReportTarget, { lab, topic }: IssueReport): Promise<Issue | undefined> {
  const isOwnIssue = (item: unknown) =>
    getNested(item, 'user', 'login') === target.author && getNested(item, 'pull_request') === undefined
  const issues = (await listOpenIssues(target)).filter(isOwnIssue).flatMap((item) => parseIssue(item) ?? [])
  const bodies = issues.map(({ body }) => body)
  return issues[findByMarker(bodies, lab, topic)]
}

async function listOpenIssues({ github, repository }: ReportTarget): Promise<readonly unknown[]> {
  return await github.list(`/repos/${repository}/issues?state=open&sort=created&direction=asc&per_page=100`)
}

function parseIssue(item: unknown): Issue | null {
  const { number, title } = asMap(item)
  const body = getNested(item, 'body') ?? ''
  if (!Number.isSafeInteger(number) || typeof title !== 'string' || typeof body !== 'string') return null
  // GitHub may return CRLF line endings, as a browser submits them.
  return { number: number as number, title, body: body.replaceAll('\r\n', '\n') }
}

/** Joins the blocks of a summary, and ends it with a link to the workflow run. `run` must be safe to link. */
export function joinSummary(blocks: readonly string[], run: string | null): string {
  return `${joinBlocks([...blocks, run === null ? '' : `See the [workflow run](${run}) for the log.`])}\n`
}

export function runArtifactHint(name: string, run: string | null): string {
  return `in the artifact "${name}"${run === null ? '' : ` of the [workflow run](${run})`}`
}

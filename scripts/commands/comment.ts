/** `quorate comment`: maintains the one review comment on a pull request, built from the output of other commands. */
import { existsSync } from 'node:fs'
import { failed, type FailureError, type ExitCode } from '../lib/failure.ts'
import { hasStepsToRehearse } from '../lib/rehearsal/rehearsed-steps.ts'
import { mergeCodePaths } from '../lib/review/github/changed-code.ts'
import { reviewCommentBody } from '../lib/review/markdown/review-comment.ts'
import {
  isSafeLinkUrl,
  isValidGitHubRepositoryName,
  createGitHubClient,
  type GitHubClient,
} from '../lib/review/github/github-api.ts'
import { findByMarker } from '../lib/review/github/comment-marker.ts'
import { fetchGitHubTokenUsername, upsertComment, type PostedGitHubComment } from '../lib/review/github/post-comment.ts'
import {
  listPullRequestChangedPaths,
  findPullRequestForWorkflowRun,
  fetchPullRequest,
  readGitHubWorkflowEvent,
  type GitHubWorkflowEvent,
  type PullRequest,
} from '../lib/review/github/pull-request.ts'
import { isIgnoredByRehearsal, passRehearsalCheck } from '../lib/review/github/rehearsal-check.ts'
import { readReviewFolder } from '../lib/review/github/review-folder.ts'
import { findReviewRuns, parseReviewRuns } from '../lib/review/github/review-runs.ts'
import type { ReviewData } from '../lib/review/review-data.ts'
import { formatReviewVerdict } from '../lib/review/verdict.ts'
import { setGitHubActionsStepOutputs } from '../lib/review/github/workflow-commands.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printJsonLine } from '../cli/print-result.ts'

export interface CommentCommandOptions {
  /**
   * Folder with the JSON output of the other commands. Defaults to "review". If that default does not exist or
   * `base` is given, a dry run reviews the working tree.
   */
  readonly review?: string
  /** The lab's folder. Like `base`, it is used only by a dry run that reviews the working tree. */
  readonly lab?: string
  readonly base?: string
  readonly repository?: string
  readonly pullRequest?: string
  readonly artifact?: string
  readonly author?: string
  /** Only set the step outputs that name the runs of the latest push. */
  readonly findRuns?: boolean
  /** The step output "runs" of `findRuns`. */
  readonly runs?: string
  readonly dryRun: boolean
  readonly json: boolean
}

interface CommentRequest extends CommentCommandOptions {
  readonly event: GitHubWorkflowEvent
  readonly environment: NodeJS.ProcessEnv
  readonly terminal: TerminalOutput
}

interface Connection {
  readonly repository: string
  readonly github: GitHubClient
}

type Review = Omit<ReviewData, 'head' | 'artifact'>

const nothingPosted = { format: 1, action: 'none', number: null, url: null, body: null }

/** Posts or updates the comment. With `dryRun`, prints it and sends nothing. Throws a FailureError on failure. */
export async function runCommentCommand(
  options: CommentCommandOptions,
  terminal: TerminalOutput,
  environment: NodeJS.ProcessEnv = process.env,
): Promise<ExitCode> {
  let event = await readGitHubWorkflowEvent(environment['GITHUB_EVENT_PATH'])
  if (options.findRuns === true) return await writeRunOutputs({ ...options, event, environment, terminal })
  const runs = options.runs === undefined ? null : parseReviewRuns(options.runs)
  if (runs !== null && event.triggeringRun !== null)
    event = { ...event, triggeringRun: { ...event.triggeringRun, head: runs.head, url: runs.url } }
  const artifact = options.artifact ?? event.triggeringRun?.url ?? null
  if (artifact !== null && !isSafeLinkUrl(artifact))
    throw usageError(`--artifact ${JSON.stringify(artifact)} is not an https URL`)
  const review = {
    ...(await loadReview(options, terminal)),
    rehearsalJob: runs?.rehearsalJob,
    isDeployEnabled: /^(?:true|manual)$/i.test(environment['QUORATE_DEPLOY'] ?? ''),
  }
  if (!options.dryRun) return await postComment({ ...options, event, environment, terminal }, review, artifact)
  const head = event.pullRequest?.head ?? event.triggeringRun?.head ?? null
  const body = reviewCommentBody({ ...review, head, artifact }, null)
  if (options.json) printJsonLine(terminal, { ...nothingPosted, action: 'printed', body })
  else terminal.out(body)
  await writeStepOutputs(environment, review, null)
  return 0
}

async function loadReview(options: CommentCommandOptions, terminal: TerminalOutput): Promise<Review> {
  const { dryRun, review, lab = 'lab', base } = options
  if (!dryRun || review !== undefined || (base === undefined && existsSync('review')))
    return await readReviewFolder(review ?? 'review')
  return await (await import('../cli/working-tree-review.ts')).buildWorkingTreeReview(lab, base, terminal)
}

async function postComment(request: CommentRequest, review: Review, artifact: string | null): Promise<ExitCode> {
  const { event, environment, terminal } = request
  const { repository, github } = connect(request)
  const pullRequest = await findPullRequest(request, { repository, github })
  if (pullRequest === null) {
    terminal.note(
      'no comment was posted, because this commit is not the head of an open pull request; a later push gets its own review\n',
    )
    if (request.json) printJsonLine(terminal, nothingPosted)
    if (event.isMergeGroup) await writeStepOutputs(environment, review, null)
    return 0
  }
  const author = request.author ?? (await fetchGitHubTokenUsername(github))
  const { number, head } = pullRequest
  const changed = await listPullRequestChangedPaths(pullRequest, repository, github)
  const code = await mergeCodePaths(review.code, changed, { head, repository, github })
  let body = ''
  const find = (bodies: readonly string[]) => findByMarker(bodies, review.lab)
  const write = (before: string | null) => (body = reviewCommentBody({ ...review, code, head, artifact }, before))
  const posted = await upsertComment(github, { repository, number, author, find }, write)
  terminal.note(`${describePostedComment(posted, author)}\n`)
  const lacksRehearsalRun = request.runs !== undefined && review.rehearsalJob?.url === null
  if (lacksRehearsalRun && isIgnoredByRehearsal(changed)) await passRehearsalCheck(head, repository, github)
  if (request.json) printJsonLine(terminal, { format: 1, action: posted.action, number, url: posted.url, body })
  await writeStepOutputs(environment, { ...review, code }, posted.url)
  return 0
}

function connect({ repository: given, event, environment }: CommentRequest): Connection {
  const repository = given ?? environment['GITHUB_REPOSITORY'] ?? event.repository
  if (repository === null) throw usageError('no repository was specified')
  if (!isValidGitHubRepositoryName(repository))
    throw usageError(`${JSON.stringify(repository)} is not a valid repository name`)
  const url = environment['GITHUB_API_URL'] ?? 'https://api.github.com'
  return { repository, github: createGitHubClient(url, environment['GITHUB_TOKEN'] ?? '') }
}

async function findPullRequest(request: CommentRequest, connection: Connection): Promise<PullRequest | null> {
  const { pullRequest: option, event } = request
  const { repository, github } = connection
  if (option !== undefined) {
    if (!/^[1-9]\d{0,8}$/.test(option)) throw usageError(`--pull-request ${JSON.stringify(option)} is not a number`)
    return await fetchPullRequest(Number(option), repository, github)
  }
  if (event.pullRequest !== null) return event.pullRequest
  if (event.triggeringRun !== null) return await findPullRequestForWorkflowRun(event.triggeringRun, repository, github)
  if (event.isMergeGroup) return null
  throw usageError('no pull request was specified')
}

function describePostedComment({ action, url, author }: PostedGitHubComment, expected: string): string {
  const state = action === 'unchanged' ? 'is unchanged' : `was ${action}`
  const text = `the comment ${state}${url === null ? '' : `: ${url}`}`
  if (action !== 'created' || author === null || author === expected) return text
  return `${text}; its author is ${author}, not ${expected}, so add --author ${author} or every run will post a new comment`
}

/** Sets outputs for later steps of the job. They contain no user-supplied text, and the URL comes from GitHub. */
async function writeStepOutputs(environment: NodeJS.ProcessEnv, review: Review, url: string | null): Promise<void> {
  if ((environment['GITHUB_OUTPUT'] ?? '') === '') return
  const verdict = formatReviewVerdict(review)
  const hosts = new Set(review.changes?.diffs.flatMap((diff) => diff.hosts)).size
  const isRejected = verdict.startsWith('❌')
  await setGitHubActionsStepOutputs({
    verdict,
    stop: String(isRejected),
    rehearse: String(!isRejected && review.plan?.kind === 'rollout' && hasStepsToRehearse(review.plan.rollout)),
    hosts: review.changes === null ? '' : String(hosts),
    url: url ?? '',
  })
}

/** Tells later steps which artifacts to download. The outputs are empty if there is nothing to post yet. */
async function writeRunOutputs(request: CommentRequest): Promise<ExitCode> {
  const { environment, terminal } = request
  const { triggeringRun } = request.event
  if (triggeringRun === null) {
    const what = "--find-runs works only in a workflow that a pull request's run has started"
    const next = 'omit --find-runs, or use the event "workflow_run"'
    throw failed('usage', 'comment', { what, now: 'nothing was sent', next, exit: 2 })
  }
  const { repository, github } = connect(request)
  const isOff = environment['QUORATE_REHEARSAL']?.toLowerCase() === 'false'
  const found = await findReviewRuns(triggeringRun, isOff, repository, github)
  terminal.note(
    found === null
      ? 'there is nothing to post, because the branch has no open pull request or the review of its latest push has not ended\n'
      : `the review of ${found.runs.head.slice(0, 7)} has ended; rehearsal: ${found.runs.rehearsalJob.state}\n`,
  )
  if (request.json) printJsonLine(terminal, nothingPosted)
  if ((environment['GITHUB_OUTPUT'] ?? '') === '') return 0
  await setGitHubActionsStepOutputs({
    review: String(found?.reviewId ?? ''),
    rehearsal: String(found?.rehearsalId ?? ''),
    runs: found === null ? '' : JSON.stringify(found.runs),
  })
  return 0
}

function usageError(what: string): FailureError {
  const next = 'add --repository OWNER/NAME --pull-request NUMBER, or run this command in a pull request workflow'
  return failed('usage', 'comment', { what, now: 'nothing was sent', next, exit: 2 })
}

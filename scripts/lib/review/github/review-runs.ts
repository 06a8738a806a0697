/**
 * Finds the review and the rehearsal of a pull request's latest push. They are separate workflow runs, which end in
 * either order, so the comment is built from what GitHub says now and not from the run that has just ended.
 */
import { failed } from '../../failure.ts'
import { rehearsalJobStates, type RehearsalJob } from '../review-data.ts'
import { getNested, isSafeLinkUrl, parseJsonOrText, type GitHubClient } from './github-api.ts'
import { asCommitHash, listPullRequestsOfBranch, parsePullRequestRun, type PullRequestRun } from './pull-request.ts'

/** What the comment needs to know about the runs whose artifacts it reads. */
export interface ReviewRuns {
  /** Full hash of the commit that both runs checked. */
  readonly head: string
  /** URL of the review's run. */
  readonly url: string
  readonly rehearsalJob: RehearsalJob
}

interface FoundReviewRuns {
  readonly runs: ReviewRuns
  readonly reviewId: number
  /** Null until the rehearsal has ended. */
  readonly rehearsalId: number | null
}

/** Returns null if the branch has no open pull request, or if the review of its latest push has not ended. */
export async function findReviewRuns(
  trigger: PullRequestRun,
  isRehearsalOff: boolean,
  repository: string,
  github: GitHubClient,
): Promise<FoundReviewRuns | null> {
  const head = (await listPullRequestsOfBranch(trigger, repository, github))[0]?.head
  if (head === undefined) return null
  const reply = await github.get(`/repos/${repository}/actions/runs?event=pull_request&head_sha=${head}&per_page=100`)
  const listed = [getNested(reply, 'workflow_runs')].flat().flatMap((run) => parsePullRequestRun(run) ?? [])
  // The event comes first, because the list may not show yet that its run has ended.
  const newestFirst = [trigger, ...listed]
    .filter((run) => run.head === head)
    .filter((run) => run.branch === trigger.branch && run.headRepository === trigger.headRepository)
    .toSorted((a, b) => b.id - a.id || b.attempt - a.attempt)
  const rehearsal = newestFirst.find(({ workflow }) => workflow === 'rehearsal')
  const review = newestFirst.find(
    (run) => run.workflow === 'pull-request' || (run === trigger && run.workflow !== 'rehearsal'),
  )
  if (review === undefined || !hasEnded(review)) return null
  const state = classifyRehearsal(rehearsal, isRehearsalOff)
  return {
    runs: { head, url: review.url, rehearsalJob: { state, url: rehearsal?.url ?? null } },
    reviewId: review.id,
    rehearsalId: state === 'passed' || state === 'failed' ? (rehearsal?.id ?? null) : null,
  }
}

/** A run that waits for approval already has a conclusion. */
function hasEnded({ conclusion }: PullRequestRun): boolean {
  return conclusion !== null && conclusion !== 'action_required'
}

function classifyRehearsal(run: PullRequestRun | undefined, isOff: boolean): RehearsalJob['state'] {
  if (run?.conclusion === 'skipped') return 'off'
  if (run !== undefined && hasEnded(run)) return run.conclusion === 'success' ? 'passed' : 'failed'
  if (isOff) return 'off'
  return run === undefined ? 'absent' : 'pending'
}

/** Parses the value of --runs. Throws a FailureError (exit 2) if it is invalid. */
export function parseReviewRuns(text: string): ReviewRuns {
  const json = parseJsonOrText(text)
  const head = asCommitHash(getNested(json, 'head'))
  const url = asLinkUrl(getNested(json, 'url'))
  const state = rehearsalJobStates.find((each) => each === getNested(json, 'rehearsalJob', 'state'))
  if (head !== null && url !== null && state !== undefined)
    return { head, url, rehearsalJob: { state, url: asLinkUrl(getNested(json, 'rehearsalJob', 'url')) } }
  const what = '--runs does not name a commit, the https URL of its review and the state of its rehearsal'
  const next = 'pass the step output "runs" of "quorate comment --find-runs", or omit --runs'
  throw failed('usage', 'comment', { what, now: 'nothing was sent', next, exit: 2 })
}

function asLinkUrl(value: unknown): string | null {
  return typeof value === 'string' && isSafeLinkUrl(value) ? value : null
}

/** The comment is built from the runs of the latest push, whichever run has just ended. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { createGitHubClient } from '../../../scripts/lib/review/github/github-api.ts'
import { parsePullRequestRun } from '../../../scripts/lib/review/github/pull-request.ts'
import { findReviewRuns, parseReviewRuns } from '../../../scripts/lib/review/github/review-runs.ts'
import { startFakeGithub, type FakeGithub, type StoredRun } from '../fake-github.ts'

const [older, latest] = ['1'.repeat(40), '2'.repeat(40)]

const test = suite<{ github: FakeGithub }>('the runs of a review')
test.before(async (context) => {
  context.github = await startFakeGithub('token')
  context.github.pulls.push({ number: 5, head: { sha: latest, ref: 'change', repo: { full_name: 'o/r' } } })
})
test.after(async ({ github }) => await github.close())

function run(id: number, name: string, conclusion: string | null, over: Partial<StoredRun> = {}): StoredRun {
  const source = { head_sha: latest, head_branch: 'change', head_repository: { full_name: 'o/r' } }
  return { id, name, conclusion, event: 'pull_request', html_url: `https://github.example/${id}`, ...source, ...over }
}

const review = run(10, 'pull-request', 'success')
const rehearsal = (conclusion: string | null, over?: Partial<StoredRun>) => run(11, 'rehearsal', conclusion, over)
const olderReview = run(1, 'pull-request', 'success', { head_sha: older })
const olderRehearsal = run(2, 'rehearsal', 'success', { head_sha: older })

type Found = readonly [review: number, state: string, rehearsal: number | null] | null

// prettier-ignore
const cases: readonly (readonly [title: string, trigger: StoredRun, listed: readonly StoredRun[], found: Found, isOff?: true])[] = [
  ['the review does not wait for the rehearsal', review, [review, rehearsal(null)], [10, 'pending', null]],
  ['a rehearsal that ends later is added', rehearsal('success'), [review, rehearsal('success')], [10, 'passed', 11]],
  ['a rehearsal that ends first posts nothing', rehearsal('success'), [run(10, 'pull-request', null)], null],
  ['a review that ends last includes the rehearsal', review, [review, rehearsal('success')], [10, 'passed', 11]],
  ['the event counts even if the list lags', rehearsal('failure'), [review, rehearsal(null)], [10, 'failed', 11]],
  ['a cancelled rehearsal has failed', rehearsal('cancelled'), [review], [10, 'failed', 11]],
  ['a rehearsal that waits for approval is pending', review, [rehearsal('action_required')], [10, 'pending', null]],
  ['a repeated rehearsal replaces its first attempt', rehearsal('success'), [review, rehearsal(null, { run_attempt: 2 })], [10, 'pending', null]],
  ['the newest run of a reopened pull request counts', review, [run(12, 'pull-request', 'failure'), rehearsal('success'), run(13, 'rehearsal', null)], [12, 'pending', null]],
  ['a skipped rehearsal is turned off', review, [rehearsal('skipped')], [10, 'off', null]],
  ['the variable turns the rehearsal off', review, [], [10, 'off', null], true],
  ['the variable does not hide a failure', review, [rehearsal('failure')], [10, 'failed', 11], true],
  ['a run of an older push posts nothing before the new review', olderRehearsal, [olderReview, olderRehearsal], null],
  ['a run of an older push reports on the latest push', olderRehearsal, [olderReview, olderRehearsal, review], [10, 'absent', null]],
  ['a run of the same commit on another branch is ignored', review, [rehearsal('success', { head_branch: 'other' })], [10, 'absent', null]],
  ['a run of the same commit in a fork is ignored', review, [rehearsal('success', { head_repository: { full_name: 'fork/r' } })], [10, 'absent', null]],
  ['another workflow is not the review', rehearsal('success'), [run(12, 'lint', 'success')], null],
  ['a branch without a pull request gets no comment', { ...review, head_branch: 'closed' }, [], null],
]

for (const [title, trigger, listed, expected, isOff = false] of cases) {
  test(title, async ({ github }) => {
    github.runs.splice(0, Infinity, ...listed)
    const client = createGitHubClient(github.url, 'token')
    const found = await findReviewRuns(parsePullRequestRun(trigger)!, isOff, 'o/r', client)
    assert.equal(found && [found.reviewId, found.runs.rehearsalJob.state, found.rehearsalId], expected)
    if (found === null) return
    assert.equal([found.runs.head, found.runs.url], [latest, `https://github.example/${found.reviewId}`])
    assert.equal(parseReviewRuns(JSON.stringify(found.runs)), found.runs)
  })
}

test.run()

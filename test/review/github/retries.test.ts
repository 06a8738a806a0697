/** Tests requests to GitHub that end with a server error or a dropped connection. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { reportDeploymentToGitHub } from '../../../scripts/lib/review/github/announce-deployment.ts'
import { createGitHubClient } from '../../../scripts/lib/review/github/github-api.ts'
import { createGitHubComment } from '../../../scripts/lib/review/github/post-comment.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { commit, sampleEndings } from '../endings.ts'
import { startFakeGithub } from '../fake-github.ts'

const listing = '/repos/o/r/issues/5/comments'
const noPause = () => Promise.resolve()

for (const isDropped of [false, true])
  for (const isExecuted of [false, true])
    test(`nothing is lost or created twice if each request ${isDropped ? 'is dropped' : 'gets a 502'} once, ${isExecuted ? 'after' : 'before'} it takes effect`, () =>
      useAndClose(startFakeGithub('token'), async (server) => {
        const { merged, issues, comments, statuses, deployments } = server.afterMerge
        merged.push({ number: 8, merged_at: '2026-01-01T10:00:00Z', merge_commit_sha: commit, commits: [commit] })
        server.outage = (line) =>
          server.asked.filter((each) => each === line).length === 1 ? { isDropped, isExecuted } : null
        const github = createGitHubClient(server.url, 'token', noPause)
        const target = { github, repository: 'o/r', author: 'github-actions[bot]' }
        const context = { run: null, repository: null, revert: null }
        for (const name of ['reverted', 'applied'])
          await reportDeploymentToGitHub({ ...sampleEndings[name]!, commit }, context, target, { log() {}, warn() {} })
        assert.equal(
          [issues.map(({ state }) => state), comments.map(({ issue }) => issue), statuses.at(-1)?.state],
          [['closed'], [8, 10], 'success'],
        )
        assert.equal(
          deployments.map(({ states }) => states.at(-1)),
          ['failure', 'success'],
        )
      }))

test('a comment that appears late is not posted again', () =>
  useAndClose(startFakeGithub('token'), async (server) => {
    server.fault = { fits: /^POST/, status: 504, json: {} }
    const pause = async (ms: number) => {
      if (ms >= 10_000) server.comments.push({ id: 1, body: 'a', user: { login: 'github-actions[bot]' } })
    }
    await createGitHubComment(createGitHubClient(server.url, 'token', pause), listing, 'a')
    assert.is(server.asked.filter((line) => line.startsWith('POST')).length, 1)
  }))

test('a comment is not posted again while its existence cannot be checked, and retries are limited', () =>
  useAndClose(startFakeGithub('token'), async (server) => {
    server.outage = () => ({ isDropped: false, isExecuted: true })
    const github = createGitHubClient(server.url, 'token', noPause)
    await assertRefused(createGitHubComment(github, listing, 'a'), 'github-refused', ['502'])
    assert.equal([server.comments.length, server.asked.length], [1, 5])
  }))

test.run()

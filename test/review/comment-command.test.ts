import { execFileSync, spawnSync } from 'node:child_process'
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runCommentCommand, type CommentCommandOptions } from '../../scripts/commands/comment.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { assertContract } from '../contracts/contract.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import type { ReviewData } from '../../scripts/lib/review/review-data.ts'
import { createTempFolder } from '../tools/folders.ts'
import { startFakeGithub, type FakeGithub } from './fake-github.ts'
import { sampleHeadCommit, sampleReviews } from './reviews.ts'

const token = 'ghs_poisonousToken'
const second = '7'.repeat(40)

const test = suite<{ github: FakeGithub; folder: string }>('comment')
test.before.each(async (context) => {
  context.github = await startFakeGithub(token)
  context.folder = createTempFolder()
  await mkdir(join(context.folder, 'review'))
})
test.after.each(async ({ github }) => {
  await github.close()
})

interface Call {
  readonly options?: Partial<CommentCommandOptions>
  readonly event?: object
  readonly environment?: NodeJS.ProcessEnv
}

/** Runs the command, and asserts that the token appears in no output or error. */
async function runComment({ github, folder }: { github: FakeGithub; folder: string }, call: Call = {}) {
  const { printed, terminal } = recordingTerminal()
  const file = join(folder, 'event.json')
  await writeFile(file, JSON.stringify(call.event ?? pullRequestEvent(sampleHeadCommit)))
  const environment = {
    GITHUB_API_URL: github.url,
    GITHUB_TOKEN: token,
    GITHUB_REPOSITORY: 'o/r',
    GITHUB_EVENT_PATH: file,
    ...call.environment,
  }
  const options = { review: join(folder, 'review'), dryRun: false, json: false, ...call.options }
  try {
    const exit = await runCommentCommand(options, terminal, environment)
    assert.not.match(JSON.stringify(printed), token)
    return { exit, failure: null, ...printed }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    assert.not.match(JSON.stringify([error.message, error.stack, error.failure, String(error.cause), printed]), token)
    return { exit: error.exit, failure: error.failure, ...printed }
  }
}

function pullRequestEvent(sha: string): object {
  return { pull_request: { number: 5, head: { sha } }, repository: { full_name: 'o/r' } }
}

function followingEvent(sha: string, over: object = {}): object {
  const run = {
    event: 'pull_request',
    head_sha: sha,
    head_branch: 'change',
    head_repository: { full_name: 'fork/r' },
    html_url: 'https://github.example/o/r/actions/runs/7',
    ...over,
  }
  return { workflow_run: run, repository: { full_name: 'o/r' } }
}

function pull(number: number, sha: string, from = 'fork/r') {
  return { number, head: { sha, repo: { full_name: from }, ref: 'change' } }
}

/** Writes the output that check, diff, plan and rehearse would have printed into the folder. */
async function writeReviewFiles(folder: string, name: string, over: Partial<ReviewData> = {}): Promise<void> {
  const { lab, problems, changes, code, plan, rehearsal } = { ...(await sampleReviews[name]!()), ...over }
  const documents = {
    problems: problems === null ? null : { format: 1, lab, files: 1, problems },
    changes:
      changes === null
        ? null
        : { format: 1, lab: lab ?? '', ...changes, code, base: { commit: changes.base, note: null } },
    rollout: plan === null ? null : { format: 1, ...plan },
    rehearsal,
  }
  for (const [document, content] of Object.entries(documents)) {
    await writeFile(join(folder, 'review', `${document}.json`), content === null ? '' : JSON.stringify(content))
  }
}

const sent = ({ asked }: FakeGithub) => asked.filter((what) => !what.startsWith('GET '))

test('the first run creates the comment, later pushes update it, and an identical review sends nothing', async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'smaller-packets')
  const first = await runComment(context)
  assert.equal(
    [first.exit, first.note],
    [0, 'the comment was created: https://github.example/o/r/pull/5#issuecomment-1\n'],
  )
  await writeReviewFiles(folder, 'password')
  assert.match((await runComment(context, { event: pullRequestEvent(second) })).note, 'the comment was updated')
  await writeReviewFiles(folder, 'smaller-packets')
  await runComment(context, { event: pullRequestEvent(sampleHeadCommit) })
  assert.match((await runComment(context)).note, 'the comment is unchanged')
  assert.is(github.comments.length, 1)
  assert.match(github.comments[0]?.body ?? '', /^<!-- quorate review of example -->\n/)
  const inPlace = 'PATCH /repos/o/r/issues/comments/1'
  assert.equal(sent(github), ['POST /repos/o/r/issues/5/comments', inPlace, inPlace])
})

test('the verdict says if a push changes nothing further on the hosts', async (context) => {
  await writeReviewFiles(context.folder, 'smaller-packets')
  await runComment(context)
  await runComment(context, { event: pullRequestEvent(second) })
  assert.match(context.github.comments[0]?.body ?? '', /^### .*\n.*unchanged since `9e8d7c6`/m)
})

test('comments by other authors, of other labs or without a leading marker are not touched', async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'smaller-packets')
  const foreign = '<!-- quorate review of example -->\n### ✅ mine'
  github.comments.push(
    { id: 1, body: foreign, user: { login: 'mallory' } },
    { id: 2, body: 'quoted:\n<!-- quorate review of example -->', user: { login: 'github-actions[bot]' } },
    { id: 3, body: '<!-- quorate review of other -->\n', user: { login: 'github-actions[bot]' } },
    { id: 4, body: foreign, user: null },
  )
  const before = JSON.stringify(github.comments)
  await runComment(context)
  await runComment(context, { event: pullRequestEvent(second) })
  assert.is(JSON.stringify(github.comments.slice(0, 4)), before)
  assert.is(github.comments.length, 5)
})

test("the existing comment is found on the third page, by the login of the token's owner", async (context) => {
  const { github, folder } = context
  github.login = 'carol'
  await writeReviewFiles(folder, 'nothing')
  for (let id = 1; id <= 250; id += 1) github.comments.push({ id, body: `talk ${id}`, user: { login: 'bob' } })
  const old = { id: 251, body: '<!-- quorate review of example -->\r\nold', user: { login: 'carol' } }
  github.comments.push(old)
  await runComment(context)
  assert.is(github.comments.length, 251)
  assert.match(old.body, 'Nothing changes on the hosts.')
  assert.is(github.asked.filter((what) => what === 'GET /repos/o/r/issues/5/comments').length, 3)
})

test('the same comment is updated when the lab breaks and when it is fixed', async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'errors')
  await runComment(context)
  await writeReviewFiles(folder, 'smaller-packets')
  await runComment(context)
  await writeReviewFiles(folder, 'errors')
  await runComment(context)
  assert.is(github.comments.length, 1)
  assert.match(github.comments[0]?.body ?? '', /^<!-- quorate review of example -->\n### ❌ 1 error/)
})

test("after a fork's run, the pull request is looked up on GitHub by the run's head commit", async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'smaller-packets')
  github.pulls.push(pull(4, second), pull(5, sampleHeadCommit), pull(6, sampleHeadCommit, 'fork/another'))
  const event = followingEvent(sampleHeadCommit)
  assert.match((await runComment(context, { event })).note, 'was created')
  assert.match(github.comments[0]?.body ?? '', 'in the [artifact](https://github.example/o/r/actions/runs/7)')
  assert.match(github.comments[0]?.body ?? '', '`a1b2c3d → 9e8d7c6`')
  const late = await runComment(context, { event: followingEvent('8'.repeat(40)), options: { json: true } })
  assert.match(late.note, 'not the head of an open pull request')
  assertContract('comment', JSON.parse(late.out))
  github.pulls.push(pull(7, sampleHeadCommit))
  const both = await runComment(context, { event })
  assert.equal(
    [both.exit, both.failure?.what],
    [4, `2 open pull requests have ${sampleHeadCommit} as their latest commit: 5, 7`],
  )
  const other = await runComment(context, { event: followingEvent(sampleHeadCommit, { event: 'push' }) })
  assert.equal([other.exit, other.failure?.what], [2, 'no pull request was specified'])
})

test("changed code is taken from GitHub's file list too, even if the review omits it", async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'smaller-packets', { code: ['renderers/index.ts'] })
  github.files.push(
    { filename: 'lab/networks.yaml' },
    { filename: 'scripts/plan.ts' },
    { filename: 'docs/plan.ts', previous_filename: 'renderers/plan.ts' },
  )
  await runComment(context)
  const body = github.comments[0]?.body ?? ''
  assert.match(body, /^### ⚠️ .*\. Also changes code/m)
  assert.match(body, /^> `renderers\/index\.ts` · `renderers\/plan\.ts` · `scripts\/plan\.ts`$/m)
  await writeReviewFiles(folder, 'errors')
  await runComment(context)
  assert.match(body, '`scripts/plan.ts`')
})

test("a template counts as code unless GitHub's own copies differ only in literal text", async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'smaller-packets')
  const change = (name: string, old: string | null, next: string | null, served = next) => {
    const filename = `lab/files/all/etc/${name} #1.njk`
    const sha = execFileSync('git', ['hash-object', '--stdin'], { input: next ?? '', encoding: 'utf8' }).trim()
    github.files.push({ filename, sha, status: next === null ? 'removed' : 'modified' })
    if (old !== null) github.contents.set(`:${filename}`, old)
    if (served !== null) github.contents.set(`${sampleHeadCommit}:${filename}`, served)
  }
  change('text', 'a {{ host.name }}', 'ä {{ host.name }}')
  change('added', null, 'KEY={{ secrets.key }}')
  change('removed', 'KEY={{ secrets.key }}', null)
  await runComment(context)
  assert.not.match(github.comments[0]?.body ?? 'changes code', 'changes code')

  change('code', 'a {{ host.name }}', 'a {{ lab.name }}')
  change('link', null, '../target', 'the text of the target')
  change('unreadable', null, 'text', null)
  await runComment(context)
  assert.equal(github.comments[0]?.body.match(/\w+(?= #1\.njk)/g), ['code', 'link', 'unreadable'])
})

test("if GitHub's file list is truncated, the comment warns that the remaining files may be code", async (context) => {
  await writeReviewFiles(context.folder, 'smaller-packets')
  for (let index = 0; index < 3000; index += 1) context.github.files.push({ filename: `lab/guests/g${index}.yaml` })
  await runComment(context)
  assert.match(context.github.comments[0]?.body ?? '', /^> `anything beyond the 3000 files that GitHub lists`$/m)
})

test('in a merge queue, nothing is posted', async (context) => {
  await writeReviewFiles(context.folder, 'nothing')
  const { exit } = await runComment(context, { event: { merge_group: { head_sha: second } } })
  assert.equal([exit, context.github.asked], [0, []])
})

test('the check "rehearse" is passed only if its workflow has no run because of the changed paths', async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'nothing')
  const url = 'https://github.example/o/r/actions/runs/8'
  const listStatuses = async (files: FakeGithub['files'], rehearsalJob: ReviewData['rehearsalJob']) => {
    github.files.splice(0, Infinity, ...files)
    const runs = JSON.stringify({ head: sampleHeadCommit, url, rehearsalJob })
    assert.is((await runComment(context, { options: rehearsalJob === undefined ? {} : { runs } })).exit, 0)
    return github.afterMerge.statuses.splice(0).map((status) => `${status.sha} ${status.context} ${status.state}`)
  }
  const update = [{ filename: 'lab/apps/wiki/compose.yaml' }, { filename: 'lab/apps/mail/db/.env' }]
  const absent = { state: 'absent', url: null } as const
  for (const state of ['absent', 'off'] as const)
    assert.equal(await listStatuses(update, { state, url: null }), [`${sampleHeadCommit} rehearse success`])

  assert.equal(await listStatuses(update, { state: 'failed', url }), [], 'a run has its own check')
  assert.equal(await listStatuses(update, undefined), [], 'a workflow of the user may lack the permission')
  const moved = { filename: 'lab/apps/wiki/motd', previous_filename: 'lab/files/all/etc/motd' }
  for (const other of [{ filename: 'lab/services/apps.yaml' }, { filename: 'lab/apps.yaml' }, moved])
    assert.equal(await listStatuses([...update, other], absent), [], other.filename)
  const truncated = Array.from({ length: 3000 }, (_, index) => ({ filename: `lab/apps/wiki/${index}` }))
  for (const files of [[], truncated]) assert.equal(await listStatuses(files, absent), [])
})

test('--runs is refused unless it is the output of --find-runs', async (context) => {
  const runs = { head: second, url: 'https://github.example/)', rehearsalJob: { state: 'off', url: null } }
  for (const text of ['', '{', 'null', JSON.stringify(runs)])
    assert.is((await runComment(context, { options: { runs: text } })).exit, 2, text)
  assert.is((await runComment(context, { options: { findRuns: true } })).exit, 2, 'not a workflow_run event')
})

test('--pull-request selects the pull request', async (context) => {
  await writeReviewFiles(context.folder, 'nothing')
  context.github.pulls.push(pull(5, second))
  const options = { pullRequest: '5', json: true }
  const { out } = await runComment(context, { options, event: {} })
  assertContract('comment', JSON.parse(out))
  assert.match(context.github.comments[0]?.body ?? '', '→ 7777777')
})

test('--dry-run prints the comment, makes no request and needs no token', async (context) => {
  const { github, folder } = context
  await writeReviewFiles(folder, 'smaller-packets')
  const call = { options: { dryRun: true }, environment: { GITHUB_TOKEN: '' }, event: followingEvent(sampleHeadCommit) }
  const { out } = await runComment(context, call)
  assert.match(out, /^<!-- quorate review of example -->\n.*\n### ⚠️ Configures tinc on 3 hosts/)
  assertContract('comment', JSON.parse((await runComment(context, { options: { dryRun: true, json: true } })).out))
  assert.equal(github.asked, [])
})

test('the step outputs have the verdict and the number of changed hosts, and unknown values are empty', async (context) => {
  const outputs = async () => {
    const file = join(context.folder, 'outputs')
    await writeFile(file, '')
    const { status, stderr } = spawnSync(
      process.execPath,
      [join(repositoryRoot, 'scripts/launcher.js'), 'comment', '--review', join(context.folder, 'review'), '--dry-run'],
      { env: { PATH: process.env['PATH'], GITHUB_ACTIONS: 'true', GITHUB_OUTPUT: file }, encoding: 'utf8' },
    )
    assert.is(status, 0, stderr)
    const text = await readFile(file, 'utf8')
    return Object.fromEntries(
      [...text.matchAll(/^(\w+)<<(\S+)\n([^]*?)\n\2$/gm)].map(([, name, , value]) => [name, value]),
    )
  }
  await writeReviewFiles(context.folder, 'nothing')
  assert.equal(await outputs(), {
    verdict: '✅ Nothing changes on the hosts.',
    stop: 'false',
    rehearse: 'false',
    hosts: '0',
    url: '',
  })
  await writeReviewFiles(context.folder, 'router-id-refused')
  const { verdict, ...others } = await outputs()
  assert.match(verdict ?? '', /^❌ 3 files on 3 hosts/)
  assert.equal(others, { stop: 'true', rehearse: 'false', hosts: '3', url: '' })
  await writeReviewFiles(context.folder, 'errors')
  assert.is((await outputs())['hosts'], '')
})

test('a comment that is posted under an unexpected author gets a warning', async (context) => {
  await writeReviewFiles(context.folder, 'nothing')
  const { note } = await runComment(context, { options: { author: 'my-app[bot]' } })
  assert.match(note, 'github-actions[bot], not my-app[bot]')
})

const faults: readonly (readonly [what: string, fault: FakeGithub['fault'], says: string, next: string])[] = [
  [
    'no permission',
    { fits: /^POST/, status: 403, json: { message: `Resource not accessible ${token}` } },
    'GitHub returned 403 for POST /repos/o/r/issues/5/comments: Resource not accessible ***',
    '"pull-requests: write"',
  ],
  [
    'the rate limit',
    {
      fits: /comments$/,
      status: 403,
      json: { message: 'API rate limit exceeded' },
      headers: { 'x-ratelimit-remaining': '0' },
    },
    'GitHub returned 403 for GET /repos/o/r/issues/5/comments: API rate limit exceeded',
    'try again in an hour',
  ],
  [
    'a missing pull request',
    { fits: /comments$/, status: 404, json: { message: 'Not Found' } },
    'GitHub returned 404 for GET /repos/o/r/issues/5/comments: Not Found',
    'the repository and the pull request exist',
  ],
  [
    'a body that is refused',
    { fits: /^POST/, status: 422, json: { message: 'Validation Failed' } },
    'GitHub returned 422 for POST /repos/o/r/issues/5/comments: Validation Failed',
    'report this as a bug',
  ],
  [
    'a next page on another server',
    { fits: /comments$/, status: 200, json: [], headers: { link: '<https://evil.example/>; rel="next"' } },
    "GitHub's link to the next page points to a different server",
    'run the command again',
  ],
  [
    'a response that is not a list',
    { fits: /comments$/, status: 200, json: '<html>' },
    'GitHub returned something other than the expected list',
    'run the command again',
  ],
  [
    'a repository that moved',
    { fits: /comments$/, status: 301, json: {}, headers: { location: 'https://evil.example/' } },
    'GitHub returned 301 for GET /repos/o/r/issues/5/comments: no reason given',
    'add --repository OWNER/NAME',
  ],
  [
    'a server error with escape sequences',
    { fits: /user$/, status: 502, json: '\u001b[31mBad Gateway' },
    'GitHub returned 502 for GET /user: �[31mBad Gateway',
    'run the command again',
  ],
]

for (const [what, fault, says, next] of faults) {
  test(`a GitHub error is reported with a next step, and without the token: ${what}`, async (context) => {
    await writeReviewFiles(context.folder, 'nothing')
    context.github.fault = fault
    const { exit, failure } = await runComment(context)
    assert.equal([exit, failure?.what], [4, says])
    assert.match(failure?.next ?? '', next)
    assert.equal(context.github.comments, [])
  })
}

test('a wrong token, an unreachable API, an invalid API URL and an invalid repository are reported', async (context) => {
  await writeReviewFiles(context.folder, 'nothing')
  const says = async (environment: NodeJS.ProcessEnv) => {
    const { exit, failure } = await runComment(context, { environment })
    return [exit, failure?.what]
  }
  assert.equal(await says({ GITHUB_TOKEN: 'other' }), [4, 'GitHub returned 401 for GET /user: Bad credentials'])
  assert.equal(await says({ GITHUB_TOKEN: `${token}\nx: y` }), [2, 'GITHUB_TOKEN is empty or is not a valid token'])
  assert.equal(await says({ GITHUB_TOKEN: undefined }), [2, 'GITHUB_TOKEN is empty or is not a valid token'])
  assert.match(String((await says({ GITHUB_API_URL: 'http://127.0.0.1:1' }))[1]), 'did not respond to GET /user: ')
  for (const url of ['http://api.github.example', 'file:///etc/passwd', 'nonsense']) {
    assert.equal(await says({ GITHUB_API_URL: url }), [2, `GITHUB_API_URL is not a valid API URL: "${url}"`])
  }
  assert.equal(await says({ GITHUB_REPOSITORY: 'o/../r' }), [2, '"o/../r" is not a valid repository name'])
})

test('a review file is refused unless it is a regular file that matches its contract', async (context) => {
  const { folder, github } = context
  await writeReviewFiles(folder, 'nothing')
  const file = join(folder, 'review', 'changes.json')
  const sound = await readFile(file, 'utf8')
  const says = async (text: string) => {
    await writeFile(file, text)
    const { exit, failure } = await runComment(context)
    assert.is(exit, 4)
    return failure?.what
  }
  assert.is(await says('{'), 'the review cannot be read: the file is not valid JSON')
  assert.is(await says('[]'), 'the review cannot be read: the document must be object')
  assert.is(
    await says(sound.replace('"diffs":[]', '"diffs":[{"hosts":[]}]')),
    "the review cannot be read: /diffs/0 must have required property 'path'",
  )
  await rm(file)
  await symlink('/etc/passwd', file)
  assert.is((await runComment(context)).failure?.what, 'the review cannot be read: the file is a symbolic link')
  await rm(file)
  await mkdir(file)
  assert.is((await runComment(context)).failure?.what, 'the review cannot be read: the path is not a regular file')
  await rm(file, { recursive: true })
  assert.equal(github.asked, [])
  assert.is((await runComment(context)).exit, 0, 'a missing file counts as an unfinished review')
  assert.match(github.comments[0]?.body ?? '', '❌ result unknown')
})

test('an artifact URL that is not HTTPS or could break out of its link is refused', async (context) => {
  await writeReviewFiles(context.folder, 'nothing')
  for (const artifact of ['http://a.example/', 'https://a.example/)<b>', 'javascript:1', 'https://a.example/ b']) {
    assert.is((await runComment(context, { options: { artifact } })).exit, 2)
  }
})

test.run()

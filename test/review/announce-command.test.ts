import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runAnnounceCommand, type AnnounceCommandOptions } from '../../scripts/commands/announce.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import type { DriftJsonOutput } from '../../scripts/lib/review/github/announce-drift.ts'
import { assertContract } from '../contracts/contract.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'
import { commit, sampleEndings } from './endings.ts'
import { startFakeGithub, type FakeGithub } from './fake-github.ts'
import { assertSafeMarkdown } from './markdown-rules.ts'
import { hostileTexts } from './reviews.ts'

const token = 'ghs_poisonousToken'
const bot = { login: 'github-actions[bot]' }

interface Context {
  github: FakeGithub
  folder: string
}

const test = suite<Context>('announce')
test.before.each(async (context) => {
  context.github = await startFakeGithub(token)
  context.folder = createTempFolder()
  const merged = { number: 8, merged_at: '2026-01-01T10:00:00Z', merge_commit_sha: commit, commits: [commit] }
  context.github.afterMerge.merged.push(merged)
})
test.after.each(async ({ github }) => {
  await github.close()
})

/** Runs the command, and asserts that the token appears in no output or error. */
async function runAnnounce(
  { github }: Context,
  options: Partial<AnnounceCommandOptions>,
  over: NodeJS.ProcessEnv = {},
) {
  const { printed, terminal } = recordingTerminal()
  const environment = {
    GITHUB_API_URL: github.url,
    GITHUB_SERVER_URL: 'https://github.example',
    GITHUB_TOKEN: token,
    GITHUB_REPOSITORY: 'o/r',
    GITHUB_RUN_ID: '7',
    ...over,
  }
  try {
    const exit = await runAnnounceCommand({ dryRun: false, json: false, ...options }, terminal, environment)
    assert.not.match(JSON.stringify(printed), token)
    return { exit, failure: null, ...printed }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    assert.not.match(JSON.stringify([error.message, error.stack, error.failure, String(error.cause), printed]), token)
    return { exit: error.exit, failure: error.failure, ...printed }
  }
}

/** Runs the command as the workflow does after a deployment. */
async function announceEnding(context: Context, name: string, options: Partial<AnnounceCommandOptions> = {}) {
  const { outcome, exit } = sampleEndings[name]!
  const file = join(context.folder, 'outcome.json')
  await writeFile(file, outcome === null ? '' : JSON.stringify(outcome))
  const told = { outcome: file, commit, ...(exit === null ? {} : { exit }), ...options }
  return runAnnounce(context, told)
}

test('a successful deployment sets the commit status and a deployment record, without an issue or a comment', async (context) => {
  const { afterMerge } = context.github
  const { exit, note } = await announceEnding(context, 'applied')
  assert.is(exit, 0)
  assert.match(note, /^.*commit 9e8d7c6 .* success\ndeployment 500 .*quorate\/example .* success\n$/)
  assert.equal([afterMerge.issues, afterMerge.comments], [[], []])
  assert.equal(
    afterMerge.statuses.map(({ sha, state, context: name, description }) => [sha, state, name, description]),
    [[commit, 'success', 'quorate/example', '2 applied, 1 unchanged']],
  )
  assert.equal(
    afterMerge.deployments.map(({ ref, states }) => [ref, states]),
    [[commit, ['success']]],
  )
})

test('a failure is reported on the merged pull request and in one issue, which the next success closes', async (context) => {
  const { afterMerge } = context.github
  await announceEnding(context, 'reverted', { revert: 'made' })
  assert.equal(
    afterMerge.issues.map(({ number, title, state }) => [number, title, state]),
    [[10, 'The deployment of 9e8d7c6 to example needs manual action', 'open']],
  )
  const { body } = afterMerge.issues[0]!
  assertSafeMarkdown(body, 65_536)
  assert.match(body, /^<!-- quorate deployment of example -->\n### ↩️ rolled back/)
  assert.match(body, '| `pve2` | ↩️ rolled back |')
  assert.match(body, 'https://github.example/o/r/compare/quorate/revert-9e8d7c600000?expand=1')
  assert.equal(
    afterMerge.comments.map(({ issue, body: text }) => [issue, text === body]),
    [[8, true]],
  )
  await announceEnding(context, 'person')
  assert.is(afterMerge.issues.length, 1, 'one issue, brought up to date')
  assert.match(afterMerge.issues[0]!.body, 'stopped: manual action')
  assert.match(afterMerge.comments[0]!.body, 'stopped: manual action')
  await announceEnding(context, 'applied')
  assert.is(afterMerge.issues[0]!.state, 'closed')
  assert.match(afterMerge.comments[0]!.body, '✅ 2 applied', 'the pull request comment is updated')
  assert.equal(
    afterMerge.comments.map(({ issue }) => issue),
    [8, 10],
  )
  assert.match(afterMerge.comments[1]!.body, '`9e8d7c6` is deployed')
  assert.equal(
    afterMerge.deployments.map(({ states }) => states),
    [['failure'], ['failure'], ['success']],
  )
  await announceEnding(context, 'reverted')
  assert.equal(
    afterMerge.issues.map(({ state }) => state),
    ['closed', 'open'],
  )
})

test('what does not work after a deployment is in its comment, and opens the issue', async (context) => {
  const outcome = join(context.folder, 'broken.json')
  const broken = ['no working server', ...hostileTexts].map((what) => ({
    kind: 'backend',
    name: 'site',
    hosts: ['pve1'],
    state: 'down',
    what,
    next: what,
  }))
  await writeFile(outcome, JSON.stringify({ ...sampleEndings['reverted']!.outcome, exit: 4, broken }))
  await runAnnounce(context, { outcome })

  const { comments, issues } = context.github.afterMerge
  assert.equal(
    issues.map(({ state }) => state),
    ['open'],
  )
  assert.match(comments[0]!.body, /Not working now[^]*no working server/)
  assertSafeMarkdown(comments[0]!.body, 65_536)
})

test('a blocked commit is reported in one comment on the open issue, and gets no deployment record', async (context) => {
  const { afterMerge } = context.github
  await announceEnding(context, 'reverted')
  const before = { ...afterMerge.issues[0] }
  await announceEnding(context, 'held')
  await announceEnding(context, 'held')
  assert.equal(afterMerge.issues, [before])
  const waiting = afterMerge.comments.filter(({ issue }) => issue === 10)
  assert.is(waiting.length, 1)
  assert.match(
    waiting[0]!.body,
    /^<!-- quorate waiting of example -->\n### ✋ not deployed: the previous deployment is unfinished/,
  )
  assert.match(waiting[0]!.body, '5f6a7b8 another port\n  9e8d7c6 a password\n')
  assert.equal([afterMerge.deployments.length, afterMerge.statuses.at(-1)?.state], [1, 'failure'])
  afterMerge.issues[0]!.state = 'closed'
  await announceEnding(context, 'held')
  assert.equal([afterMerge.issues.length, afterMerge.issues[1]?.state], [2, 'open'], 'closing it resolves nothing')
})

test('the outcome decides whether later commits are held and a revert is offered', async (context) => {
  const outputs = join(context.folder, 'outputs')
  const say = async (name: string) => {
    const outcome = join(context.folder, 'outcome.json')
    await writeFile(outcome, JSON.stringify(sampleEndings[name]?.outcome))
    await writeFile(outputs, '')
    const options = { outcome, commit, revert: 'made', dryRun: true } as const
    const { out } = await runAnnounce(context, options, { GITHUB_OUTPUT: outputs })
    return [
      out.includes('Later commits are not held'),
      out.includes('quorate/revert-'),
      await readFile(outputs, 'utf8'),
    ]
  }
  assert.equal(await say('reverted'), [false, true, 'revert=true\n'])
  assert.equal(await say('person'), [true, true, 'revert=true\n'])
  assert.equal(await say('held'), [false, false, ''])
  assert.equal(await say('broke-off'), [true, false, ''])
})

async function writeRefusal({ folder }: Context, code: string): Promise<string> {
  const failure = { code, what: 'the cause', where: 'pve1', now: 'nothing was changed', next: 'ask' }
  const file = join(folder, 'outcome.json')
  await writeFile(file, JSON.stringify({ ...sampleEndings['nothing']?.outcome, exit: 4, failure }))
  return file
}

test('an older commit that runs last is not reported, but hosts that are ahead of main are', async (context) => {
  const outcome = await writeRefusal(context, 'hosts-ahead')
  assert.match((await runAnnounce(context, { outcome, head: 'f'.repeat(40) })).note, 'nothing was reported')
  const { issues, comments, statuses, deployments } = context.github.afterMerge
  assert.equal([issues, comments, statuses, deployments], [[], [], [], []])
  await runAnnounce(context, { outcome, head: commit })
  assert.match(issues[0]?.body ?? '', '`at` set to `9e8d7c6`')
})

test('the advice keeps the inputs of the run', async (context) => {
  const options = { outcome: await writeRefusal(context, 'unmanaged-files'), dryRun: true }
  const event = join(context.folder, 'event.json')
  await writeFile(event, JSON.stringify({ inputs: { at: '', without: 'pve3' } }))
  const { out } = await runAnnounce(context, options, { GITHUB_EVENT_PATH: event })
  assert.match(out, 'with `adopt` set to `9e8d7c6` and `without` set to `pve3`')
})

test('a missing or incomplete outcome file never counts as a success', async (context) => {
  const { afterMerge } = context.github
  const broke = await announceEnding(context, 'broke-off')
  assert.match(broke.note, 'no usable outcome file: the file is empty\nissue 10 was opened\n')
  assert.match(afterMerge.issues[0]?.body ?? '', /^<!-- quorate deployment -->\n### ❌ result unknown/)
  assert.equal([afterMerge.statuses[0]?.state, afterMerge.deployments[0]?.states], ['error', ['error']])
  await announceEnding(context, 'applied', { outcome: join(context.folder, 'missing.json'), exit: '0' })
  assert.is(afterMerge.issues[0]?.state, 'open')
  const half = join(context.folder, 'half.json')
  for (const text of ['{', '{"exit":0}', '[]', 'null']) {
    await writeFile(half, text)
    await announceEnding(context, 'applied', { outcome: half })
    assert.is(afterMerge.issues[0]?.state, 'open', text)
  }
  await announceEnding(context, 'untouched')
  assert.match(afterMerge.issues[0]?.body ?? '', 'not deployed: the run ended before any host was contacted')
  await announceEnding(context, 'applied')
  assert.is(afterMerge.issues[0]?.state, 'closed', 'an issue without a lab name belongs to this lab')
})

test('issues by other authors, issues of other labs and pull requests are not touched, even with the marker', async (context) => {
  const { issues } = context.github.afterMerge
  const body = '<!-- quorate deployment of example -->\nmine'
  issues.push(
    { number: 10, title: 'a', body, state: 'open', user: { login: 'mallory' } },
    { number: 11, title: 'b', body: body.replace('example', 'other'), state: 'open', user: bot },
    { number: 12, title: 'c', body, state: 'open', user: bot, pull_request: {} },
    { number: 13, title: 'd', body: body.replace('deployment', 'drift'), state: 'open', user: bot },
  )
  const before = JSON.stringify(issues)
  await announceEnding(context, 'applied')
  assert.is(JSON.stringify(issues), before)
  await announceEnding(context, 'reverted')
  assert.is(JSON.stringify(issues.slice(0, 4)), before)
  assert.is(issues.length, 5)
})

test('only the pull request that was merged as this commit gets the comment', async (context) => {
  const { merged, comments } = context.github.afterMerge
  const at = '2026-01-01T10:00:00Z'
  merged.splice(0)
  merged.push({ number: 6, merged_at: null, merge_commit_sha: commit, commits: [commit] })
  await announceEnding(context, 'reverted')
  assert.equal(comments, [])
  merged.push(
    { number: 7, merged_at: at, merge_commit_sha: 'f'.repeat(40), commits: [commit] },
    { number: 9, merged_at: at, merge_commit_sha: commit, commits: [commit] },
  )
  await announceEnding(context, 'reverted')
  assert.equal(
    comments.map(({ issue }) => issue),
    [9],
  )
})

test('if one report fails, the others are still made, and the command exits with 4', async (context) => {
  const { github } = context
  github.fault = { fits: /^GET .*\/pulls$/, status: 502, json: { message: 'Bad gateway' } }
  const { exit, failure } = await announceEnding(context, 'reverted')
  assert.is(exit, 4)
  assert.match(failure?.what ?? '', '502 for GET')
  const { issues, statuses, deployments } = github.afterMerge
  assert.equal([issues.length, statuses.length, deployments.length], [1, 1, 1])
})

test('hostile text cannot mention users or break the Markdown of issues and comments', async (context) => {
  await announceEnding(context, 'reverted')
  await announceEnding(context, 'hostile')
  const { issues, comments } = context.github.afterMerge
  for (const { body } of [...issues, ...comments]) assertSafeMarkdown(body, 65_536)
  for (const { title } of issues) assert.not.match(title, /evil|someone/)
})

test('a dry run prints the text and makes no request', async (context) => {
  const { out } = await announceEnding(context, 'reverted', { dryRun: true })
  assert.match(out, /^### ↩️ rolled back/)
  const json = await announceEnding(context, 'reverted', { dryRun: true, json: true })
  assertContract('announce', JSON.parse(json.out))
  assert.equal(context.github.asked, [])
})

const fine = { reachable: true, why: null, commit, drift: [] }
const edited = { ...fine, drift: [{ path: '/etc/motd', kind: 'edited' as const }] }
const away = { ...fine, reachable: false, why: 'no answer' }

async function announceDrift(context: Context, hosts: DriftJsonOutput['hosts']) {
  const file = join(context.folder, 'drift.json')
  await writeFile(file, JSON.stringify({ format: 1, lab: 'example', hosts }))
  return runAnnounce(context, { drift: file })
}

test('drift opens one issue, which is updated until the drift ends and is then closed', async (context) => {
  const { issues, comments } = context.github.afterMerge
  assert.match((await announceDrift(context, { pve1: fine })).note, 'no open drift issue')
  assert.match((await announceDrift(context, { pve1: edited, pve2: fine })).note, 'issue 10 was opened')
  assert.match(
    issues[0]?.body ?? '',
    /^<!-- quorate drift of example -->\n### ⚠️ 1 file differs from what was deployed\n/,
  )
  assert.match(issues[0]?.body ?? '', '| `pve1` | `/etc/motd` | edited |')
  assert.match((await announceDrift(context, { pve1: edited, pve2: fine })).note, 'issue 10 was unchanged')
  assert.match((await announceDrift(context, { pve1: edited, pve2: edited })).note, 'issue 10 was updated')
  assert.match((await announceDrift(context, { pve1: fine, pve2: away })).note, 'issue 10 was updated')
  assert.equal([issues[0]?.state, comments], ['open', []])
  assert.match((await announceDrift(context, { pve1: fine, pve2: fine })).note, 'issue 10 was closed')
  assert.equal([issues.length, issues[0]?.state, comments[0]?.issue], [1, 'closed', 10])
  assert.match((await announceDrift(context, { pve2: away })).note, /^1 of 1 host could not be checked/)
  assert.match((await announceDrift(context, { pve1: edited })).note, 'issue 11 was opened')
})

test('hostile paths and host names stay inside their table cells', async (context) => {
  const files = hostileTexts.map((text) => ({ path: `/${text}`, kind: 'edited' as const }))
  const hosts = Object.fromEntries(
    hostileTexts.map((name) => [name, { ...away, drift: files, why: hostileTexts.join(' ') }]),
  )
  await announceDrift(context, hosts)
  assertSafeMarkdown(context.github.afterMerge.issues[0]?.body ?? '', 65_536)
})

test('an invalid drift document is refused, and the issue stays open', async (context) => {
  const { issues } = context.github.afterMerge
  await announceDrift(context, { pve1: edited })
  const file = join(context.folder, 'drift.json')
  for (const text of ['', '{}', '{"format":1,"lab":"example"}']) {
    await writeFile(file, text)
    assert.is((await runAnnounce(context, { drift: file })).exit, 4)
  }
  assert.is(issues[0]?.state, 'open')
})

test('a usage error names the missing or invalid argument', async (context) => {
  const says = async (options: Partial<AnnounceCommandOptions>, over: NodeJS.ProcessEnv = {}) => {
    const { exit, failure } = await runAnnounce(context, options, over)
    return [exit, failure?.what]
  }
  const outcome = join(context.folder, 'none.json')
  assert.equal(await says({}), [2, 'no file to report on was given'])
  assert.equal(await says({ outcome, drift: outcome }), [2, '--outcome and --drift cannot be used together'])
  assert.equal(await says({ outcome, commit: '../..' }), [2, '--commit "../.." is not a full commit hash'])
  assert.equal(await says({ outcome }, { GITHUB_REPOSITORY: 'o/../r' }), [2, '"o/../r" is not a valid repository name'])
  assert.equal(context.github.asked, [])
})

test('a failure is reported once on every pull request that a merge queue merged together', async (context) => {
  const { merged, comments } = context.github.afterMerge
  const [first, second] = ['a'.repeat(40), 'b'.repeat(40)]
  merged.push({ number: 7, merged_at: '2026-01-01T10:00:00Z', merge_commit_sha: second, commits: [first, second] })
  const [event, outcome] = [join(context.folder, 'event.json'), join(context.folder, 'outcome.json')]
  const commits = [first, second, commit].map((id) => ({ id }))
  await writeFile(event, JSON.stringify({ sender: { login: 'github-merge-queue[bot]' }, commits }))
  await writeFile(outcome, JSON.stringify(sampleEndings['reverted']?.outcome))
  assert.is((await runAnnounce(context, { outcome, commit }, { GITHUB_EVENT_PATH: event })).exit, 0)
  assert.equal(
    comments.map(({ issue }) => issue),
    [8, 7],
  )
})

for (const [status, fits] of [
  [403, /\/deployments$/],
  [404, /\/deployments$/],
  [422, /\/deployments\/\d+\/statuses$/],
] as const)
  test(`${status} from the Deployments API is only a warning`, async (context) => {
    const { github } = context
    github.fault = { fits, status, json: { message: 'Not on this plan' } }
    const result = await announceEnding(context, 'reverted')
    assert.equal([result.exit, github.afterMerge.issues.length, github.afterMerge.statuses.length], [0, 1, 1])
    assert.match(JSON.stringify(result), new RegExp(`warning: .*${status} for POST .*Not on this plan`))
  })

test('a refused commit status fails the command', async (context) => {
  context.github.fault = { fits: /\/r\/statuses\//, status: 403, json: { message: 'Forbidden' } }
  assert.is((await announceEnding(context, 'reverted')).failure?.code, 'github-refused')
})

test.run()

/**
 * End-to-end test of the workflow that runs after a merge. Runs its jobs in order against a bare repository, simulated
 * nodes and a fake GitHub.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { runAnnounceCommand } from '../../scripts/commands/announce.ts'
import type { RevertBranchState } from '../../scripts/lib/review/github/revert-branch.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../deployment/labs/git-lab.ts'
import { refuseNewWorkflowFiles, runDeployedScript } from '../workflows/deployed-script.ts'
import { startFakeGithub, type FakeGithub } from './fake-github.ts'
import { assertSafeMarkdown } from './markdown-rules.ts'
import { hostileTexts } from './reviews.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const token = 'ghs_poisonousToken'
const probe = `  probe: [{ title: it is well, run: [sh, -c, 'test -e "$QUORATE_ROOT/etc/repaired"'], withinSeconds: 1 }]\n`
const items = (isBad: boolean) =>
  `banner:\n  title: A banner\n  hosts: [nodes]\n  layer: monitoring\n  files: [/etc/motd.d/banner]\n  onChange: [{ run: ['true'] }]\n${isBad ? probe : ''}`
const labWithBanner = (text: string, isBad = false) =>
  buildGitLabFiles(['n1', 'n2'], items(isBad), { 'nodes/etc/motd.d/banner': `${text}\n` })

interface Context {
  lab: GitLab
  github: FakeGithub
}

const test = suite<Context>('after the merge')
test.before.each(async (context) => {
  context.lab = await startGitLab(labWithBanner('one'))
  context.github = await startFakeGithub(token)
  const { git, folder } = context.lab.repository
  git('init', '-q', '--bare', join(folder, 'node_modules/bare.git'))
  refuseNewWorkflowFiles(join(folder, 'node_modules/bare.git'))
  git('remote', 'add', 'origin', join(folder, 'node_modules/bare.git'))
})
test.after.each(async ({ lab, github }) => {
  await lab.close()
  await github.close()
})

/** Returns the commit that a ref points to at the origin, or an empty string if the ref does not exist. */
function at({ lab: { repository } }: Context, ref: string): string {
  return repository.git('-C', 'node_modules/bare.git', 'for-each-ref', '--format=%(objectname)', ref).trim()
}

/** Commits the files, pushes the branch, and registers the merged pull request with the fake GitHub. */
async function merge(context: Context, number: number, files: Parameters<GitLab['commit']>[0]): Promise<string> {
  const commit = await context.lab.commit(files)
  context.lab.repository.git('push', '-q', 'origin', 'main')
  const merged = { number, merged_at: '2026-01-01T10:00:00Z', merge_commit_sha: commit, commits: [commit] }
  context.github.afterMerge.merged.push(merged)
  return commit
}

/** Runs the jobs of deploy.yml. With `breaksOff`, the runner dies during the deployment and reports no result. */
async function run(context: Context, { by, breaksOff = false }: { by?: string; breaksOff?: boolean } = {}) {
  const { lab } = context
  const { git, folder } = lab.repository
  const commit = by ?? git('rev-parse', 'HEAD').trim()
  // A runner starts with a fresh clone.
  for (const ref of git('for-each-ref', '--format=%(refname)', 'refs/quorate').split('\n').filter(Boolean)) {
    git('update-ref', '-d', ref)
  }
  const script = (...args: readonly string[]) => runDeployedScript(folder, ...args)
  assert.is(script('fetch').status, 0)
  const local = (name: string) => git('for-each-ref', '--format=%(objectname)', `refs/quorate/${name}`).trim()
  const before = { deployed: local('deployed'), unfinished: local('unfinished') }
  const { exit, out } = await lab.deploy({ json: true, ...(by === undefined ? {} : { at: by }) })
  const outcome = join(folder, 'node_modules/outcome.json')
  rmSync(outcome, { force: true })
  let revert: RevertBranchState = 'none'
  if (!breaksOff) {
    writeFileSync(outcome, out)
    assert.is(script('move', 'deployed', before.deployed, local('deployed')).status, 0)
    assert.is(script('move', 'unfinished', before.unfinished, local('unfinished')).status, 0)
  }
  if (exit !== 0 && !breaksOff) {
    script('fetch')
    revert = script('revert', commit).printed as RevertBranchState
  }
  await runAnnounce(context, { outcome, commit, revert, exit: breaksOff ? '' : String(exit) })
  return { exit, revert }
}

async function runAnnounce(
  { github }: Context,
  options: Omit<Parameters<typeof runAnnounceCommand>[0], 'dryRun' | 'json'>,
) {
  const { terminal } = recordingTerminal()
  await runAnnounceCommand({ dryRun: false, json: false, ...options }, terminal, {
    GITHUB_API_URL: github.url,
    GITHUB_SERVER_URL: 'https://github.example',
    GITHUB_TOKEN: token,
    GITHUB_REPOSITORY: 'o/r',
    GITHUB_RUN_ID: '7',
  })
}

const statuses = ({ github }: Context) => github.afterMerge.statuses.map(({ sha, state }) => [sha, state])
const banner = ({ lab }: Context) => lab.read('n1', 'etc/motd.d/banner')

test('a failed deployment is reported, gets a revert branch, and blocks later commits until a manual run', async (context) => {
  const { afterMerge } = context.github
  const one = await merge(context, 1, labWithBanner('one'))
  assert.is((await run(context)).exit, 0)
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [one, ''])
  assert.equal(statuses(context), [[one, 'success']])
  assert.equal([afterMerge.issues, afterMerge.comments], [[], []])

  const two = await merge(context, 2, labWithBanner('two', true))
  assert.equal(await run(context), { exit: 3, revert: 'made' })
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [one, two])
  assert.is(banner(context), 'one\n')
  const [issue] = afterMerge.issues
  assert.match(issue?.body ?? '', '| `n1` | ↩️ rolled back |')
  assert.match(issue?.body ?? '', `compare/quorate/revert-${two.slice(0, 12)}`)
  assert.equal(
    afterMerge.comments.map((comment) => [comment.issue, comment.body]),
    [[2, issue?.body]],
  )
  const branch = `quorate/revert-${two.slice(0, 12)}`
  assert.is.not(at(context, `refs/heads/${branch}`), '')

  const words = hostileTexts
    .filter((text) => !text.includes('\u0000'))
    .join(' ')
    .replaceAll('\n', ' ')
  const hostile = `${words} $(touch owned) \`touch owned\`; touch owned`
  // This commit does not fix the failed change.
  const three = await merge(context, 3, { ...labWithBanner('two', true), 'README.md': 'Our lab\n' })
  context.lab.repository.git('commit', '-q', '--amend', '--cleanup=verbatim', '-m', hostile)
  const amended = context.lab.repository.git('rev-parse', 'HEAD').trim()
  context.lab.repository.git('push', '-q', '--force', 'origin', 'main')
  afterMerge.merged.push({ number: 3, merged_at: 'then', merge_commit_sha: amended, commits: [amended] })
  assert.is.not(three, amended)
  assert.is((await run(context)).exit, 4)
  assert.is(banner(context), 'one\n')
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [one, two])
  const waiting = afterMerge.comments.filter((comment) => comment.issue === issue?.number)
  assert.is(waiting.length, 1)
  assert.match(waiting[0]?.body ?? '', 'would also deploy 2 commits')
  for (const { body } of [...afterMerge.issues, ...afterMerge.comments]) assertSafeMarkdown(body, 65_536)
  assert.not.match(JSON.stringify(afterMerge), token)
  assert.not.ok(existsSync(join(context.lab.repository.folder, 'owned')))

  writeFileSync(join(context.lab.hosts.folder('n1'), 'etc/repaired'), '')
  writeFileSync(join(context.lab.hosts.folder('n2'), 'etc/repaired'), '')
  assert.is((await run(context, { by: amended })).exit, 0)
  assert.is(banner(context), 'two\n')
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [amended, ''])
  assert.equal(
    afterMerge.issues.map(({ state }) => state),
    ['closed'],
  )
  assert.match(afterMerge.comments.find(({ issue: number }) => number === 3)?.body ?? '', '✅ 2 applied')
  assert.equal(statuses(context).slice(1), [
    [two, 'failure'],
    [amended, 'failure'],
    [amended, 'success'],
  ])
  assert.equal(
    afterMerge.deployments.map(({ ref, states }) => [ref, states]),
    [
      [one, ['success']],
      [two, ['failure']],
      [amended, ['success']],
    ],
  )
})

test("a merged fix is deployed automatically, by a runner that has only git and the hosts' state", async (context) => {
  const { afterMerge } = context.github
  await merge(context, 1, labWithBanner('one'))
  await run(context)
  await merge(context, 2, labWithBanner('two', true))
  await run(context)
  assert.match(
    afterMerge.issues[0]?.body ?? '',
    'Fix: merge a commit that corrects the failed step (`n1:/etc/motd.d/banner',
  )
  const three = await merge(context, 3, labWithBanner('three'))
  assert.is((await run(context)).exit, 0)
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [three, ''])
  assert.equal([banner(context), afterMerge.issues[0]?.state], ['three\n', 'closed'])
})

test('a deployment that is refused before its first step does not block later commits', async (context) => {
  const { afterMerge } = context.github
  await merge(context, 1, labWithBanner('one'))
  const theirs = join(context.lab.hosts.folder('n2'), 'etc/motd.d/banner')
  mkdirSync(dirname(theirs), { recursive: true })
  writeFileSync(theirs, 'by hand\n', { mode: 0o644 })
  assert.is((await run(context)).exit, 4)
  assert.is(at(context, 'refs/quorate/unfinished'), '')
  assert.match(afterMerge.issues[0]?.body ?? '', /Later commits are not held[^]*`adopt` set to/)
  const two = await merge(context, 2, labWithBanner('by hand'))
  assert.is((await run(context)).exit, 0)
  assert.equal([at(context, 'refs/quorate/deployed'), afterMerge.issues[0]?.state], [two, 'closed'])
})

test('merging the revert branch restores the deployed state, and is not blocked', async (context) => {
  const { afterMerge } = context.github
  await merge(context, 1, labWithBanner('one'))
  await run(context)
  const two = await merge(context, 2, labWithBanner('two', true))
  await run(context)
  const { git } = context.lab.repository
  git('fetch', '-q', 'origin')
  git('merge', '-q', '--no-ff', '-m', 'back', `origin/quorate/revert-${two.slice(0, 12)}`)
  git('push', '-q', 'origin', 'main')
  const back = git('rev-parse', 'HEAD').trim()
  assert.is((await run(context)).exit, 0)
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [back, ''])
  assert.equal([banner(context), afterMerge.issues[0]?.state], ['one\n', 'closed'])
})

test('a lost runner reports an unknown result, and the next merge continues', async (context) => {
  const { afterMerge } = context.github
  const one = await merge(context, 1, labWithBanner('one'))
  await run(context)
  await merge(context, 2, labWithBanner('two'))
  await run(context, { breaksOff: true })
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [one, ''])
  assert.match(afterMerge.issues[0]?.body ?? '', '❌ result unknown')
  const three = await merge(context, 3, labWithBanner('three'))
  assert.is((await run(context)).exit, 0)
  assert.equal([at(context, 'refs/quorate/deployed'), at(context, 'refs/quorate/unfinished')], [three, ''])
  assert.is(afterMerge.issues[0]?.state, 'closed')
})

/** Merges a commit that also changes a workflow, as `quorate upgrade` does. */
async function mergeUpgrade(context: Context, number: number, files: Parameters<GitLab['commit']>[0]): Promise<string> {
  await context.lab.repository.write({ '.github/workflows/deploy.yml': `# version ${number}\n` })
  return await merge(context, number, files)
}

test('a rollback across an upgrade starts and is recorded, and a workstation continues from it', async (context) => {
  const { lab } = context
  const one = await mergeUpgrade(context, 1, labWithBanner('one'))
  const two = await mergeUpgrade(context, 2, labWithBanner('two'))
  await run(context)
  assert.is((await run(context, { by: one })).exit, 0)
  assert.equal([banner(context), at(context, 'refs/quorate/unfinished')], ['one\n', ''])
  lab.repository.git('fetch', '-q', 'origin', '+refs/quorate/*:refs/quorate/*')
  assert.not.ok([one, two].includes(lab.deployed() ?? one), 'the ref points to a marker')
  const { exit, note } = await lab.deploy()
  assert.match(note.split('\n')[0] ?? '', one.slice(0, 7))
  assert.equal([exit, lab.deployed(), banner(context)], [0, two, 'two\n'])
})

test('the revert branch of a failed upgrade keeps the workflows, and is deployed when merged', async (context) => {
  await mergeUpgrade(context, 1, labWithBanner('one'))
  await run(context)
  const two = await mergeUpgrade(context, 2, labWithBanner('two', true))
  assert.equal(await run(context), { exit: 3, revert: 'made' })
  const { repository } = context.lab
  repository.git('fetch', '-q', 'origin')
  repository.git('merge', '-q', `origin/quorate/revert-${two.slice(0, 12)}`)
  assert.is(await repository.read('.github/workflows/deploy.yml'), '# version 2\n')
  assert.is(repository.git('diff', 'refs/quorate/deployed', 'HEAD', '--', ':!.github'), '')
  repository.git('push', '-q', 'origin', 'main')
  assert.is((await run(context)).exit, 0)
  assert.is(at(context, 'refs/quorate/unfinished'), '')
})

test.run()

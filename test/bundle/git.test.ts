import { existsSync } from 'node:fs'
import { chmod, mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { openGitRepository, type GitRepository } from '../../scripts/lib/bundle/revisions/git.ts'
import { suiteWithRepository } from './temporary-repository.ts'
import { expectFailureMessage, assertRefused } from '../tools/assert-refused.ts'

const test = suiteWithRepository('git')

async function open(folder: string): Promise<GitRepository> {
  const git = await openGitRepository(folder)
  if (git === null) throw new Error('no repository')
  return git
}

test('a folder outside of any repository has no history', async ({ repository }) => {
  await rm(join(repository.folder, '.git'), { recursive: true })
  assert.is(await openGitRepository(repository.folder), null)
})

test('a repository that git cannot open is an error, and is not treated as missing', async ({ repository }) => {
  await rm(join(repository.folder, '.git'), { recursive: true })
  await repository.write({ '.git': 'no pointer\n' })
  await assertRefused(openGitRepository(repository.folder), 'git-failed', ['invalid gitfile format'], 2)
})

test('a repository without commits has no current commit and no merge base', async ({ repository }) => {
  const git = await open(repository.folder)
  assert.equal(await git.current(), { commit: null, uncommitted: false })
  assert.is(await git.mergeBase(), null)
})

test('current() returns the commit, and whether there are uncommitted changes', async ({ repository }) => {
  const commit = await repository.commit({ 'lab/lab.yaml': 'name: a\n' })
  const git = await open(repository.folder)
  assert.equal(await git.current(), { commit, uncommitted: false })
  await repository.write({ 'lab/new.yaml': '' })
  assert.equal(await git.current(), { commit, uncommitted: true })
})

test('the base is the merge base with the main branch, or HEAD on the main branch', async ({ repository }) => {
  const base = await repository.commit({ a: '1' })
  const git = await open(repository.folder)
  assert.is(await git.mergeBase(), base)
  repository.git('checkout', '-q', '-b', 'topic')
  await repository.commit({ a: '2' })
  repository.git('checkout', '-q', 'main')
  await repository.commit({ b: '1' })
  repository.git('checkout', '-q', 'topic')
  assert.is(await git.mergeBase(), base)
})

test('origin/main is preferred to the local main branch, and without either the error suggests --base', async ({
  repository,
}) => {
  const first = await repository.commit({ a: '1' })
  await repository.commit({ a: '2' })
  repository.git('update-ref', 'refs/remotes/origin/main', first)
  const git = await open(repository.folder)
  assert.is(await git.mergeBase(), first)
  repository.git('update-ref', '-d', 'refs/remotes/origin/main')
  repository.git('branch', '-q', '-m', 'trunk')
  assert.match(await expectFailureMessage(git.mergeBase()), /--base REV/)
})

test('histories without a commit in common have no base', async ({ repository }) => {
  await repository.commit({ a: '1' })
  repository.git('checkout', '-q', '--orphan', 'other')
  await repository.commit({ a: '2' })
  assert.match(await expectFailureMessage((await open(repository.folder)).mergeBase()), /no commit in common/)
})

test('branches, tags and hashes are resolved to the commit', async ({ repository }) => {
  const commit = await repository.commit({ a: '1' })
  repository.git('tag', '-a', 'v1', '-m', 'one')
  const git = await open(repository.folder)
  for (const name of ['main', 'v1', 'HEAD', commit.slice(0, 8), 'refs/heads/main'])
    assert.is(await git.resolve(name), commit)
})

for (const name of [
  '--all',
  '-h',
  '--output=pwned',
  '',
  ' ',
  'nope',
  'HEAD:a',
  'main..main',
  'main\n--all',
  '^HEAD',
  'HEAD^{tree}',
  '\0',
]) {
  test(`${JSON.stringify(name)} is refused as a revision`, async ({ repository }) => {
    await repository.commit({ a: '1' })
    await assertRefused((await open(repository.folder)).resolve(name), 'revision-not-found', [], 2)
    assert.not.ok(existsSync(join(repository.folder, 'pwned')))
  })
}

test('the deployed ref moves only if it still has the expected value', async ({ repository }) => {
  const first = await repository.commit({ a: '1' })
  const second = await repository.commit({ a: '2' })
  const git = await open(repository.folder)
  assert.is(await git.deployedCommit(), null)
  assert.is(await git.moveDeployed(first, second), false, 'there is none yet')
  assert.is(await git.moveDeployed(first, null), true)
  assert.is(await git.moveDeployed(second, null), false, 'there is one already')
  assert.is(await git.moveDeployed(second, first), true)
  assert.is(await git.moveDeployed(first, second), true, 'back')
  assert.is(await git.deployedCommit(), first)
  await repository.write({ '.git/refs/quorate/deployed.lock': '' })
  await assertRefused(git.moveDeployed(second, first), 'git-failed', ['refs/quorate/deployed'])
  assert.is(await git.deployedCommit(), first)
})

test('commitsBetween lists only commits that touch the path, with their subjects unchanged', async ({ repository }) => {
  const first = await repository.commit({ 'lab/a': '1', 'lab/*': '1' })
  await repository.commit({ b: '1' })
  await repository.write({ 'lab/a': '2' })
  repository.git('add', '--all')
  repository.git('commit', '-q', '-m', 'two  words \u001b[31mred\n\nbody')
  const git = await open(repository.folder)
  const [commit, ...more] = await git.commitsBetween(first, 'main', 'lab')
  assert.equal(commit, { commit: await git.resolve('main'), subject: 'two  words \u001b[31mred' })
  assert.equal(more, [])
  assert.equal(await git.commitsBetween('main', first, 'lab'), [])
  assert.equal(await git.commitsBetween(first, 'main', 'lab/*'), [], 'a path is not a glob')
})

test('changedPaths lists modified, deleted and untracked files below the given paths', async ({ repository }) => {
  const commit = await repository.commit({ 'renderers/a': '1', 'renderers/b': '1', 'lab/a': '1' })
  await repository.write({ 'renderers/a': '2', 'renderers/ä\n': '1', 'lab/a': '2' })
  await rm(join(repository.folder, 'renderers/b'))
  const git = await open(repository.folder)
  assert.equal((await git.changedPaths(commit, ['renderers', 'scripts'])).toSorted(), [
    'renderers/a',
    'renderers/b',
    'renderers/ä\n',
  ])
  assert.equal(await git.changedPaths(commit, ['scripts']), [])
})

test('changedAnywhere lists paths relative to the repository root, even from a subfolder', async ({ repository }) => {
  const commit = await repository.commit({ 'tools/lab/a': '1', 'scripts/a': '1', gone: '1' })
  await repository.write({ 'tools/lab/a': '2', 'scripts/ä\n': '1', 'tools/new': '1' })
  await rm(join(repository.folder, 'gone'))
  repository.git('config', 'diff.relative', 'true')
  const git = await open(join(repository.folder, 'tools'))
  assert.equal((await git.changedAnywhere(commit)).toSorted(), ['gone', 'scripts/ä\n', 'tools/lab/a', 'tools/new'])
})

test('a temporary worktree checks out the commit without running hooks, and is removed completely', async ({
  repository,
}) => {
  const commit = await repository.commit({ a: '1' })
  await repository.write({ a: '2' })
  const hook = join(repository.folder, '.git', 'hooks', 'post-checkout')
  await mkdir(join(hook, '..'), { recursive: true })
  await writeFile(hook, '#!/bin/sh\ntouch "$(git rev-parse --git-common-dir)/hooked"\n')
  await chmod(hook, 0o755)
  const git = await open(repository.folder)
  const tree = join(repository.folder, '.git', 'tree')
  await git.addWorktree(tree, commit)
  assert.is(await repository.read('.git/tree/a'), '1')
  await writeFile(join(tree, 'litter'), 'x')
  await git.removeWorktree(tree)
  assert.not.ok(existsSync(tree))
  assert.not.ok(existsSync(join(repository.folder, '.git', 'hooked')))
  assert.is(repository.git('worktree', 'list', '--porcelain').match(/^worktree/gm)?.length, 1)
  // Control: a plain git command does run the hook.
  repository.git('worktree', 'add', '--detach', tree, commit)
  assert.ok(existsSync(join(repository.folder, '.git', 'hooked')))
})

test("prefix is the folder's path from the repository root", async ({ repository }) => {
  await repository.commit({ 'sub/lab/a': '1' })
  assert.is((await open(join(repository.folder, 'sub'))).prefix, 'sub')
  assert.is((await open(repository.folder)).prefix, '')
})

test('isInHistory recognizes ancestors and squash-merged commits', async ({ repository }) => {
  const git = await open(repository.folder)
  const first = await repository.commit({ a: 'one\n' })
  repository.git('checkout', '-q', '-b', 'work')
  await repository.commit({ a: 'two\n' })
  const work = await repository.commit({ b: 'two\n' })
  repository.git('checkout', '-q', 'main')
  assert.equal(
    [await git.isInHistory(first, work), await git.isInHistory(work, first), await git.isInHistory(work, work)],
    [true, false, true],
  )
  const other = await repository.commit({ a: 'two\n' })
  assert.is(await git.isInHistory(work, other), false)
  const squashed = await repository.commit({ b: 'two\n' })
  const later = await repository.commit({ c: 'three\n' })
  assert.equal([await git.isInHistory(work, squashed), await git.isInHistory(work, later)], [true, true])
  assert.equal([await git.isInHistory('f'.repeat(40), later), await git.isInHistory('--all', later)], [false, false])
})

test('a revert is not in the history of the commit that it reverts', async ({ repository }) => {
  const git = await open(repository.folder)
  await repository.commit({ a: 'one\n' })
  const two = await repository.commit({ a: 'two\n' })
  const back = await repository.commit({ a: 'one\n' })
  assert.is(await git.isInHistory(back, two), false)
})

test.run()

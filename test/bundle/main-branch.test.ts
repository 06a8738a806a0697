/** Which checkouts count as the main branch. Uses the real git. */
import * as assert from 'uvu/assert'
import { openGitRepository } from '../../scripts/lib/bundle/revisions/git.ts'
import { findCheckedOutBranch } from '../../scripts/lib/bundle/revisions/main-branch.ts'
import { suiteWithRepository, type TemporaryRepository } from './temporary-repository.ts'

const test = suiteWithRepository('the main branch')

/** Such as "topic, not main". Null if no rule applies. */
async function describeBranch({ folder }: TemporaryRepository): Promise<string | null> {
  const branch = await findCheckedOutBranch((await openGitRepository(folder))!)
  return branch && (branch.isMain ? branch.name : `${branch.name}, not ${branch.main}`)
}

function addOrigin({ git }: TemporaryRepository, branch: string): void {
  git('remote', 'add', 'origin', '/nonexistent')
  git('update-ref', `refs/remotes/origin/${branch}`, 'HEAD')
}

test('origin/HEAD names the main branch, and origin/main does if that is missing or dangling', async ({
  repository,
}) => {
  const { git } = repository
  await repository.commit({})
  git('switch', '-c', 'stable')
  assert.is(await describeBranch(repository), null)

  addOrigin(repository, 'stable')
  assert.is(await describeBranch(repository), null)
  git('update-ref', 'refs/remotes/origin/main', 'HEAD')
  assert.is(await describeBranch(repository), 'stable, not main')

  git('remote', 'set-head', 'origin', 'stable')
  assert.is(await describeBranch(repository), 'stable')
  git('switch', 'main')
  assert.is(await describeBranch(repository), 'main, not stable')

  git('update-ref', '-d', 'refs/remotes/origin/stable')
  assert.is(await describeBranch(repository), 'main')
})

test('a detached checkout has no branch, and a tag does not hide one', async ({ repository }) => {
  const { git } = repository
  await repository.commit({})
  addOrigin(repository, 'main')
  git('switch', '-c', 'topic/main')
  git('tag', 'topic/main')
  assert.is(await describeBranch(repository), 'topic/main, not main')

  git('switch', '--detach')
  assert.is(await describeBranch(repository), null)
})

test('the main branch may have another local name, but a topic branch that tracks it is another branch', async ({
  repository,
}) => {
  const { git } = repository
  await repository.commit({})
  addOrigin(repository, 'main')
  git('switch', '-c', 'topic', 'origin/main')
  assert.is(await describeBranch(repository), 'topic, not main')

  git('branch', '-D', 'main')
  assert.is(await describeBranch(repository), 'topic')
  await repository.commit({})
  assert.is(await describeBranch(repository), 'topic, not main')

  git('branch', '-m', 'master')
  assert.is(await describeBranch(repository), 'master')
  git('branch', '--unset-upstream')
  assert.is(await describeBranch(repository), 'master, not main')
})

test.run()

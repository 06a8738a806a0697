/**
 * A commit that has exactly the lab's current files need not be rendered again. Any difference at all rules out this
 * shortcut.
 */
import { chmod, rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { doLabFilesMatchCommit } from '../../scripts/lib/bundle/revisions/deploy-target.ts'
import { openGitRepository } from '../../scripts/lib/bundle/revisions/git.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { suiteWithRepository, type TemporaryRepository } from './temporary-repository.ts'

const test = suiteWithRepository('as committed')

const files = {
  'lab/lab.yaml': 'name: ä\n',
  'lab/files/a/.hidden': 'x\n',
  'lab/.note': 'of no lab\n',
  'README.md': '#\n',
}

async function isSame({ folder }: TemporaryRepository, commit: string, lab = 'lab'): Promise<boolean> {
  const git = await openGitRepository(folder)
  if (git === null) throw new Error('no repository')
  return doLabFilesMatchCommit(git, commit, lab, readLabSourceFiles(join(folder, lab)))
}

test('the lab matches the commit if its files are equal, whatever other files changed', async ({ repository }) => {
  const commit = await repository.commit(files)
  assert.ok(await isSame(repository, commit))
  await repository.write({ 'README.md': '# other\n', 'lab/.note': 'other\n' })
  assert.ok(await isSame(repository, commit))
})

test('the comparison works for a lab at the repository root, and with SHA-256 object IDs', async ({ repository }) => {
  await rm(join(repository.folder, '.git'), { recursive: true })
  repository.git('init', '-q', '--object-format=sha256', '-b', 'main')
  assert.ok(await isSame(repository, await repository.commit({ 'lab.yaml': 'name: a\n' }), ''))
})

for (const [what, change] of [
  ['a file was edited', ({ write }) => write({ 'lab/lab.yaml': 'name: b\n' })],
  ['a hidden file below files/ was edited', ({ write }) => write({ 'lab/files/a/.hidden': 'y\n' })],
  ['a file was added', ({ write }) => write({ 'lab/networks.yaml': 'a: {}\n' })],
  ['a file was removed', ({ folder }) => rm(join(folder, 'lab/files/a/.hidden'))],
  [
    'a file became a link to the same text',
    async ({ folder, write }) => {
      await write({ 'lab/other.yaml': 'name: ä\n' })
      await rm(join(folder, 'lab/lab.yaml'))
      await symlink('other.yaml', join(folder, 'lab/lab.yaml'))
    },
  ],
] satisfies readonly (readonly [string, (repository: TemporaryRepository) => Promise<void>])[]) {
  test(`the lab does not match the commit if ${what}, even with assume-unchanged`, async ({ repository }) => {
    const commit = await repository.commit(files)
    repository.git('update-index', '--assume-unchanged', 'lab/lab.yaml', 'lab/files/a/.hidden')
    await change(repository)
    assert.is(await isSame(repository, commit), false)
  })
}

test('a changed file mode still matches the commit, but converted line endings do not', async ({ repository }) => {
  const commit = await repository.commit({ ...files, '.gitattributes': '*.yaml text eol=crlf\n' })
  await chmod(join(repository.folder, 'lab/files/a/.hidden'), 0o755)
  assert.ok(await isSame(repository, commit))
  await repository.write({ 'lab/lab.yaml': 'name: ä\r\n' })
  assert.is(await isSame(repository, commit), false)
})

test.run()

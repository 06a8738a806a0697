import { spawnSync } from 'node:child_process'
import { cpSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { repositoryRoot } from './source-tree.ts'

const test = suite<{ repository: TemporaryRepository }>('.ci/format')

test.before.each(async (context) => {
  context.repository = await createTemporaryRepository()
  const { folder } = context.repository
  cpSync(join(repositoryRoot, '.ci/format'), join(folder, '.ci/format'))
  symlinkSync(join(repositoryRoot, 'node_modules'), join(folder, 'node_modules'))
})
test.after.each(({ repository }) => repository.remove())

const ignored = { '.gitignore': 'node_modules\n' }

/** The files that .ci/format reports as unformatted. */
function complaints({ folder }: TemporaryRepository, ...words: readonly string[]): readonly string[] {
  const { status, stderr } = spawnSync(join(folder, '.ci/format'), words, { encoding: 'utf8' })
  const named = [...stderr.matchAll(/\b[a-z]+\.ts\b/g)].map(([name]) => name).toSorted()
  assert.is(status, named.length === 0 ? 0 : 1, stderr)
  return named
}

test('checks the files changed in the last commit, on the branch and in the working tree, or all with --all', async ({
  repository,
}) => {
  await repository.commit({ ...ignored, 'old.ts': 'old( )\n' })
  assert.equal(complaints(repository), ['old.ts'], 'there is no commit before')
  await repository.commit({ 'good.ts': 'good();\n' })
  assert.equal(complaints(repository), [])
  assert.equal(complaints(repository, '--all'), ['old.ts'])
  repository.git('checkout', '-q', '-b', 'other')
  await repository.commit({ 'first.ts': 'first( )\n' })
  await repository.commit({ 'second.ts': 'second();\n' })
  writeFileSync(join(repository.folder, 'third.ts'), 'third( )\n')
  assert.equal(complaints(repository), ['first.ts', 'third.ts'])
})

test.run()

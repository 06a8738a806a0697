import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import * as assert from 'uvu/assert'
import { renderWithOwnVersion } from '../../scripts/lib/bundle/revisions/render-with-own-version.ts'
import { suiteWithRepository, type TemporaryRepository } from './temporary-repository.ts'

const test = suiteWithRepository("a revision's own quorate")

/**
 * Installs the packages of an older lock file with a fake npm that runs `does`, and returns the output that it wrote to
 * the file "seen".
 */
async function seenByNpm(
  repository: TemporaryRepository,
  does: string,
  lock: string,
  files: Readonly<Record<string, string>> = {},
): Promise<readonly string[]> {
  const bin = join(repository.folder, 'bin')
  await mkdir(bin)
  await writeFile(join(bin, 'npm'), `#!/bin/sh\n${does} >seen\nmkdir node_modules\n`)
  await chmod(join(bin, 'npm'), 0o755)
  const root = join(repository.folder, 'node_modules/tree')
  await repository.write({
    'package-lock.json': '{"is":"new"}',
    'node_modules/tree/package-lock.json': lock,
    'node_modules/tree/package.json': '{"name":"quorate","type":"module"}',
    'node_modules/tree/scripts/launcher.js':
      'console.log(JSON.stringify({ format: 1, lab: "old", hosts: {}, contents: {}, secrets: {} }))',
    ...files,
  })
  const { PATH } = process.env
  process.env['PATH'] = `${bin}${delimiter}${PATH}`
  try {
    const lab = join(root, 'lab')
    const rendering = await renderWithOwnVersion({
      repoRoot: repository.folder,
      root,
      lab,
      commit: 'a'.repeat(40),
    })
    assert.is(rendering?.lab, 'old')
  } finally {
    process.env['PATH'] = PATH
  }
  const modules = join(repository.folder, 'node_modules/.cache/quorate/modules')
  const seen = await readFile(join(modules, (await readdir(modules))[0] ?? '', 'seen'), 'utf8')
  return seen.trim().split('\n')
}

test('npm gets only HOME and PATH from the environment', async ({ repository }) => {
  process.env['SOPS_AGE_KEY'] = 'a key that nobody else may see'
  try {
    const names = (await seenByNpm(repository, 'env', '{"is":"old"}')).map((line) => line.split('=')[0] ?? '')
    // The shell itself sets PWD, OLDPWD, SHLVL and _.
    assert.equal(names.filter((name) => !['PWD', 'OLDPWD', 'SHLVL', '_'].includes(name)).toSorted(), ['HOME', 'PATH'])
  } finally {
    delete process.env['SOPS_AGE_KEY']
  }
})

test('local tarballs are installed only if they are inside the repository', async ({ repository }) => {
  const packages = Object.fromEntries(
    ['file:own.tgz', 'file:../other.tgz', 'file:/etc/other.tar.gz'].map((resolved) => [resolved, { resolved }]),
  )
  const files = { 'node_modules/other.tgz': '', 'node_modules/tree/own.tgz': '' }
  assert.equal(await seenByNpm(repository, 'ls', JSON.stringify({ packages }), files), [
    'own.tgz',
    'package-lock.json',
    'package.json',
    'seen',
  ])
})

test.run()

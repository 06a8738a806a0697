/** Runs ruff on the Python files, and mypy on those that are not tests. `.ci/run` pins both versions. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { suiteWithFolder } from '../tools/folders.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { readSourceTree, repositoryRoot, type SourceFile } from './source-tree.ts'

const test = suiteWithFolder('Python files')
const testWith = (program: string) =>
  testUnlessSkipped(spawnSync(program, ['--version']).status === 0 ? null : `${program} is not installed`, test)
const [ruffTest, mypyTest] = [testWith('ruff'), testWith('mypy')]

/** These files are older than the checks. Do not add to the list. */
const unchecked = readFileSync(join(import.meta.dirname, 'unchecked-python.txt'), 'utf8')
  .trim()
  .split('\n')

function selectFiles(files: readonly SourceFile[]) {
  const linted = files
    .filter(({ path, text }) => path.endsWith('.py') || (/^#!.*python/.test(text) && !path.endsWith('.njk')))
    .map(({ path }) => path)
    .filter((path) => !unchecked.includes(path) && !path.includes('/golden/'))
  return { linted, typed: linted.filter((path) => !path.startsWith('test/')) }
}

function findings(program: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: repositoryRoot, encoding: 'utf8' })
  return status === 0 ? '' : `${program} exited with ${status}\n${stdout}${stderr}`
}

const ruff = (path: string) => findings('ruff', 'check', '--config', '.ruff.toml', '--no-cache', path)
/** Checks one file at a time, because scripts in different folders may have the same module name. */
const mypy = (path: string, cache: string) => findings('mypy', '--config-file', '.mypy.ini', '--cache-dir', cache, path)

const tree = ['.ci', '.github', 'docs', 'lab', 'renderers', 'scripts', 'test'].flatMap((folder) =>
  readSourceTree(folder),
)
const { linted, typed } = selectFiles(tree)
assert.ok(typed.length > 0, 'the search finds Python files')

test('new files are linted, and also type-checked unless they are tests', () => {
  const paths = ['renderers/acme/new.py', 'test/new.py', 'renderers/acme/golden/new.py', 'scripts/new.sh', ...unchecked]
  const files = [...paths.map((path) => ({ path, text: '' })), { path: 'scripts/tool', text: '#!/usr/bin/python3\n' }]
  assert.equal(selectFiles(files), {
    linted: ['renderers/acme/new.py', 'test/new.py', 'scripts/tool'],
    typed: ['renderers/acme/new.py', 'scripts/tool'],
  })
})

test('the list of unchecked files names only files that exist', () => {
  assert.equal(
    unchecked.filter((name) => !tree.some(({ path }) => path === name)),
    [],
  )
})

ruffTest('ruff reports an unused import, and the repository passes', ({ folder }) => {
  writeFileSync(join(folder, 'planted.py'), 'import os\n')
  assert.match(ruff(join(folder, 'planted.py')), 'F401')
  assert.is(linted.map(ruff).join(''), '')
})

mypyTest('mypy reports a missing annotation except in imported files, and the repository passes', ({ folder }) => {
  writeFileSync(join(folder, 'old.py'), 'def double(x):\n    return 2 * x\n')
  writeFileSync(join(folder, 'planted.py'), 'import old\nold.double(1)\ndef halve(x):\n    return x / 2\n')
  assert.match(mypy(join(folder, 'planted.py'), folder), /planted\.py:3: .*no-untyped-def.*\nFound 1 error/)
  assert.is(typed.map((path) => mypy(path, folder)).join(''), '')
})

test.run()

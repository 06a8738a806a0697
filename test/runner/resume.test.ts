import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { oneFailure } from './counts.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { readSuiteProgress, type ResumeOptions } from './resume.ts'

const test = suiteWithFolder('the results of slow suites')
const good = { passed: 2, failed: 0, skipped: 0 }
const names = ['a', 'b', 'c']
const tests = new Map(names.map((name) => [name, `test/${name}.test.ts`]))

function createCheckout(folder: string) {
  const root = join(folder, 'checkout')
  mkdirSync(root)
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.org']
  const git = (...args: string[]) => execFileSync('git', [...identity, ...args], { cwd: root, encoding: 'utf8' }).trim()
  const edit = (text: string, file = 'code') => {
    mkdirSync(dirname(join(root, file)), { recursive: true })
    writeFileSync(join(root, file), text)
  }
  const commit = (text: string) => {
    edit(text)
    git('add', '.')
    git('commit', '-qm', text)
    return git('rev-parse', 'HEAD')
  }
  const open = (options: ResumeOptions = {}, env = {}) =>
    readSuiteProgress('suite', tests, options, root, { XDG_STATE_HOME: folder, ...env })
  git('init', '-q')
  for (const file of tests.values()) edit('', file)
  return { root, git, edit, commit, open, first: commit('first') }
}

test('the next run continues with the files that did not run, and then retries the failures', ({ folder }) => {
  const { open, first, git } = createCheckout(folder)
  open().record('a', oneFailure, 3)
  open().record('b', good, 61.4)
  const { pending, earlier, status } = open()
  assert.equal([pending, earlier], [['c', 'a'], good])
  assert.match(status, new RegExp(`^failed .* a\npassed +${first.slice(0, 8)} +61 s +b\nnot run +c\n$`))
  assert.equal(open({ again: true }).pending, names)
  assert.is(git('status', '--porcelain', '--ignored'), '')
})

test('a file is not done if it skipped a test, ran none, or failed after it had passed', ({ folder }) => {
  const { open } = createCheckout(folder)
  open().record('a', { ...good, skipped: 1 }, 1)
  open().record('b', { ...good, passed: 0 }, 1)
  open().record('c', good, 1)
  open().record('c', oneFailure, 1)
  assert.equal(open().pending, names)
})

test('a result does not count for other code, or for another selection of tests', ({ folder }) => {
  const { open, edit, commit } = createCheckout(folder)
  open({}, { QUORATE_VM_ONLY: 'sysctl' }).record('a', good, 1)
  assert.equal(open().pending, names)
  for (const change of [() => edit('edited'), () => edit('1', 'new'), () => edit('2', 'new'), () => commit('second')]) {
    open().record('a', good, 1)
    assert.equal(open().pending, ['b', 'c'])
    change()
    assert.equal(open().pending, names)
  }
})

test('a result counts for the same content, whatever its commit', ({ folder }) => {
  const { open, edit, commit, git } = createCheckout(folder)
  edit('second')
  open().record('a', good, 7)
  commit('second')
  git('commit', '-q', '--amend', '-m', 'Another subject')
  assert.equal(open().pending, ['b', 'c'])
  commit('third')
  git('revert', '--no-edit', 'HEAD')
  assert.equal([open().pending, [...open().seconds]], [['b', 'c'], [['a', 7]]])
})

test('an edit of a page or a test file discards only the results that depend on it', ({ folder }) => {
  const { open, edit } = createCheckout(folder)
  edit("import { steps } from './tools/steps.ts'", 'test/a.test.ts')
  edit("runProgram('inside.ts')", 'test/tools/steps.ts')
  edit("readPage('guides/guests.md')", 'test/programs/inside.ts')
  edit("import { readSourceTree } from './source-tree.ts'", 'test/c.test.ts')
  const discardedBy = (file: string) => {
    const run = open()
    for (const name of names) run.record(name, good, 1)
    edit('edited', file)
    return open().pending.join(' ')
  }
  const expected = {
    'docs/guides/guests.md': 'a c',
    'docs/guides/other-guests.md': 'c',
    'CHANGELOG.md': 'c',
    'test/b.test.ts': 'b c',
    'test/runner/slow-durations.json': '',
    'docs/examples/demo/lab.yaml': 'a b c',
    'test/tools/unrelated.ts': 'a b c',
  }
  assert.equal(Object.fromEntries(Object.keys(expected).map((file) => [file, discardedBy(file)])), expected)
})

test('a result does not count if the code changed during the run, or is not in git', ({ folder }) => {
  const { open, edit, root } = createCheckout(folder)
  const run = open()
  edit('edited')
  run.record('a', good, 1)
  assert.equal(open().pending, names)
  edit('first')
  assert.equal(open().pending, names)
  rmSync(join(root, '.git'), { recursive: true })
  open().record('a', good, 1)
  assert.equal(open().pending, names)
})

test('--since accepts the results of that commit and later ones', ({ folder }) => {
  const { open, commit, git, first } = createCheckout(folder)
  open().record('a', good, 1)
  const second = commit('second')
  open().record('b', good, 1)
  commit('third')
  assert.equal(open({ since: first }).pending, ['c'])
  assert.equal(open({ since: second }).pending, ['a', 'c'])
  git('checkout', '-q', first)
  assert.throws(() => open({ since: second }), /is not a commit of this branch/)
})

test('a truncated line in the results file does not affect other results', ({ folder }) => {
  const { open } = createCheckout(folder)
  open().record('a', good, 1)
  appendFileSync(join(folder, 'quorate/test-results/suite.jsonl'), '\n{"name":"b","comm')
  open().record('c', good, 1)
  assert.equal(open().pending, ['b'])
})

test.run()

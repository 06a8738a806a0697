import { execFile } from 'node:child_process'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { withTempFolder } from '../tools/folders.ts'

const head = `import { test } from 'uvu'\n`
const good = `${head}test('a', () => {})\ntest.run()\n`

/** Runs test/run.ts on a folder with these test files, and returns its exit code and last line of output. */
async function outcomeOf(
  files: Readonly<Record<string, string>>,
  ...args: readonly string[]
): Promise<readonly [number, string]> {
  return await withTempFolder(async (folder) => {
    symlinkSync(join(repositoryRoot, 'node_modules'), join(folder, 'node_modules'))
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true })
      writeFileSync(join(folder, name), text)
    }
    return await new Promise((resolve) => {
      const words = nodeTypeScriptArgs(join(repositoryRoot, 'test/run.ts'), '--dir', folder, ...args)
      execFile(process.execPath, words, { cwd: repositoryRoot, timeout: 300_000 }, (error, stdout) => {
        const last = error?.killed === true ? 'it never ended' : stdout.trimEnd().split('\n').at(-1)
        resolve([error === null ? 0 : Number(error.code), last ?? ''])
      })
    })
  })
}

test('a passing suite exits with 0, and the last line has the counts', async () => {
  assert.equal(await outcomeOf({ 'a.test.ts': good }), [0, '1 passed, 0 failed, 0 skipped'])
})

test('a file whose tests are all skipped fails only with --no-skips', async () => {
  const files = { 'a.test.ts': `${head}test.skip('a', () => {})\ntest.run()\n` }
  assert.equal(await outcomeOf(files), [0, '0 passed, 0 failed, 1 skipped'])
  assert.equal(await outcomeOf(files, '--no-skips'), [1, '0 passed, 1 failed, 1 skipped'])
})

const failing: Readonly<Record<string, readonly [files: Readonly<Record<string, string>>, last: string]>> = {
  'a test that throws an Error': [
    { 'a.test.ts': `${head}test('a', () => { throw new Error('x') })\ntest.run()\n` },
    '0 passed, 1 failed, 0 skipped',
  ],
  'a file that defines its test only under a condition': [
    { 'a.test.ts': good, 'b.test.ts': `${head}if (process.pid < 0) test('b', () => {})\ntest.run()\n` },
    '1 passed, 1 failed, 0 skipped',
  ],
  'a before hook that throws': [
    { 'a.test.ts': `${head}test.before(() => { throw new Error('x') })\ntest('a', () => {})\ntest.run()\n` },
    '0 passed, 1 failed, 0 skipped',
  ],
  'a test that throws a string': [
    { 'a.test.ts': `${head}test('a', () => { throw 'x' })\ntest('b', () => {})\ntest.run()\n` },
    '0 passed, 2 failed, 0 skipped',
  ],
  'a test that rejects with a string': [
    { 'a.test.ts': `${head}test('a', () => Promise.reject('x'))\ntest('b', () => {})\ntest.run()\n` },
    '0 passed, 2 failed, 0 skipped',
  ],
  'a file without .run() among good ones': [
    { 'a.test.ts': `${head}test('a', () => {})\n`, 'b.test.ts': good },
    '2 passed, 1 failed, 0 skipped',
  ],
  'a file that throws when it is loaded': [
    { 'a.test.ts': `throw new Error('x')\n`, 'b.test.ts': good },
    '0 passed, 1 failed, 0 skipped',
  ],
  'a test that fails and leaves a timer running': [
    { 'a.test.ts': `${head}test('a', () => { setInterval(() => {}, 1000); throw new Error('x') })\ntest.run()\n` },
    '0 passed, 1 failed, 0 skipped',
  ],
  'a test that never ends': [
    { 'a.test.ts': `${head}test('a', () => new Promise(() => {}))\ntest.run()\n` },
    '0 passed, 1 failed, 0 skipped',
  ],
  'a folder without a test file': [{ 'a.ts': good }, '0 passed, 1 failed, 0 skipped'],
}

for (const [what, [files, last]] of Object.entries(failing)) {
  test(`${what} fails the run`, async () => {
    const [exit, line] = await outcomeOf(files)
    assert.is.not(exit, 0)
    assert.is(line, last)
  })
}

test('the test of the real ZeroTier daemon may be skipped even with --no-skips', async () => {
  const files = { 'rehearsal/machines/zerotier.test.ts': `${head}test.skip('a', () => {})\ntest.run()\n` }
  assert.equal(await outcomeOf(files, '--no-skips'), [0, '0 passed, 0 failed, 1 skipped'])
})

test('a skipped test is counted, and fails the run with --no-skips', async () => {
  const files = { 'a.test.ts': `${head}test('a', () => {})\ntest.skip('b', () => {})\ntest.run()\n` }
  assert.equal(await outcomeOf(files), [0, '1 passed, 0 failed, 1 skipped'])
  assert.equal(await outcomeOf(files, '--no-skips'), [1, '1 passed, 1 failed, 1 skipped'])
})

test('a pattern that matches no file fails the run', async () => {
  assert.equal(await outcomeOf({ 'a.test.ts': good }, 'nothing-like-it'), [1, '0 passed, 1 failed, 0 skipped'])
  assert.equal(await outcomeOf({ 'a.test.ts': good }, 'a.test', 'nothing-like-it'), [
    1,
    '1 passed, 1 failed, 0 skipped',
  ])
})

test('several patterns select the files that match any of them', async () => {
  const files = { 'a.test.ts': good, 'b.test.ts': good, 'c.test.ts': good }
  assert.equal(await outcomeOf(files, 'a.test', 'c.test'), [0, '2 passed, 0 failed, 0 skipped'])
})

test('a whole path selects only that file', async () => {
  const files = { 'a.test.ts': good, 'more/a.test.ts': good }
  assert.equal(await outcomeOf(files, 'a.test.ts'), [0, '1 passed, 0 failed, 0 skipped'])
})

test.run()

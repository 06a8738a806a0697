import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import type { TestCounts } from './counts.ts'

const test = suiteWithFolder('the runner of the suites')
const { scripts } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8')) as {
  scripts: Record<string, string>
}
const scriptArgs = (name: string) => scripts[name]?.split(' ').slice(1) ?? []

/** Runs Node.js with `folder` as the place of the records, and as the first folder in the PATH. */
function runNode(folder: string, ...args: readonly string[]) {
  const env = { ...process.env, XDG_STATE_HOME: folder, PATH: `${folder}:${process.env['PATH']}` }
  const { status, stdout } = spawnSync(process.execPath, args, { cwd: repositoryRoot, env, encoding: 'utf8' })
  return { stdout, end: [status, stdout.trimEnd().split('\n').at(-1)] }
}

test('npm test runs the static checks and the files that match, and a failed check is one failure', ({ folder }) => {
  writeFileSync(join(folder, 'npm'), '#!/bin/sh\necho "npm $*"; exit 2\n', { mode: 0o755 })
  const { stdout, end } = runNode(folder, ...scriptArgs('test'), 'runner/summary')
  assert.match(stdout, 'npm run -s test:static\n')
  assert.equal(end, [1, '2 passed, 1 failed, 0 skipped'])
})

test('a pattern that matches no file of the suite fails the run', ({ folder }) => {
  const { end } = runNode(folder, ...scriptArgs('test:long'), 'definition/ip-address', 'nothing-like-it')
  assert.equal(end, [1, '0 passed, 1 failed, 0 skipped'])
})

test('test:long records each file of a batch with its own counts', ({ folder }) => {
  const files = ['bundle/canonical.test.ts', 'definition/ip-address.test.ts']
  const { end } = runNode(folder, ...scriptArgs('test:long'), ...files)
  const lines = readFileSync(join(folder, 'quorate/test-results/long.jsonl'), 'utf8').trim().split('\n')
  const results = lines.map((line) => JSON.parse(line) as { name: string; counts: TestCounts })
  assert.equal(results.map(({ name }) => name).toSorted(), files)
  const passed = results.reduce((sum, { counts }) => sum + counts.passed, 0)
  assert.equal(end, [0, `${passed} passed, 0 failed, 0 skipped`])
})

test('a process fails if it writes no results, or exits with an error after writing good ones', ({ folder }) => {
  const endAfter = (launch: string) => {
    const code = `import { writeFileSync } from 'node:fs'; import { runSuite } from './test/runner/run-suite.ts'
      await runSuite('vm', ['real-boots.test.ts'], async (argv) => { ${launch} })`
    return runNode(folder, ...nodeTypeScriptArgs('--eval', code)).end
  }
  const good = `writeFileSync(argv.at(-2), '{ "counts": { "passed": 3, "failed": 0, "skipped": 0 }, "files": [] }')`
  assert.equal(endAfter('return 0'), [1, '0 passed, 1 failed, 0 skipped'])
  assert.equal(endAfter(`${good}; return null`), [1, '3 passed, 1 failed, 0 skipped'])
})

test('the Proxmox VE files with one node run in pairs, and the others alone', ({ folder }) => {
  const code = `import { setTimeout } from 'node:timers/promises'; import { runSuite } from './test/runner/run-suite.ts'
    const running = new Set()
    await runSuite('proxmox', ['life', 'downtime', 'realms', 'status', 'month'], async (_argv, _print, [file]) => {
      console.log('starts', file, running.add(file).size)
      await setTimeout(200)
      running.delete(file)
    })`
  const { stdout } = runNode(folder, ...nodeTypeScriptArgs('--eval', code))
  const starts = [...stdout.matchAll(/^starts (\w+)\.test\.ts (\d)$/gm)].map(([, name, count]) => `${name} ${count}`)
  assert.equal(starts.slice(0, 2), ['month 1', 'realms 2'])
  assert.match(starts[2] ?? '', /^status [12]$/)
  assert.equal(starts.slice(3), ['downtime 1', 'life 1'])
})

test.run()

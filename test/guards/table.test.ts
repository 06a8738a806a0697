/** The table of planted faults matches the source and the tests. `npm run test:guards` plants the faults. */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isExhaustiveRun } from '../tools/cases.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { readDeploymentSources } from './refusals.ts'
import { resolveGuardTable, type GuardTable } from './resolve-table.ts'
import { table } from './table.ts'

const { faults, problems } = resolveGuardTable(table, readDeploymentSources())

test('every refusal of the deployment has a row in guards/table.ts, and every row matches one place', () => {
  assert.equal(problems, [])
})

test('every row in guards/table.ts names a test that exists', () => {
  const missing = faults.filter(({ testFile, testName }) => {
    const path = join(import.meta.dirname, '..', testFile)
    return !existsSync(path) || !readFileSync(path, 'utf8').includes(testName)
  })
  assert.equal(
    missing.map(({ testFile, testName }) => `${testFile}: ${testName}`),
    [],
  )
})

// It takes about ten minutes, so only `npm run test:long` runs it.
if (isExhaustiveRun) {
  test('every planted fault makes the test of its row fail', () => {
    const { QUORATE_EVERY_CASE: _, ...env } = process.env
    const run = nodeTypeScriptArgs(join(import.meta.dirname, 'run.ts'), '--again')
    const { status, stdout, stderr } = spawnSync(process.execPath, run, { env, encoding: 'utf8' })
    assert.is(status, 0, stdout + stderr)
  })
}

const gate = `// We throw a FailureError here.
export function gate(votes: number) {
  refuseLate()
  if (votes < 2)
    throw stop('no quorum')
  if (votes < 3) throw stop('no spare vote')
  try {
    count()
  } catch (error) {
    throw error
  }
  throw new Error('a bug')
}
`
const arm = `# It may refuse to arm.
verb_arm() {
  check_fence
  start_timer || refuse timer 'no timer'
}
`
const sources = new Map([
  ['gate.ts', gate],
  ['arm.sh', arm],
])
const complete: GuardTable = {
  'gate.ts': [
    ['gate: refuseLate', 'gate', 'is late'],
    ['gate: votes < 2', 'gate', 'has no quorum'],
    ['gate: no spare vote', 'a reason'],
  ],
  'arm.sh': [
    ['verb_arm', 'arm', 'has no timer'],
    ['verb_arm: «check_fence»', 'arm', 'is fenced'],
  ],
}

test('a row finds its guard by function and text', () => {
  const resolved = resolveGuardTable(complete, sources)
  assert.equal([resolved.problems, resolved.untested], [[], 1])
  assert.equal(
    resolved.faults.map(({ file, at }) => sources.get(file)?.slice(at).split('\n')[0]),
    ['refuseLate()', "throw stop('no quorum')", "refuse timer 'no timer'", 'check_fence'],
  )
})

test('a refusal without a row is reported, but not a comment, a rethrow or a bug', () => {
  assert.equal(resolveGuardTable({}, sources).problems, [
    'gate.ts: this refusal in gate has no row: refuseLate()',
    "gate.ts: this refusal in gate has no row: if (votes < 2) throw stop('no quorum')",
    "gate.ts: this refusal in gate has no row: if (votes < 3) throw stop('no spare vote')",
    "arm.sh: this refusal in verb_arm has no row: start_timer || refuse timer 'no timer'",
  ])
})

test('a row that matches no place, or several, is reported', () => {
  const rows = [...(complete['gate.ts'] ?? []), ['gate: votes < 9', 'a reason'], ['gate: stop', 'a reason']] as const
  assert.equal(resolveGuardTable({ ...complete, 'gate.ts': rows }, sources).problems, [
    'gate.ts: the row "gate: votes < 9" matches 0 places',
    'gate.ts: the row "gate: stop" matches 2 places',
  ])
})

test.run()

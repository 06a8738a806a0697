/** The table of planted faults matches the source and the tests. `npm run test:guards` plants the faults. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { resolveGuardTable, type GuardTable } from './resolve-table.ts'
import { table } from './table.ts'

const { faults, problems } = resolveGuardTable(table)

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
const gateFile = { path: 'scripts/lib/step/gate.ts', text: gate }
const armFile = { path: 'scripts/lib/arm.sh', text: arm }
const sources = [gateFile, armFile]
const empty: GuardTable = { tested: {}, untested: [], exemptFolders: [] }
const complete: GuardTable = {
  tested: {
    gate: [
      ['gate: refuseLate', 'is late'],
      ['gate: votes < 2', 'has no quorum'],
    ],
    arm: [
      ['verb_arm', 'has no timer'],
      ['verb_arm: «check_fence»', 'is fenced'],
    ],
  },
  untested: [['gate: no spare vote', 'a reason']],
  exemptFolders: [],
}

/** The problems of the complete table with further rows. */
function problemsWith(guards: readonly string[], files = sources): readonly string[] {
  const untested = [...complete.untested, ...guards.map((guard) => [guard, 'a reason'] as const)]
  return resolveGuardTable({ ...complete, untested }, files).problems
}

test('a row finds its guard by function and text, wherever its file is', () => {
  for (const path of [gateFile.path, 'scripts/cli/moved.ts']) {
    const resolved = resolveGuardTable(complete, [{ path, text: gate }, armFile])
    assert.equal(resolved.problems, [])
    assert.equal(
      resolved.faults.map(({ file, at }) => [file, (file === path ? gate : arm).slice(at).split('\n')[0]]),
      [
        [path, 'refuseLate()'],
        [path, "throw stop('no quorum')"],
        [armFile.path, "refuse timer 'no timer'"],
        [armFile.path, 'check_fence'],
      ],
    )
  }
})

test('a refusal without a row is reported, but not a comment, a rethrow or a bug', () => {
  assert.equal(resolveGuardTable(empty, sources).problems, [
    'scripts/lib/step/gate.ts: this refusal in gate has no row: refuseLate()',
    "scripts/lib/step/gate.ts: this refusal in gate has no row: if (votes < 2) throw stop('no quorum')",
    "scripts/lib/step/gate.ts: this refusal in gate has no row: if (votes < 3) throw stop('no spare vote')",
    "scripts/lib/arm.sh: this refusal in verb_arm has no row: start_timer || refuse timer 'no timer'",
  ])
})

test('a row that matches no place, or several, is reported', () => {
  assert.equal(problemsWith(['gate: votes < 9', 'gate: stop']), [
    'the row "gate: votes < 9" matches nothing: correct its function name or its text',
    'the row "gate: stop" matches 2 places in scripts/lib/step/gate.ts: add text that only one of them has',
  ])
})

test('a number chooses between the matches in one file, but not between files', () => {
  assert.equal(problemsWith(['gate: stop #2']), [])
  const namesake = { path: 'scripts/other.ts', text: `function gate() {\n  throw stop('closed')\n}\n` }
  assert.equal(problemsWith(['gate: stop #2'], [...sources, namesake]), [
    'the row "gate: stop #2" matches 3 places in scripts/lib/step/gate.ts and scripts/other.ts: add text that only one of them has',
  ])
})

test('a refusal in an exempt folder needs a row only if its file has one', () => {
  const exempt = { ...empty, exemptFolders: ['step'] }
  assert.equal(resolveGuardTable(exempt, [gateFile]).problems, [])
  assert.is(resolveGuardTable({ ...exempt, untested: complete.untested }, [gateFile]).problems.length, 2)
})

test('an exempt folder that does not exist is reported', () => {
  assert.equal(resolveGuardTable({ ...complete, exemptFolders: ['gone'] }, sources).problems, [
    'the exempt folder scripts/lib/gone/ does not exist',
  ])
})

test.run()

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { failed, FailureError, reasonOf, asFailure, reworded } from '../../scripts/lib/failure.ts'
import { readSourceTree } from './source-tree.ts'
import { formatCliError } from '../../scripts/quorate.ts'

const sources = readSourceTree('scripts', /\.ts$/)

function listFilesWith(pattern: RegExp): readonly string[] {
  return sources.filter(({ text }) => pattern.test(text)).map(({ path }) => path)
}

test('a failure is created by the functions of failure.ts, unless an outcome has recorded it', () => {
  const constructorCall = /new FailureError\((?!\w+\.failure,)/
  assert.match('throw new FailureError({ code, what }, 4)', constructorCall)
  assert.not.match('throw new FailureError(outcome.failure, outcome.exit)', constructorCall)
  assert.equal(listFilesWith(constructorCall), ['scripts/lib/failure.ts'])
})

test('no command formats its own JSON document', () => {
  const ownJson = /JSON\.stringify\(.*(?:, null, 2\)|\)\}\\n`)|\.out\(\s*`?(?:\$\{)?JSON\./
  for (const line of [
    'JSON.stringify(report, null, 2)',
    '`${JSON.stringify(report)}\\n`',
    'terminal.out(JSON.stringify(a))',
  ])
    assert.match(line, ownJson)
  // The rehearsal's child process sends messages to its parent, not to the user.
  assert.equal(
    listFilesWith(ownJson).filter((path) => /^scripts\/(?:cli|commands)\//.test(path)),
    ['scripts/cli/print-result.ts', 'scripts/cli/rehearse-process.ts'],
  )
})

test('no command lays out a failure or a line of progress itself', () => {
  assert.equal(listFilesWith(/['`] {2}next:? |also refused:/), ['scripts/lib/review/text/error-text.ts'])
  assert.equal(listFilesWith(/toTimeString|toISOString\(\)\.slice\(11/), ['scripts/lib/review/text/deployment-text.ts'])
})

test("a host's text in an error can neither move the cursor nor start a line", () => {
  const error = failed('command-failed', 'pve1', { what: 'a\x1B[2J\nerror: b', now: 'c\nd', next: 'run:\ne' })
  assert.is(
    formatCliError(error, false).text,
    'error: a\uFFFD[2J\n        error: b\n  where pve1\n  now   c\uFFFDd\n  next  run:\n        e\n',
  )
})

const words = { what: 'it broke', now: 'it is broken', next: 'repair it' }

test('a reworded failure keeps its code, its exit code, its host and its cause', () => {
  const original = failed('lease-lost', 'pve1', { ...words, exit: 5, host: 'pve1' })
  const { failure, exit, host, cause } = reworded(original, { now: 'it is gone' })
  assert.equal(failure, { code: 'lease-lost', where: 'pve1', ...words, now: 'it is gone' })
  assert.equal([exit, host], [5, 'pve1'])
  assert.is(cause, original)
})

test('a catch lets a bug through, and reasonOf also the loss of the lease', () => {
  const lost = failed('lease-lost', 'pve1', { ...words, exit: 5 })
  for (const handle of [asFailure, reasonOf]) assert.throws(() => handle(new TypeError('a bug')), /a bug/)
  assert.is(asFailure(lost), lost)
  assert.throws(
    () => reasonOf(lost),
    (error: unknown) => error instanceof FailureError && error.exit === 5,
  )
  assert.is(reasonOf(failed('command-failed', 'pve1', words)), 'it broke')
})

test.run()

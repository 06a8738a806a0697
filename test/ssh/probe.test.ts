import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import type { TabSeparatedFields } from '../../scripts/lib/hosts/script-call.ts'
import { matchRegexWithTimeout } from '../../scripts/lib/hosts/regex-timeout.ts'
import { runBatchedCommands } from '../../scripts/lib/hosts/probe.ts'
import { describeProbeFailure } from '../../scripts/lib/hosts/probe-failure.ts'
import type { Session } from '../../scripts/lib/hosts/session.ts'
import { createLocalHost } from '../deployment/local-host.ts'
import { useAndClose } from '../tools/closing.ts'
import { fakeSession } from '../deployment/raw-calls.ts'
import { assertFailure } from '../tools/assert-refused.ts'

for (const [title, records] of [
  ['no exit code', [['ran', '0', '', '0', '0']]],
  ['a non-numeric exit code', [['ran', '0', 'ok', '0', '0']]],
  ['no output length', [['ran', '0', '0', '', '0']]],
  ['missing output', [['ran', '0', '0', '3', '0']]],
  [
    'more output than its length says',
    [
      ['ran', '0', '0', '3', '0'],
      ['said', 'd29yZA=='],
    ],
  ],
  ['a record without fields', [['ran']]],
  ['too few results', []],
  [
    'too many results',
    [
      ['ran', '0', '0', '0', '0'],
      ['ran', '1', '0', '0', '0'],
    ],
  ],
] as const) {
  test(`a probe reply with ${title} is reported as malformed`, async () => {
    try {
      await runBatchedCommands(
        'n1',
        fakeSession(() => Promise.resolve({ records, refused: null })),
        [['true']],
      )
      assert.unreachable()
    } catch (error) {
      assert.instance(error, FailureError)
      assertFailure((error as FailureError).failure, 'malformed-reply', ['n1'])
    }
  })
}

test("a command's output is truncated between words, so that no partial secret is shown", () => {
  const probe = { title: 'reads', run: ['x'], exit: [0], withinSeconds: 0 }
  const said = (stderr: string) => describeProbeFailure(probe, { exit: 1, stdout: '', stderr }) ?? ''
  assert.not.match(said(`${'word '.repeat(39)}s3cret-s3cret`), 's3cr')
  assert.match(said(`${'word '.repeat(39)}s3cret-s3cret`), 'word …')
  assert.not.match(said('s3cret'.repeat(40)), 's3cret')
})

/** A fake session that echoes each command's arguments and records the calls. */
function echo(): { readonly session: Session; readonly calls: (readonly [string, number])[] } {
  const calls: (readonly [string, number])[] = []
  const ask = (host: string, _verb: string, _args: TabSeparatedFields, input: readonly TabSeparatedFields[]) => {
    calls.push([host, input.length])
    const words = input.map((line) => line.slice(1).join(' '))
    const records = words.map((said, index) => ['ran', String(index), '0', String(said.length), '0'])
    const all = Buffer.from(words.join('')).toString('base64')
    return Promise.resolve({ records: [...records, ['said', all]], refused: null })
  }
  return { session: fakeSession(ask), calls }
}

test('concurrent probes of a host share one call, each command runs once, and each caller gets its own results', async () => {
  const { session, calls } = echo()
  const said = async (host: string, ...runs: readonly string[]) =>
    (
      await runBatchedCommands(
        host,
        session,
        runs.map((run) => run.split(' ')),
      )
    ).map(({ stdout }) => stdout)
  const all = await Promise.all([said('n1', 'a 1', 'b 2'), said('n2', 'b 2'), said('n1', 'b 2', 'c 3', 'a 1')])
  assert.equal(all, [['a 1', 'b 2'], ['b 2'], ['b 2', 'c 3', 'a 1']])
  assert.equal(
    calls.toSorted(([a], [b]) => (a < b ? -1 : 1)),
    [
      ['n1', 3],
      ['n2', 1],
    ],
  )
  assert.equal(await said('n1', 'a 1'), ['a 1'])
  assert.is(calls.length, 3, 'results are not cached')
})

test('a pattern with catastrophic backtracking times out, and the failure says so', () => {
  const probe = { title: 'it is a word', run: ['x'], exit: [0], stdout: '^(a+)+$', withinSeconds: 0 }
  const said = (stdout: string) => describeProbeFailure(probe, { exit: 0, stdout, stderr: '' })
  assert.is(said('aaa\n'), null)
  assert.is(said('b\n'), 'expected "it is a word", but x printed "b", which does not match /^(a+)+$/')
  assert.match(said('') ?? '', 'but x printed nothing, which')
  assert.match(said('1\n2\n3\n4\n') ?? '', 'but x printed "… | 2 | 3 | 4", which')
  assert.match(said(`${'a'.repeat(40)}!`) ?? '', 'takes more than a second')
})

test('a pattern is not blamed for a second in which the process did not run', () => {
  let stalls = 1
  const match = (expression: RegExp, text: string) => {
    const found = expression.test(text)
    if (stalls-- > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000)
    return found
  }
  assert.is(matchRegexWithTimeout('^Quorate:\\s+Yes', 'gm', `${'-'.repeat(400)}\nQuorate: Yes\n`, match), true)
})

test('a failed probe quotes standard error if there is any, and otherwise the lines that match "quote"', () => {
  const probe = { title: 'all vote', run: ['x'], exit: [0], stdout: '^votes 3$', quote: '^votes.*', withinSeconds: 0 }
  const said = (exit: number, stdout: string, stderr = '') => describeProbeFailure(probe, { exit, stdout, stderr })
  assert.is(said(0, 'votes 3\nbye\n'), null)
  assert.is(said(0, 'votes\t 2\nbye\n'), 'expected "all vote", but x printed "votes 2"')
  assert.is(said(0, 'bye\n'), 'expected "all vote", but x printed "bye"')
  assert.is(said(2, 'votes 1\nbye\n'), 'expected "all vote", but x exited with 2 (votes 1)')
  assert.is(said(1, 'votes 1\n', 'no daemon\n'), 'expected "all vote", but x exited with 1 (no daemon)')
  assert.match(said(0, 'votes 2\n'.repeat(1000)) ?? '', /^.{400,450} …"$/)
})

test('every argument of a command arrives unchanged, even if it is empty or has several lines', () =>
  useAndClose(createLocalHost(), async (host) => {
    const words = ['', 'a\tb', 'two\nlines\n', 'base64:', 'base64:eA==', '$HOME "\'', '']
    const [plain, odd] = await runBatchedCommands('host', host.session, [
      ['printf', '<%s>', 'plain'],
      ['printf', '<%s>', ...words],
    ])
    assert.equal([plain?.stdout, odd?.stdout], ['<plain>', words.map((word) => `<${word}>`).join('')])
  }))

test('a pattern that cannot backtrack gets no timeout, however slow the machine is', () => {
  const busy = () => {
    for (const end = performance.now() + 1100; performance.now() < end;);
    return 'done'
  }
  const long = 'x'.repeat(1000)
  assert.is(matchRegexWithTimeout('comment "lets in 6e77"', 'm', long, busy), 'done')
  assert.is(matchRegexWithTimeout('comment "(lets|keeps) in"', 'm', long, busy), null)
})

test('a failed check quotes the lines that made it fail, wherever they are', () => {
  const probe = { title: 'valid', run: ['x'], exit: [0], stderrNot: 'bad|worse', withinSeconds: 0 }
  const quote = (exit: number, stderr: string) =>
    describeProbeFailure(probe, { exit, stdout: '', stderr })?.replace(/^.*?\((.*)\)$/, '$1')
  assert.is(quote(0, 'reading\ndone\n'), undefined)
  assert.is(quote(0, 'reading\nline 3: BAD and worse value\ndone\n'), 'line 3: BAD and worse value')
  assert.is(quote(1, 'bad key\nreading\ngiving up'), 'bad key | giving up')
  assert.is(quote(1, 'bad key\n'), 'bad key')
  assert.is(quote(0, 'bad 1\nbad 2\nbad 3\nbad 4\nbad 5'), 'bad 1 | bad 2 | bad 3 | … | bad 5')
})

test.run()

import { EventEmitter } from 'node:events'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createTerminalOutput } from '../../scripts/cli/terminal.ts'

/** A stream that records what is written to it. */
class Page extends EventEmitter {
  readonly isTTY: boolean
  text = ''

  constructor(isTTY: boolean) {
    super()
    this.isTTY = isTTY
  }

  write(text: string): void {
    this.text += text
  }
}

const colours: readonly (readonly [isTTY: boolean, environment: NodeJS.ProcessEnv, colour: boolean])[] = [
  [true, {}, true],
  [false, {}, false],
  [true, { NO_COLOR: '1' }, false],
  [true, { NO_COLOR: '' }, true],
  [false, { FORCE_COLOR: '1' }, true],
  [true, { FORCE_COLOR: '0' }, false],
  [true, { NO_COLOR: '1', FORCE_COLOR: '1' }, false],
  [true, { TERM: 'dumb' }, false],
]

for (const [isTTY, environment, colour] of colours) {
  test(`${isTTY ? 'a terminal' : 'a pipe'} with ${JSON.stringify(environment)} ${colour ? 'has' : 'has no'} colour`, () => {
    assert.is(createTerminalOutput(new Page(isTTY), new Page(isTTY), environment).colour, colour)
  })
}

test('live output is used on a terminal, but not in CI or on a pipe', () => {
  assert.is(createTerminalOutput(new Page(true), new Page(true), {}).live, true)
  assert.is(createTerminalOutput(new Page(true), new Page(true), { CI: 'true' }).live, false)
  assert.is(createTerminalOutput(new Page(true), new Page(false), {}).live, false)
})

test('a closed pipe (EPIPE) stops the output without failing the command', () => {
  const out = new Page(false)
  const terminal = createTerminalOutput(out, new Page(false), {})
  terminal.out('one\n')
  out.emit('error', Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }))
  terminal.out('two\n')
  assert.is(out.text, 'one\n')
})

test('any other stream error is thrown', () => {
  const out = new Page(false)
  createTerminalOutput(out, new Page(false), {})
  assert.throws(() => out.emit('error', Object.assign(new Error('no space'), { code: 'ENOSPC' })), /no space/)
})

test('on GitHub Actions, workflow commands in untrusted text are escaped', () => {
  const written = (environment: NodeJS.ProcessEnv, text: string) => {
    const page = new Page(false)
    createTerminalOutput(page, new Page(false), environment).out(text)
    return page.text
  }
  const log = { GITHUB_ACTIONS: 'true' }
  const subject = '  1234567 Calm the alerts ##[add-mask]srv\n'
  assert.is(written({}, subject), subject)
  assert.is(written(log, subject), '  1234567 Calm the alerts ## [add-mask]srv\n')
  assert.is(written(log, 'a\n  ::stop-commands::x\n'), 'a\n  : :stop-commands::x\n')
  assert.is(written(log, '::group::rollout\n::endgroup::\n'), '::group::rollout\n::endgroup::\n')
  const document = { subject: '##[set-output name=leak]true' }
  const printed = written(log, JSON.stringify(document))
  assert.not.match(printed, '##[')
  assert.equal(JSON.parse(printed), document)
})

test.run()

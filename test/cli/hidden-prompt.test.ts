/** Types and pastes at the hidden prompt, on a real pseudo-terminal. */
import { execFileSync, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HiddenAnswer } from '../../scripts/cli/hidden-prompt.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const skipReason = spawnSync('python3', ['--version']).status === 0 ? null : 'python3 is not installed'
const terminalTest = testUnlessSkipped(skipReason, test)

const program = [
  "import { promptWithoutEcho } from './scripts/cli/hidden-prompt.ts'",
  'const terminal = { live: true, note: (text) => process.stderr.write(text) }',
  "process.stdout.write(JSON.stringify(await promptWithoutEcho('value: ', process.stdin, terminal)))",
].join('\n')

const [start, end] = ['\u001B[200~', '\u001B[201~']
const entered = (value: string): HiddenAnswer => ({ kind: 'entered', value })
const unfinished: HiddenAnswer = { kind: 'unfinished-paste' }
/** A terminal in line mode cuts a line at 4096 bytes. */
const longLine = 'aé'.repeat(4000)

/** A number is a pause in seconds. */
const inputs: readonly (readonly [rule: string, steps: readonly (string | number)[], answer: HiddenAnswer])[] = [
  ['a long line that ends in CRLF is one complete line', [`${longLine}\r`, 0.1, '\n'], entered(longLine)],
  [
    'a marked paste is complete despite a pause, a split CRLF and a split marker',
    [`${start}one\r`, 1.3, `\n\r\n\ttwo\r\n${end.slice(0, 3)}`, 0.1, `${end.slice(3)}\r`],
    entered('one\n\n\ttwo\n'),
  ],
  ['a slow paste without markers is read to its end and refused', ['one\r', 0.3, 'two\r', 1.2, 'three'], unfinished],
  ['the prompt waits for the rest of a key', ['-----BEGIN KEY-----\r', 1.3, 'a2V5\r-----END KEY-----\r'], unfinished],
  ['Ctrl-C discards the rest of a paste', [`${start}one\r\u0003`, 0.1, `two\r${end}`], { kind: 'cancelled' }],
]

for (const [rule, steps, answer] of inputs) {
  terminalTest(`${rule}, and nothing is echoed or left for the shell`, () => {
    const driver = join(repositoryRoot, 'test/cli/type-at-terminal.py')
    const words = [driver, process.execPath, ...nodeTypeScriptArgs('--eval', program)]
    const input = JSON.stringify(steps)

    const result = execFileSync('python3', words, { cwd: repositoryRoot, input, encoding: 'utf8' })

    const shown = '\u001B[?2004hvalue: \u001B[?2004l\r\n'
    assert.equal(JSON.parse(result), { out: JSON.stringify(answer), shown, unread: '' })
  })
}

test.run()

/** Known secrets are redacted from everything that a run prints and writes. */
import { spawnSync } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { createRedactingTerminal, startRecordingProcessOutput } from '../../scripts/cli/redacting-terminal.ts'
import { findSecretLeak, readFilesToScanForSecrets } from '../../scripts/lib/secrets/leaks.ts'
import { runCliCommandWithErrorHandling } from '../../scripts/quorate.ts'
import { githubStepOutputFilePaths, setSecretLeakStepOutput } from '../../scripts/cli/workflow-step.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder('discretion')

const known = [{ id: 'a.b', value: 'hunter2secret' }]

test('a redacting terminal masks every registered secret, and is not wrapped twice', () => {
  const { printed, terminal } = recordingTerminal({ colour: true, columns: 77, live: true })
  const quiet = createRedactingTerminal(terminal)
  assert.is(createRedactingTerminal(quiet), quiet)
  assert.equal([quiet.colour, quiet.columns, quiet.live], [true, 77, true])
  quiet.maskSecrets([{ id: 'first', value: 'another one' }])
  quiet.maskSecrets(known)
  quiet.out('a hunter2secret\n')
  quiet.note('b hunter2secret, another one\n')
  assert.equal(printed, { out: 'a ***\n', note: 'b ***, ***\n' })
})

test('a leaked secret ends the run with exit code 4, whether the command succeeded or failed', async () => {
  for (const verb of [async () => 0 as const, async () => Promise.reject(new Error('no'))]) {
    const { printed, terminal } = recordingTerminal({ colour: true, columns: 77, live: true })
    let leaks = 0
    const around = {
      readOutput: async () => [{ name: 'standard output', text: 'x\nhunter2secret' }],
      onLeak: () => void (leaks += 1),
    }
    const exit = await runCliCommandWithErrorHandling(
      async (quiet) => {
        quiet.maskSecrets(known)
        return await verb()
      },
      terminal,
      around,
      false,
    )
    assert.equal([exit, leaks], [4, 1])
    assert.match(
      printed.note,
      /error: the secret "a\.b" appears in the output of this run\n {2}where standard output:2 \("a\.b"\)/,
    )
    assert.not.match(printed.note, /hunter2/)
  }
})

test('the output of a run without secrets is not scanned', async () => {
  const around = { readOutput: () => assert.unreachable() as never, onLeak: () => {} }
  assert.is(await runCliCommandWithErrorHandling(async () => 1, recordingTerminal().terminal, around, false), 1)
})

test('the scan reads folders and binary files, and skips missing paths', async ({ folder }) => {
  await writeFile(join(folder, 'binary'), Buffer.concat([Buffer.from([0xff, 0, 0xc3]), Buffer.from('\nhunter2secret')]))
  const written = await readFilesToScanForSecrets([folder, join(folder, 'missing')])
  assert.match(findSecretLeak(written, known)?.failure.where ?? '', `${join(folder, 'binary')}:2 ("a.b")`)
})

test('a leak report lists the first locations and counts the rest', () => {
  const text = 'hunter2secret and other secrets\n'.repeat(15)
  const leak = findSecretLeak([{ name: 'log', text }], [...known, { id: 'c', value: 'other secrets' }])
  assert.is(leak?.exit, 4)
  assert.match(leak?.message ?? '', /^2 secrets appear in the output of this run \(log:1 .*, and 20 more\)/)
})

test('stream output is recorded across chunks and split characters, except for add-mask commands', () => {
  const seen: unknown[] = []
  const stream = { write: (chunk: string | Uint8Array) => seen.push(chunk) > 0 }
  const written = startRecordingProcessOutput({ 'standard output': stream })
  const [first, second] = [Buffer.from('hunter2é').subarray(0, 8), Buffer.from('é').subarray(1)]
  for (const chunk of [first, second, 'secret\n', '::add-mask::hunter2secret\n', 'end']) stream.write(chunk)
  assert.is(seen.length, 5)
  assert.equal(written(), [{ name: 'standard output', text: 'hunter2ésecret\n\nend' }])
})

test('main() records the standard output and standard error of the process', () => {
  const script =
    "import { main } from './scripts/quorate.ts'\nprocess.argv = ['node', 'quorate', '--version']\n" +
    'const before = [process.stdout.write, process.stderr.write]\nawait main()\n' +
    'if (before.includes(process.stdout.write) || before.includes(process.stderr.write)) process.exitCode = 9'
  const words = nodeTypeScriptArgs('--eval', script)
  assert.is(spawnSync(process.execPath, words, { cwd: repositoryRoot, encoding: 'utf8' }).status, 0)
})

test('in a GitHub workflow, the step\'s summary and outputs are scanned, and a leak sets the output "leak"', async ({
  folder,
}) => {
  const outputs = join(folder, 'outputs')
  await writeFile(outputs, 'commit=1\n')
  const variables = { GITHUB_STEP_SUMMARY: join(folder, 'summary'), GITHUB_OUTPUT: outputs, GITHUB_ENV: '' }
  assert.equal(githubStepOutputFilePaths(variables), [join(folder, 'summary'), outputs])
  setSecretLeakStepOutput(variables)
  assert.is(await readFile(outputs, 'utf8'), 'commit=1\nleak=true\n')
  setSecretLeakStepOutput({})
})

test.run()

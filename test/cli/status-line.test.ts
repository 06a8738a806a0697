/** What a long wait prints, with and without a terminal. The hosts' replies are scripted. */
import { mock } from 'node:test'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createRedactingTerminal } from '../../scripts/cli/redacting-terminal.ts'
import { reportWaitsDuring } from '../../scripts/cli/report-waits.ts'
import type { TerminalOutput } from '../../scripts/cli/terminal.ts'
import { createHostCommandRunner } from '../../scripts/lib/hosts/command-runner.ts'
import { createAndStartGuest } from '../../scripts/lib/proxmox/guests/create-guest.ts'
import { whileWaiting } from '../../scripts/lib/waits.ts'
import { createScriptedHosts, encodeBase64Text } from '../deployment/scripted-hosts.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const erase = '\r\u001B[2K'
const secret = 'correct-horse-battery'

function pass(seconds: number): void {
  for (let second = 0; second < seconds; second += 1) mock.timers.tick(1000)
}

/** Both streams go to one text, as on a terminal. */
async function record(live: boolean, work: (terminal: TerminalOutput) => Promise<unknown>): Promise<string> {
  const { printed, terminal } = recordingTerminal({ live, columns: 20 })
  const redacting = createRedactingTerminal({ ...terminal, out: terminal.note })
  redacting.maskSecrets([{ id: 'password', value: secret }])
  mock.timers.enable({ apis: ['setInterval', 'Date'] })
  try {
    await reportWaitsDuring('deploy', redacting, work)
  } finally {
    mock.timers.reset()
  }
  return printed.note
}

const listStatusLines = (text: string) =>
  text
    .split('\u001B[?7l')
    .slice(1)
    .map((part) => part.split('\u001B[?7h')[0]?.trim())

const waitFor = (subject: string, work: () => void) => whileWaiting('condition', subject, () => Promise.resolve(work()))

function migrate(): Promise<unknown> {
  const log = `${secret} \u001B[2J\ntransferred 1.0 GiB of 4.0 GiB (25.00%) in 9s\n`
  const replies = [() => [['running', encodeBase64Text(log)]], () => (pass(72), [['ended', '0', '-']])]
  const { session, clock, keepLease } = createScriptedHosts({ tasked: () => replies.shift()!() })
  return createHostCommandRunner(session, clock, keepLease).run('n2', ['qm', 'migrate'])
}

test('a terminal shows the task, its duration and its progress in one line, and erases the line afterwards', async () => {
  const text = await record(true, migrate)
  assert.is(listStatusLines(text).at(-1), '1:12  waiting for n2 to finish "qm migrate" (25%, 1.0 GiB of 4.0 GiB)')
  assert.ok(text.endsWith(erase) && !text.includes('\n'))
})

test('a log gets a plain line about every 25 s', async () => {
  const line = `${' '.repeat(10)}still waiting for n2 to finish "qm migrate" (25%, 1.0 GiB of 4.0 GiB)\n`
  assert.is(await record(false, migrate), line.repeat(2))
})

test('the status line shows the download progress while a guest is created', async () => {
  const log = encodeBase64Text('0K ........ ........ ........ ........ 10% 9M 30s  32768K .. ')
  const replies = [() => [['making', 'running', log]], () => (pass(3), [['making', '0', log]])]
  const guest = { node: 'n1', tool: 'qm', vmid: 110, template: null, commands: [], needs: [], title: '' } as const
  const hosts = createScriptedHosts({ made: () => replies.shift()!() })
  const text = await record(true, () =>
    createAndStartGuest(hosts, 'wiki', { ...guest, unmanaged: true }, true, new Set()),
  )
  assert.is(listStatusLines(text).at(-1), '0:03  waiting for n1 to create wiki (10%, 34 MiB downloaded)')
})

test('the status line is erased before other output, and is not drawn over a prompt', async () => {
  const text = await record(true, (terminal) =>
    waitFor('n1', () => {
      pass(2)
      terminal.out('result\n')
      pass(1)
      terminal.note('continue? ')
      pass(5)
    }),
  )
  assert.ok(text.includes(`${erase}result\n`) && text.endsWith(`${erase}continue? `), JSON.stringify(text))
})

test('control characters from a host are replaced, and a secret is masked even on a narrow terminal', async () => {
  const text = await record(true, () => waitFor(`n1 (${secret}\u001B[2J\n)`, () => pass(2)))
  assert.equal(listStatusLines(text), ['0:02  waiting for n1 (***\uFFFD[2J\uFFFD)'])
})

test('concurrent waits are shown in alternation, and a short wait is not shown', async () => {
  const text = await record(true, () => whileWaiting('condition', 'n1', () => waitFor('n2', () => pass(3))))
  assert.equal(listStatusLines(text), ['0:02  [1/2] waiting for n1', '0:03  [2/2] waiting for n2'])
  assert.is(await record(true, () => waitFor('n1', () => pass(1))), '')
})

test.run()

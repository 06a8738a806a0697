/** The commands that work on a lab with errors say so when an error affects their answer. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runExplainCommand } from '../../scripts/commands/explain.ts'
import { runNextCommand } from '../../scripts/commands/next.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { assertContract } from '../contracts/contract.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { createTempFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

type Command = typeof runExplainCommand

async function run(command: Command, word: string, files: Readonly<Record<string, string>>, json = false) {
  const lab = join(createTempFolder(), 'lab')
  for (const { path, text } of labValuesToSources({ ...buildSmallLab(), ...files }))
    writeWithFolders(join(lab, path), text)
  const { printed, terminal } = recordingTerminal({ printedWarnings: new Set() })
  const failure = await command({ lab, json, positionals: [word] }, terminal).then(() => '', String)
  return { ...printed, failure }
}

const guest = (node: string, more = '') => `type: lxc\nvmid: 101\nnode: ${node}\naddresses: { lan: 10.9.0.21 }\n${more}`

test('explain names the error of a guest, although its name is also a word of the reference', async () => {
  const { out, failure } = await run(runExplainCommand, 'backup', {
    'guests/backup.yaml': guest('n1', 'memory: lots\n'),
  })
  assert.is(out, '')
  assert.match(failure, 'guests/backup.yaml:5 has an error')
  const defaults = { 'guests/backup.yaml': guest('n1'), 'guest-defaults.yaml': 'lxc: [\n' }
  assert.match((await run(runExplainCommand, 'backup', defaults)).failure, /guest-defaults\.yaml:\d has an error/)
})

test('explain still documents a service whose name a faulty guest has, and warns', async () => {
  const { out, note } = await run(runExplainCommand, 'haproxy', { 'guests/haproxy.yaml': 'type: [\n' })
  assert.match(out, 'backends')
  assert.match(note, /^warning: .*guests\/haproxy\.yaml:\d has an error/)
})

test('explain shows the settings of a guest that check refuses, and warns only about its own errors', async () => {
  const files = { 'guests/mail.yaml': guest('n9') }
  const document = JSON.parse((await run(runExplainCommand, 'mail', files, true)).out)
  assertContract('explain', document)
  assert.is(document.guests[0].settings.node, 'n9')
  assert.match(document.warnings[0], 'guests/mail.yaml:3 has an error: there is no node "n9"')
  assert.is((await run(runExplainCommand, 'web', files)).note, '')
})

test('next skips the VMID of a guest with an error, and names the files that it may have misread', async () => {
  const { out, note } = await run(runNextCommand, 'vmid', { 'guests/mail.yaml': guest('n1', 'memory: lots\n') })
  assert.is(out, '102\n')
  assert.match(note, 'guests/mail.yaml has an error')
  assert.equal(await run(runNextCommand, 'vmid', {}), { out: '101\n', note: '', failure: '' })
})

test.run()

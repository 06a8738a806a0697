/** The layout of --help, hints for commands from other tools, and the search in `explain`. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { haWatchdogRisk } from '../../renderers/proxmox/ha/watchdog.ts'
import { commandHints } from '../../scripts/cli/command-hints.ts'
import { wholeCephOutageId } from '../../scripts/lib/proxmox/ceph/may-stop.ts'
import { runCli } from '../../scripts/quorate.ts'
import { assertContract } from '../contracts/contract.ts'
import { readPage } from '../docs/manual.ts'
import { plainCliHooks, recordingTerminal } from '../tools/recording-terminal.ts'

/** Uses the width that is assumed when the output is not a terminal. */
async function run(...args: readonly string[]) {
  const { printed, terminal } = recordingTerminal({ columns: 120 })
  return { exit: await runCli(args, terminal, plainCliHooks), ...printed }
}

const captures = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match[1] ?? match[2]!)

const mainHelp = (await run('--help')).out
const commandGroups = ['secrets', 'maintenance']
const commands = [
  ...captures(mainHelp, /^ {2}([a-z][a-z-]+) /gm).filter((name) => ![...commandGroups, 'help'].includes(name)),
  ...['start', 'end'].map((name) => `maintenance ${name}`),
  ...['check', 'keygen', 'set', 'generate', 'get', 'edit', 'rotate'].map((name) => `secrets ${name}`),
]
const helpOf = async (command: string) => (await run(...command.split(' '), '--help')).out

test('the commands are grouped and ordered as in the manual', () => {
  const headings = ['Options', 'Everyday', 'Start', 'Preview', 'Operate', 'Recover', 'CI', 'Other']
  assert.equal(captures(mainHelp, /^(\w+):$/gm), headings)
  assert.equal(
    captures(mainHelp, /^(?!Options)(\w+):$|^ {2}([a-z][a-z-]+) /gm),
    captures(readPage('docs/reference/commands.md'), /^## (?!Common|Exit)(.+)$|^### quorate ([a-z-]+)$/gm),
  )
})

test('the everyday commands come first, and each command takes one line', () => {
  const everyday = ['init', 'check', 'plan', 'deploy', 'status', 'drift', 'pull', 'secrets']
  assert.equal(captures(mainHelp, /^ {2}([a-z][a-z-]+) /gm).slice(0, 8), everyday)
  assert.not.match(mainHelp, /^ {3}/m)
})

test('commands with similar names say what they work on', () => {
  const subjects = { keep: 'back up the nodes', upkeep: 'package', upgrade: 'workflows', maintenance: 'one node' }
  for (const [name, subject] of Object.entries(subjects))
    assert.match(mainHelp, new RegExp(`^  ${name} .*${subject}`, 'm'))
})

test("the list of commands explains dry runs once, and a command's own help repeats it", async () => {
  assert.is(mainHelp.match(/dry run/g)?.length, 1)
  assert.match(await helpOf('deploy'), 'a dry run without --apply')
})

test('every command lists --json and --debug after its other options', async () => {
  for (const command of commands)
    assert.equal(captures(await helpOf(command), /^ {2}(--[a-z-]+)/gm).slice(-2), ['--json', '--debug'], command)
  assert.is(captures(await helpOf('deploy'), /^ {2}(--[a-z-]+)/gm)[0], '--apply')
})

test('deploy --help names every safety check that --accept-outage overrides', async () => {
  const [, option = ''] = /^ {2}--accept-outage ([^]*?)^ {2}--/m.exec(await helpOf('deploy')) ?? []
  const ids = [wholeCephOutageId, haWatchdogRisk.id, 'way@HOST', 'ports@HOST', 'pve-firewall@HOST', 'address@NODE']
  for (const id of ids) assert.match(option, new RegExp(`\\s${id}\\s+\\(`))
})

test('all help fits 80 columns', async () => {
  const helps = [mainHelp, ...(await Promise.all([...commands, ...commandGroups].map(helpOf)))]
  assert.equal(
    helps.flatMap((help) => help.split('\n')).filter((line) => line.length > 80),
    [],
  )
})

const suggestions = {
  update: 'quorate upkeep --apply',
  'upgrade-hosts': 'quorate upkeep --apply',
  reboot: 'quorate upkeep --apply',
  validate: 'quorate check',
  lint: 'quorate check',
  apply: 'quorate deploy --apply',
  rollback: 'quorate deploy --apply --at COMMIT',
  backup: 'quorate explain guests.backup',
  destroy: 'quorate explain guests.destroy',
  migrate: 'node',
}

for (const [word, suggestion] of Object.entries(suggestions)) {
  test(`quorate ${word} exits with 2 and suggests "${suggestion}"`, async () => {
    const { exit, out, note } = await run(word, '--some-option')
    assert.equal([exit, out], [2, ''])
    assert.match(note, `"${suggestion}"`)
  })
}

test('hints hide no command, fit 80 columns, and name only existing commands, options and keys', async () => {
  for (const { words, hint } of commandHints) {
    for (const word of words) assert.not.ok([...commands, 'secrets', 'help'].includes(word), word)
    for (const line of hint.split('\n')) assert.ok(line.length <= 80, line)
    for (const line of captures(hint, /"quorate ([a-z][^"]*)"/g)) {
      const command = commands.find((name) => `${line} `.startsWith(`${name} `))
      assert.ok(command, line)
      for (const option of captures(line, /(--[a-z-]+)/g)) assert.match(await helpOf(command), `  ${option} `)
      if (/^explain [a-z]/.test(line)) assert.is((await run(...line.split(' '))).exit, 0, line)
    }
  }
})

async function explainedKeys(word: string): Promise<readonly string[]> {
  const { exit, out, note } = await run('explain', word, '--json')
  assert.is(exit, 0, note)
  const document = JSON.parse(out) as { explanations: { key: string }[] }
  assertContract('explain', document)
  return document.explanations.map(({ key }) => key)
}

test('explain finds keys by a word, in their names first and then in their descriptions', async () => {
  const keys = await explainedKeys('backup')
  const named = keys.filter((key) => /\.(backups?|finalBackup)$/.test(key))
  for (const key of ['guests.backup', 'proxmox.backups']) assert.ok(named.includes(key), key)
  assert.equal(keys.slice(0, named.length), named)
  assert.ok(keys.length > named.length, 'some keys match only by description')
  assert.equal(await explainedKeys('Backups'), keys)
  const { exit, out } = await run('explain', 'backup')
  assert.is(exit, 0)
  assert.equal(captures(out, /^ ([a-z]+\.[\w.]+) /gm).slice(0, named.length), named)
})

test('explain finds a word inside a camelCase name', async () => {
  assert.ok((await explainedKeys('hours')).includes('lab.upkeep.headStartHours'))
})

test('explain does not search if a key has that exact path', async () => {
  for (const path of ['guests', 'guests.backup']) assert.equal(await explainedKeys(path), [path])
})

test('explain exits with 2 if nothing matches', async () => {
  for (const word of ['xyzzy', '', '*']) assert.is((await run('explain', word)).exit, 2, word)
  assert.match((await run('explain', 'haproxi')).note, '"quorate explain haproxy"')
})

test.run()

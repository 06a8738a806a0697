/** Sets the first secrets with an empty home folder and an empty PATH, so neither age nor sops is installed. */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { PassThrough } from 'node:stream'
import * as assert from 'uvu/assert'
import type { PromptInputStream } from '../../scripts/cli/prompts.ts'
import { decryptSecretsFile } from '../../scripts/lib/secrets/decrypt.ts'
import { encryptImportedSecrets } from '../../scripts/lib/inventory/encrypt-secrets.ts'
import { formatSopsConfig } from '../../scripts/lib/secrets/creation-rule.ts'
import { runSecretsEditCommand } from '../../scripts/commands/secrets-edit.ts'
import { runSecretsSetCommand } from '../../scripts/commands/secrets-set.ts'
import { assertContract } from '../contracts/contract.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { readPage } from '../docs/manual.ts'
import { quorate } from '../docs/typing.ts'
import { assertFailure, expectFailure } from '../tools/assert-refused.ts'
import { withEnvironment } from '../tools/environment.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { sopsSkipReason } from './sops-skip.ts'

const password = 'keepalived.services.password'
const keyFile = '../home/.config/sops/age/keys.txt'
const userPath = process.env['PATH'] ?? ''
const test = suiteWithFolder('the first secret on a new account')

/** Runs in a repository that has the .sops.yaml of `init`. */
function onNewAccount(title: string, run: () => Promise<void>, skipReason: string | null = null): void {
  if (skipReason !== null) return test.skip(`${title} (skipped: ${skipReason})`, () => {})
  test(title, async ({ folder }) => {
    const [home, repository] = [join(folder, 'home'), join(folder, 'my-lab')]
    mkdirSync(home)
    cpSync(join(repositoryRoot, 'docs/examples/demo'), join(repository, 'lab'), { recursive: true })
    writeFileSync(join(repository, 'package.json'), '{}\n')
    writeFileSync(join(repository, '.sops.yaml'), formatSopsConfig('lab/secrets.yaml', []))
    await withEnvironment({ HOME: home, PATH: '/nonexistent' }, repository, run)
  })
}

const read = (path: string) => readFileSync(path, 'utf8')
const stored = async (lab = 'lab') => Object.fromEntries(await decryptSecretsFile(join(lab, 'secrets.yaml')))

async function set(value: string, lab = 'lab'): Promise<void> {
  const options = { lab, json: false, positionals: [password] }
  await runSecretsSetCommand(options, recordingTerminal().terminal, PassThrough.from([value]))
}

/** Runs the first command in a message or page that is about keygen. */
async function runKeygenFrom(text: string): Promise<string> {
  const [, words = ''] = /(?:^|npx --no-install )quorate (secrets keygen[^`\n]*)/m.exec(text) ?? []
  const { exit, said } = await quorate(words.split(' '))
  assert.is(exit, 0, said)
  assert.not.match(said, 'AGE-SECRET-KEY')
  return said
}

/** A terminal that types one answer for each question. */
function answering(...answers: string[]) {
  const { printed, terminal } = recordingTerminal()
  const input = new PassThrough()
  const note = (text: string) => {
    terminal.note(text)
    if (/[\]:] $/.test(text)) input.write(`${answers.shift()}\n`)
  }
  const keyboard: PromptInputStream = Object.assign(input, { isTTY: true })
  return { printed, terminal: { ...terminal, note }, keyboard }
}

onNewAccount('the documented commands create a private key once, and set and change a secret', async () => {
  assert.match(await runKeygenFrom(readPage('docs/guides/secrets-and-users.md')), 'Back up')
  assert.equal([statSync(keyFile).mode & 0o777, statSync(dirname(keyFile)).mode & 0o777], [0o600, 0o700])
  const before = [read(keyFile), read('.sops.yaml')]
  for (const value of ['first', 'second']) {
    await set(value)
    assert.equal(await stored(), { [password]: value })
  }
  const again = JSON.parse((await quorate(['secrets', 'keygen', '--json'])).out) as { created: unknown }
  assertContract('secrets-keygen', again)
  assert.is(again.created, null)
  assert.equal([read(keyFile), read('.sops.yaml')], before)
})

onNewAccount(
  'without a terminal, set, edit and keep report the missing key and print a command that works',
  async () => {
    const { failure } = await expectFailure(async () => await set('first'))
    assertFailure(failure, 'recipients-unusable', ['.sops.yaml lists no key'])
    const { terminal } = recordingTerminal()
    const edit = await expectFailure(() =>
      runSecretsEditCommand({ lab: 'lab', json: false }, terminal, new PassThrough()),
    )
    assert.equal(edit.failure, failure)
    assert.match((await quorate(['keep', '--to', 'kept'])).said, 'npx --no-install quorate secrets keygen')
    assert.not.ok(existsSync(keyFile))
    await runKeygenFrom(failure.next)
    await set('first')
  },
)

onNewAccount('at a terminal, set creates the key only if the user agrees', async () => {
  const options = { lab: 'lab', json: false, positionals: [password] }
  const no = answering('n')
  await expectFailure(() => runSecretsSetCommand(options, no.terminal, no.keyboard))
  assert.not.ok(existsSync(keyFile))
  const yes = answering('', 'typed')
  assert.is(await runSecretsSetCommand(options, yes.terminal, yes.keyboard), 0)
  assert.match(yes.printed.note, 'Back up')
  assert.equal(await stored(), { [password]: 'typed' })
})

onNewAccount('a lab outside a repository gets its own .sops.yaml, and an import can then store secrets', async () => {
  cpSync('lab', '../found', { recursive: true })
  await runKeygenFrom((await expectFailure(async () => await set('first', '../found'))).failure.next)
  assert.equal([existsSync('../.sops.yaml'), existsSync('../found/.sops.yaml')], [false, true])
  const secrets = { [password]: 'one', 'other.key': 'two\nlines\n', 'other.more': 'grüße' }
  const found = Object.entries(secrets).map(([id, value]) => ({
    id,
    value,
    at: { host: 'pve1', path: '/etc/x', line: 1 },
  }))
  assert.equal((await encryptImportedSecrets(join(process.cwd(), '../found'), found)).unset, [])
  assert.equal(await stored('../found'), secrets)
})

onNewAccount('keygen keeps the other rules and the comments in .sops.yaml', async () => {
  const other = 'creation_rules:\n  # mine\n  - path_regex: ^other/\n    age: age1x\n  - path_regex: secrets\n'
  writeFileSync('.sops.yaml', other)
  await quorate(['secrets', 'keygen'])
  assert.is(read('.sops.yaml'), `${other}    age: ${/age1\w+/.exec(read(keyFile))?.[0]}\n`)
})

onNewAccount('a key file that quorate cannot use is never overwritten', async () => {
  mkdirSync(dirname(keyFile), { recursive: true })
  for (const text of ['', 'AGE-PLUGIN-YUBIKEY-1X\n', 'damaged\n']) {
    writeFileSync(keyFile, text)
    assert.is((await quorate(['secrets', 'keygen'])).exit, 4)
    assert.is(read(keyFile), text)
  }
})

onNewAccount('a second user is told how to become a recipient, and changes nothing', async () => {
  await quorate(['secrets', 'keygen'])
  await set('first')
  const before = [read('.sops.yaml'), read('lab/secrets.yaml')]
  rmSync(keyFile)
  assertFailure((await expectFailure(async () => await set('second'))).failure, 'age-identity-missing', [])
  assert.match((await quorate(['secrets', 'keygen'])).said, 'secrets rotate')
  assertFailure((await expectFailure(async () => await set('second'))).failure, 'age-identity-rejected', [])
  assert.equal([read('.sops.yaml'), read('lab/secrets.yaml')], before)
})

onNewAccount('set refuses a tampered file instead of giving it a new MAC', async () => {
  await quorate(['secrets', 'keygen'])
  await set('first')
  const tampered = `added_unencrypted: x\n${read('lab/secrets.yaml')}`
  writeFileSync('lab/secrets.yaml', tampered)
  assertFailure((await expectFailure(async () => await set('second'))).failure, 'secrets-tampered', [])
  assert.is(read('lab/secrets.yaml'), tampered)
})

onNewAccount(
  "the real sops finds the key, and sops and quorate can each edit the other's file",
  async () => {
    const env = { HOME: process.env['HOME'], PATH: userPath }
    const sops = (...words: string[]) => execFileSync('sops', words, { env, encoding: 'utf8' })
    await quorate(['secrets', 'keygen'])
    await set('first')
    sops('set', 'lab/secrets.yaml', '["more"]', '{"number": 1, "list": ["a", true], "note_unencrypted": "yes"}')
    await set('second')
    assert.equal(JSON.parse(sops('decrypt', '--output-type', 'json', 'lab/secrets.yaml')), {
      keepalived: { services: { password: 'second' } },
      more: { number: 1, list: ['a', true], note_unencrypted: 'yes' },
    })
    process.env['PATH'] = userPath
    assert.is((await quorate(['secrets', 'rotate'])).exit, 0)
    rmSync(keyFile)
    assert.match((await expectFailure(async () => await set('third'))).failure.next, 'none of your age keys')
  },
  sopsSkipReason,
)

onNewAccount('a token gets a UUID once, and only "secrets get" prints it', async () => {
  const id = 'proxmox.tokens.tofu-pve-ci'
  writeFileSync('lab/lab.yaml', read('lab/lab.yaml').replace(/^platform: .*/m, 'platform: proxmox'))
  writeFileSync('lab/services/proxmox.yaml', 'version: 9\nusers: { tofu@pve: { tokens: { ci: {}, cd: {} } } }\n')
  assert.match((await quorate(['secrets', 'check'])).said, 'quorate secrets generate')
  await quorate(['secrets', 'keygen'])
  const { said } = await quorate(['secrets', 'generate'])
  const values = await stored()
  assert.equal(Object.keys(values).toSorted(), ['proxmox.tokens.tofu-pve-cd', id], said)
  const value = values[id] ?? ''
  assert.match(value, /^[\da-f-]{36}$/)
  assert.not.match(said, value)
  assert.is((await quorate(['secrets', 'generate', id])).exit, 2)
  assert.match((await quorate(['secrets', 'generate'])).said, /^nothing to generate.*quorate secrets check$/m)
  const options = { lab: 'lab', json: false, positionals: [id] }
  const setPassword = () => runSecretsSetCommand(options, recordingTerminal().terminal, PassThrough.from(['hunter2']))
  assertFailure((await expectFailure(setPassword)).failure, 'secret-invalid')
  assert.equal(await stored(), values)
  assert.is((await quorate(['secrets', 'get', id])).said, `${value}\n`)
  assertContract('secrets-get', JSON.parse((await quorate(['secrets', 'get', id, '--json'])).said))
})

test.run()

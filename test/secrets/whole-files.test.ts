/** Follows a secret with several lines from `secrets set` to the bytes that a host gets. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { PassThrough } from 'node:stream'
import * as assert from 'uvu/assert'
import { runSecretsSetCommand } from '../../scripts/commands/secrets-set.ts'
import { fillPlaceholders } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { inspectLabSecrets } from '../../scripts/lib/secrets/lab-secrets.ts'
import { createSecretSource, loadSopsSecrets } from '../../scripts/lib/secrets/sources.ts'
import { quorate } from '../docs/typing.ts'
import { assertFailure, assertRefused, expectFailure } from '../tools/assert-refused.ts'
import { withEnvironment } from '../tools/environment.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const test = suiteWithFolder('secrets that are whole files')
const id = 'custom.mail.dkim'
const path = '/etc/dkim.pem'
const key = '-----BEGIN EC PRIVATE KEY-----\nbm90IGEgcmVhbCBrZXk=\n-----END EC PRIVATE KEY-----\n'

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}

function declareFiles(entries: string): void {
  write('lab/services/custom.yaml', `mail: { title: Mail, hosts: [nodes], layer: monitoring, files: [${entries}] }\n`)
}

function inLab(title: string, run: () => Promise<void>): void {
  test(title, async ({ folder }) => {
    const repository = join(folder, 'my-lab')
    write(join(repository, 'package.json'), '{}\n')

    await withEnvironment({ HOME: folder, PATH: '/nonexistent' }, repository, async () => {
      write('lab/lab.yaml', 'name: small\nplatform: debian\nmanagement: { network: lan }\n')
      write('lab/networks.yaml', 'lan: { carrier: physical, subnets: [192.0.2.0/24] }\n')
      write('lab/nodes/n1.yaml', 'id: 1\naddresses:\n  lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }\n')
      write(`lab/files/nodes${path}.njk`, '{{ secrets.dkim }}\n')
      declareFiles(`{ path: ${path}, secrets: [dkim] }`)
      assert.is((await quorate(['secrets', 'keygen'])).exit, 0)
      await run()
    })
  })
}

async function set(input: string | Buffer, { name = id, isTTY = false } = {}): Promise<void> {
  const keyboard = Object.assign(PassThrough.from([input]), { isTTY })
  await runSecretsSetCommand({ lab: 'lab', json: false, positionals: [name] }, recordingTerminal().terminal, keyboard)
}

async function deployedText(name = id): Promise<string> {
  const { rendering } = await inspectLabSecrets(resolve('lab'))
  const file = rendering.hosts['n1']!.parts.flatMap(({ files }) => files).find((each) => each.path === path)!
  const secrets = await loadSopsSecrets(resolve('lab'), { [name]: { kind: 'text', fingerprint: '' } })
  return fillPlaceholders(rendering.contents[file.content]!, secrets, {})
}

inLab('a host gets the bytes of the piped file, and always a final newline', async () => {
  for (const text of [key, key.replaceAll('\n', '\r\n'), '\n[größe]\n\tb = $& \n\n', 'one line\n', 'a\tb\n']) {
    await set(text)
    assert.is(await deployedText(), text)
  }

  await set(key.trimEnd())
  assert.is(await deployedText(), key)
})

inLab('the help for a private key in lab/files/ leads to the same file on the host', async () => {
  rmSync('lab/files', { recursive: true })
  write(`lab/files/nodes${path}`, key)
  declareFiles(path)
  const { out } = await quorate(['check', '--json'])
  const help = /write only (\{\{.*?\}\}) in (\S+), .*? as in (\{.*?\}), .*? secrets set ([\w.]+)/.exec(out)
  assert.ok(help, out)

  const [, line = '', template = '', entry = '', name = ''] = help
  rmSync(`lab/files/nodes${path}`)
  declareFiles(entry)
  write(template, `${line}\n`)
  await set(key, { name })

  assert.is(await deployedText(name), key)
  assert.not.match((await quorate(['check', '--json'])).out, 'secret-in-file')
})

inLab('several lines are refused while any file has the secret inside a line, and the help works', async () => {
  declareFiles(`{ path: ${path}, secrets: [dkim] }, { path: /etc/mail.conf, secrets: [dkim] }`)
  write('lab/files/nodes/etc/mail.conf.njk', 'dkim = {{ secrets.dkim }}\n')
  await set('one line')

  const { failure } = await expectFailure(set(key))
  assertFailure(failure, 'secret-invalid', [id])
  assert.is(failure.where, '/etc/mail.conf on n1')
  assert.is(await deployedText(), 'one line\n')

  write('lab/files/nodes/etc/mail.conf.njk', `${/\{\{.*\}\}/.exec(failure.next)?.[0]}\n`)
  await set(key)
  assert.is(await deployedText(), key)

  write(`lab/files/nodes${path}.njk`, 'dkim = {{ secrets.dkim }}\n')
  await assertRefused(deployedText(), 'secret-invalid', [id], 1)
})

inLab('a binary or oversized file is refused, and the secrets stay as they are', async () => {
  await set(key)
  const before = readFileSync('lab/secrets.yaml', 'utf8')

  for (const value of [Buffer.from([0x30, 0x82, 0x0a, 0xff]), 'a\n\0b\n', 'line\n'.repeat(80_000)])
    await assertRefused(set(value), 'secret-invalid', [id], 1)
  assert.is(readFileSync('lab/secrets.yaml', 'utf8'), before)
})

inLab('a paste is stored only if it is complete, and otherwise the advised pipe works', async () => {
  await set('\u001B[200~first\rsecond\u001B[201~\r', { isTTY: true })

  for (const input of [key, '\rlate\r', '-----BEGIN EC PRIVATE KEY-----\r', '\u001B[200~cut\r', 'typed\u0003'])
    await assertRefused(set(input, { isTTY: true }), 'usage', [id], 2)
  assert.is(await deployedText(), 'first\nsecond\n')

  const { failure } = await expectFailure(set(key, { isTTY: true }))
  await set(key, { name: /secrets set (\S+) <FILE/.exec(failure.next)?.[1] ?? '' })
  assert.is(await deployedText(), key)
})

test('a value with one line keeps the line ends of its template', () => {
  const secrets = createSecretSource(() => 'token')
  assert.is(fillPlaceholders([{ secret: id, kind: 'text', half: 'whole' }, '\r\n\n'], secrets, {}), 'token\r\n\n')
})

test('a password file of Proxmox VE cannot have several lines', async () => {
  const password = { secret: 'proxmox.storage.safe.password', kind: 'text', half: 'whole' } as const
  const secrets = createSecretSource(() => key)
  await assertRefused(() => fillPlaceholders([password, '\n'], secrets, {}), 'secret-invalid', [password.secret], 1)
})

test.run()

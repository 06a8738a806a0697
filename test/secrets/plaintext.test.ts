/** A plaintext secret is an error whose help works, and no output shows it. */
import { randomBytes, randomUUID } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { PassThrough } from 'node:stream'
import * as assert from 'uvu/assert'
import { runSecretsSetCommand } from '../../scripts/commands/secrets-set.ts'
import { unifiedDiff } from '../../scripts/lib/bundle/diff.ts'
import { fillPlaceholders } from '../../scripts/lib/bundle/fill-placeholders.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { inspectLabSecrets } from '../../scripts/lib/secrets/lab-secrets.ts'
import { readFilesToScanForSecrets } from '../../scripts/lib/secrets/leaks.ts'
import { loadSopsSecrets } from '../../scripts/lib/secrets/sources.ts'
import { suiteWithRepository } from '../bundle/temporary-repository.ts'
import { quorate } from '../docs/typing.ts'
import { withEnvironment } from '../tools/environment.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const test = suiteWithRepository('plaintext secrets')

const generate = () => `Kq7${randomBytes(8).toString('hex')}`
const [first, second, keyData] = [generate(), generate(), randomBytes(48).toString('base64')]
/** A plain word cannot be hidden everywhere, so each output must recognise its place. */
const word = 'sunflower'
const key = `-----BEGIN OPENSSH PRIVATE KEY-----\n${keyData}\n-----END OPENSSH PRIVATE KEY-----\n`

const settings = 'name: small\nplatform: proxmox\nmanagement: { network: lan }\n'
const accepted = `${settings}acceptWarnings: [{ rule: secret-in-file, subject: custom.app, reason: A test }]\n`
const lab = {
  'lab/lab.yaml': settings,
  'lab/networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'lab/nodes/n1.yaml': 'id: 1\naddresses:\n  lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 }\n',
}
const item = (keys: string) => ({ 'lab/services/custom.yaml': `app: { hosts: [n1], layer: monitoring, ${keys} }\n` })

function inLab(title: string, run: Parameters<typeof test>[1]): void {
  test(title, async (context) => {
    const { repository } = context
    await repository.commit(lab)
    const environment = { HOME: join(repository.folder, 'node_modules/home'), PATH: process.env['PATH'] ?? '' }
    await withEnvironment(environment, repository.folder, async () => await run(context))
  })
}

async function listProblems(): Promise<readonly Problem[]> {
  const { out } = await quorate(['check', '--json'])
  assertHidden(out, 'check')
  return (JSON.parse(out) as { problems: Problem[] }).problems.filter(({ rule }) => rule === 'secret-in-file')
}

function assertHidden(text: string, where: string, others: readonly string[] = []): void {
  for (const value of [first, second, word, keyData.slice(0, 20), ...others])
    assert.not.ok(text.includes(value), `${where} shows ${text.split('\n').find((line) => line.includes(value))}`)
}

/** Returns the output of `diff`. */
async function assertNoOutputShowsSecrets(others: readonly string[] = []): Promise<string> {
  const reviews = ['diff', 'diff --json', 'plan --verbose', 'plan --json', 'comment --dry-run'].map(
    (each) => `${each} --base HEAD`,
  )
  const said: string[] = []
  for (const command of [
    ...reviews,
    'check',
    'render --json --out node_modules/out/a',
    'site --out node_modules/out/b',
  ]) {
    const result = await quorate(command.split(' '))
    assert.is(result.exit, 0, result.said)
    assertHidden(result.said, command, others)
    said.push(result.said)
  }
  for (const { name, text } of await readFilesToScanForSecrets(['node_modules/out'])) assertHidden(text, name, others)
  return said[0]!
}

async function renderForHost(path: string): Promise<{ text: string; mode: string }> {
  const { rendering } = await inspectLabSecrets(resolve('lab'))
  const file = rendering.hosts['n1']!.parts.flatMap(({ files }) => files).find((each) => each.path === path)!
  const secrets = await loadSopsSecrets(resolve('lab'), rendering.secrets)
  return { text: fillPlaceholders(rendering.contents[file.content]!, secrets, {}), mode: file.mode }
}

async function storeSecret(help: string, value: string): Promise<void> {
  const positionals = [/secrets set ([\w.]+)/.exec(help)![1]!]
  await runSecretsSetCommand(
    { lab: 'lab', json: false, positionals },
    recordingTerminal().terminal,
    PassThrough.from([value]),
  )
}

inLab('no output shows an accepted secret when it is added, changed or removed', async ({ repository }) => {
  const commands = `onChange: [{ run: [app, --password, ${word}] }], onRemove: [{ run: [mysql, -p${word}] }],
    probe: [{ title: up, run: ['curl -u me:${word} localhost'] }]`
  const compose = (value: string) =>
    `image: app\nenvironment:\n  - DB_PASSWORD=${value}\n  - PASS=${word}\n  - OTHER=${value}\n`
  const files = { 'lab/files/n1/opt/compose.yaml': compose(first), 'lab/files/n1/opt/key': key }
  await repository.write({ ...item(`files: [/opt/compose.yaml, /opt/key], ${commands}`), ...files })
  assert.equal(
    (await listProblems()).map(({ severity }) => severity),
    Array(6).fill('error'),
  )

  await repository.write({ 'lab/lab.yaml': accepted })
  assert.match(await assertNoOutputShowsSecrets(), 'image: app')
  assert.not.match(readFileSync('node_modules/out/b/host-n1.html', 'utf8'), 'image: app')
  assert.equal(await renderForHost('/opt/compose.yaml'), { text: compose(first), mode: '0644' })
  assert.equal(await renderForHost('/opt/key'), { text: key, mode: '0644' })

  await repository.commit({})
  await repository.write({ 'lab/files/n1/opt/compose.yaml': compose(second) })
  assert.match(await assertNoOutputShowsSecrets(), /- +- DB_PASSWORD=\*{3}\n.*\+ +- DB_PASSWORD=\*{3}\n/)

  for (const path of ['lab/files', 'lab/services']) rmSync(path, { recursive: true })
  await repository.write({ 'lab/lab.yaml': settings })
  assert.match(await assertNoOutputShowsSecrets(), 'DB_PASSWORD=***')
})

inLab('the help for each password leads to the same files on the host', async ({ repository }) => {
  const texts = {
    '/opt/a.env': `PASSWORD=${first}\r\nURL=pg://app:${word}@db\r\n`,
    '/opt/b.ini': `password = "${second}"\n`,
  }
  let entries = ["{ path: /opt/a.env, mode: '0640', owner: 'root:app' }", '/opt/b.ini']
  const sources = Object.entries(texts).map(([path, text]) => [`lab/files/n1${path}`, text] as const)
  await repository.commit({ ...item(`files: [${entries.join()}]`), ...Object.fromEntries(sources) })
  await quorate(['secrets', 'keygen'])
  const problems = await listProblems()
  assert.equal(problems.map(({ message }) => message.slice(0, 6)).toSorted(), ['line 1', 'line 1', 'line 2'])

  const templates = new Map<string, string>()
  const values: [help: string, value: string][] = []
  for (const { message, help } of problems) {
    const [, line, source = ''] = /^line (\d) of (\S+)/.exec(message)!
    const [, template = '', reference = '', entry = ''] = /file to (\S+), write (.*?\}\}) .* here as (\{.*?\})/.exec(
      help,
    )!
    const text = templates.get(template) ?? readFileSync(source, 'utf8')
    const value = [first, second, word].find((each) => text.split('\n')[Number(line) - 1]!.includes(each))!
    templates.set(template, text.replace(value, reference))
    values.push([help, value])
    entries = entries.map((each) => (each.includes(source.slice('lab/files/n1'.length)) ? entry : each))
  }
  rmSync('lab/files', { recursive: true })
  await repository.write({ ...item(`files: [${entries.join()}]`), ...Object.fromEntries(templates) })
  for (const [help, value] of values) await storeSecret(help, value)

  assert.equal(await listProblems(), [])
  assert.equal(await renderForHost('/opt/a.env'), { text: texts['/opt/a.env'], mode: '0640' })
  assert.equal(await renderForHost('/opt/b.ini'), { text: texts['/opt/b.ini'], mode: '0600' })
  assert.match(await assertNoOutputShowsSecrets(), '<secret custom.app.password>')
})

inLab('the help for a command leads to a script with the same value', async ({ repository }) => {
  await repository.write(item(`packages: [app], onChange: [{ run: [app, --token, ${first}] }]`))
  await quorate(['secrets', 'keygen'])
  const { help } = (await listProblems())[0]!
  const [, source = '', reference, entry, path = ''] =
    /script (\S+), write (.*?\}\}) .* add (\{ path: (\S+),.*?\})/.exec(help)!

  const script = `#!/bin/sh\napp --token '${reference}'\n`
  await repository.write({ ...item(`files: [${entry}], onChange: [{ run: [${path}] }]`), [source]: script })
  await storeSecret(help, first)
  assert.equal(await listProblems(), [])
  assert.equal(await renderForHost(path), { text: `#!/bin/sh\napp --token '${first}'\n`, mode: '0700' })
})

inLab('a secret is an error wherever the lab has it, and a default is a warning', async ({ repository }) => {
  await repository.write({
    ...item('files: [/opt/a, /opt/b]'),
    'lab/files/n1/opt/a.njk': `{% set value = "${first}" %}password={{ value }}\n`,
    'lab/files/n1/opt/b': 'POSTGRES_PASSWORD=postgres\n',
    'lab/files/n1/opt/unused': `token=${second}\n`,
    'lab/as-found/n1/etc/app.conf': key,
    'lab/services/interfaces.yaml': `hosts: [n1]\noptions: { n1: { vmbr0: [post-up login --password ${word}] } }\n`,
  })
  assert.equal(
    (await listProblems()).map(({ severity, file }) => `${severity} ${file}`),
    [
      'error lab/as-found/n1/etc/app.conf',
      'error lab/files/n1/opt/unused',
      'error lab/services/custom.yaml',
      'warning lab/services/custom.yaml',
      'error lab/services/interfaces.yaml',
    ],
  )
})

inLab('a problem on the line of a secret does not quote it', async ({ repository }) => {
  for (const keys of [
    `password: ${word}`,
    `minimum: 'PASSWORD=${word}'`,
    `onChange: [{ run: [app, --token, ${word} }`,
  ]) {
    await repository.write(item(keys))
    const { exit, said } = await quorate(['check'])
    assert.is(exit, 1)
    assertHidden(said, keys)
  }
})

inLab('no output shows the secret part of the URL that receives the alerts', async ({ repository }) => {
  const url = `https://alerts.home.test/ping/${randomUUID()}`
  await repository.write({ 'lab/lab.yaml': `${settings}notify: { ops: { webhook: { url: '${url}' } } }\n` })
  assert.equal(await listProblems(), [])

  assert.match(await assertNoOutputShowsSecrets([url.slice(-36)]), 'https://alerts.home.test/***')
})

inLab('another version of quorate gets the exact rendering, because it may deploy it', async ({ repository }) => {
  await repository.write({ ...item('files: [/opt/a]'), 'lab/files/n1/opt/a': `password=${first}\n` })
  const environment = { HOME: join(repository.folder, 'quorate-base-1'), PATH: process.env['PATH'] ?? '' }
  await withEnvironment(environment, repository.folder, async () =>
    assert.match((await quorate(['render', '--json'])).out, first),
  )
})

test('the change that moves a value into the secrets hides it, whatever its name', () => {
  const moved = unifiedDiff(`a=1\ncode="${word}"\n`, 'a=1\ncode="<secret custom.app.code>"\n', 1)
  assert.is(moved, '@@ -1,2 +1,2 @@\n a=1\n-code=***\n+code="<secret custom.app.code>"\n')
  assertHidden(unifiedDiff(`${word}\n`, '<secret custom.app.code>\n', 1)!, 'a whole file')
})

test.run()

/** A plaintext secret is an error whose help works, and no output shows it. */
import { randomBytes, randomUUID } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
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
const item = (keys: string, hosts = 'n1') => ({
  'lab/services/custom.yaml': `app: { hosts: [${hosts}], layer: monitoring, ${keys} }\n`,
})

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

async function renderForHost(path: string, host = 'n1'): Promise<{ text: string; mode: string }> {
  const { rendering } = await inspectLabSecrets(resolve('lab'))
  const file = rendering.hosts[host]!.parts.flatMap(({ files }) => files).find((each) => each.path === path)!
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

inLab('--save-json writes the document of --json, and hides the same values', async ({ repository }) => {
  const files = { 'lab/lab.yaml': accepted, 'lab/files/n1/etc/app.conf': `password = ${first}\n` }
  await repository.write({ ...files, ...item(`title: for ${first}, files: [/etc/app.conf, /etc/${first}]`) })
  await repository.write({ [`lab/files/n1/etc/${first}`]: 'text\n', 'node_modules/saved.json': '' })

  for (const command of [['check'], ['diff', '--base', 'HEAD'], ['plan', '--base', 'HEAD']]) {
    const { out } = await quorate([...command, '--save-json', 'node_modules/saved.json'])
    assert.is(out, (await quorate(command)).out)
    const saved = await repository.read('node_modules/saved.json')
    assertHidden(saved, command.join(' '))
    assert.equal(JSON.parse(saved), JSON.parse((await quorate([...command, '--json'])).out))
  }
  assert.is((await quorate(['check', '--save-json', 'missing/saved.json'])).exit, 2)

  await repository.write({ 'lab/lab.yaml': 'unknown: 1\n' })
  assert.is((await quorate(['plan', '--base', 'HEAD', '--save-json', 'node_modules/saved.json'])).exit, 1)
  assert.is(await repository.read('node_modules/saved.json'), '', 'the earlier document is gone')
})

inLab('no output shows an accepted secret when it is added, changed or removed', async ({ repository }) => {
  const commands = `onChange: [{ run: [app, --password, ${word}] }], onRemove: [{ run: [mysql, -p${word}] }],
    probe: [{ title: up, run: [curl, '-u me:${word} localhost'] }]`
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

/** Does what the help says, and nothing else. `entries` is the item's list of files. Returns the new list. */
async function followHelp({ message, help }: Problem, entries: readonly string[], hosts = 'n1'): Promise<string[]> {
  const [, line, source = ''] = /^line (\d+) of (\S+)/.exec(message)!
  const [reference] = /\{\{ .*? \}\}/.exec(help)!
  const [entry, path = ''] = /\{ path: (\S+),.*?\}/.exec(help)!
  const name = /(?:file to|in) (\S+\.njk)/.exec(help)?.[1]

  const text = readFileSync(source, 'utf8')
  const lines = text.split('\n')
  const index = Number(line) - 1
  const isWhole = help.includes('write only')
  const value = isWhole ? text : [first, second, word, 'changeme'].find((each) => lines[index]!.includes(each))!
  rmSync(source)
  writeFileSync(
    name === undefined ? source : join(dirname(source), basename(name)),
    isWhole ? reference : lines.with(index, lines[index]!.replace(value, reference)).join('\n'),
  )

  const changed = entries.map((each) => (each.includes(path) ? entry : each))
  writeFileSync('lab/services/custom.yaml', item(`files: [${changed.join()}]`, hosts)['lab/services/custom.yaml'])
  await storeSecret(help, value)
  return changed
}

for (const [order, next] of Object.entries({ first: 0, last: -1 })) {
  inLab(`each help works alone, from the ${order} one, and leads to the same files`, async ({ repository }) => {
    const texts = {
      '/opt/.env': `DB_PASS=${first}\r\nSMTP_PASSWORD=changeme\r\nURL=pg://app:${word}@db\r\n`,
      '/opt/b.ini': `password = "${second}"\n`,
    }
    let entries = ["{ path: /opt/.env, mode: '0640', owner: 'root:app' }", '/opt/b.ini']
    const sources = Object.entries(texts).map(([path, text]) => [`lab/files/n1${path}`, text] as const)
    await repository.commit({ ...item(`files: [${entries.join()}]`), ...Object.fromEntries(sources) })
    await quorate(['secrets', 'keygen'])

    for (let left = 4; left > 0; left -= 1) {
      const problems = await listProblems()
      assert.is(problems.length, left)
      entries = await followHelp(problems.at(next)!, entries)
    }

    assert.equal(await listProblems(), [])
    assert.match(entries[0]!, /\bsmtp_password\b/)
    assert.equal(await renderForHost('/opt/.env'), { text: texts['/opt/.env'], mode: '0640' })
    assert.equal(await renderForHost('/opt/b.ini'), { text: texts['/opt/b.ini'], mode: '0600' })
    if (next === 0) assert.match(await assertNoOutputShowsSecrets(), '<secret custom.app.password>')
  })
}

inLab("the help for one host's source leaves that of another host as it is", async ({ repository }) => {
  await repository.write({
    ...item('files: [/opt/a]', 'nodes'),
    'lab/nodes/n2.yaml': lab['lab/nodes/n1.yaml'].replace('id: 1', 'id: 2').replace('.11', '.12'),
    'lab/files/n1/opt/a': `password=${first}\n`,
    'lab/files/n2/opt/a': `password=${second}\n`,
  })
  await quorate(['secrets', 'keygen'])
  const entries = await followHelp((await listProblems())[0]!, ['/opt/a'], 'nodes')
  assert.equal(await renderForHost('/opt/a', 'n2'), { text: `password=${second}\n`, mode: '0644' })

  await followHelp((await listProblems())[0]!, entries, 'nodes')
  assert.equal(await renderForHost('/opt/a'), { text: `password=${first}\n`, mode: '0600' })
  assert.equal(await renderForHost('/opt/a', 'n2'), { text: `password=${second}\n`, mode: '0600' })

  await repository.write(item('files: [{ path: /opt/a, secrets: [password, password_2, unused] }]', 'nodes'))
  assert.match((await quorate(['check', '--json'])).out, /custom\.app\.unused.* is never printed/)
})

inLab('the help for a private key leads to a file that others cannot read', async ({ repository }) => {
  let entries = ['/opt/a', "{ path: /opt/b, mode: '0644' }", "{ path: /opt/c, mode: '0640', owner: 'root:app' }"]
  const sources = ['a', 'b', 'c'].map((name) => [`lab/files/n1/opt/${name}`, key] as const)
  await repository.write({ ...item(`files: [${entries.join()}]`), ...Object.fromEntries(sources) })
  await quorate(['secrets', 'keygen'])
  for (const problem of await listProblems()) entries = await followHelp(problem, entries)

  for (const [path, mode] of Object.entries({ '/opt/a': '0600', '/opt/b': '0600', '/opt/c': '0640' }))
    assert.equal(await renderForHost(path), { text: key, mode })
})

const findAcceptance = (text: string) => /\{ rule: .*?\}/.exec(text)![0]
const accepting = (entries: readonly string[]) => ({
  'lab/lab.yaml': `${settings}acceptWarnings: [${entries.join()}]\n`,
})

inLab('the entry that the help offers accepts no later secret', async ({ repository }) => {
  const [own, unused] = ['lab/files/n1/opt/.env', 'lab/files/n1/opt/unused']
  const command = (value: string) => `{ run: [app, --token, ${value}] }`
  await repository.write({
    ...item(`files: [/opt/.env], onChange: [${command(first)}]`),
    [own]: `DB_PASS=${first}\nSMTP_PASSWORD=changeme\n`,
    [unused]: `token=${first}\n`,
  })
  const errors = (await listProblems()).filter(({ severity }) => severity === 'error')
  const entries = errors.map(({ help }) => findAcceptance(help))
  const forDefault = '{ rule: secret-in-file, subject: "files/n1/opt/.env:SMTP_PASSWORD:default", reason: WHY }'
  await repository.write(accepting([...entries, forDefault]))
  assert.equal(await listProblems(), [])

  rmSync(own)
  await repository.write({
    ...item(`files: [/opt/.env], onChange: [${command(first)}, ${command(second)}]`),
    [`${own}.njk`]: `API_TOKEN=${second}\nDB_PASS=${first}\nSMTP_PASSWORD=${second}\nDB_PASS=${second}\n`,
    [unused]: `token=${first}\npassword=${second}\n`,
  })
  assert.equal(
    (await listProblems()).map(({ severity, help }) => `${severity} ${/subject: "(.*?)"/.exec(help)![1]}`),
    [
      'error files/n1/opt/unused:password',
      'error files/n1/opt/.env:API_TOKEN',
      'error files/n1/opt/.env:SMTP_PASSWORD',
      'error files/n1/opt/.env:DB_PASS:2',
      'error custom.app.onChange:token:2',
    ],
  )

  const wholes = ['files/n1/opt/.env.njk', 'files/n1/opt/unused', 'custom.app.onChange']
  await repository.write(accepting(wholes.map((each) => `{ rule: secret-in-file, subject: ${each}, reason: WHY }`)))
  assert.equal(await listProblems(), [])
})

inLab('the comment shows each help whole, in the order of the lines', async ({ repository }) => {
  const lines = Array.from({ length: 11 }, (_, at) =>
    [5, 9, 10, 11].includes(at + 1) ? `DB${at}_PASS=${first}${at}` : '',
  )
  const deep = '/opt/a_long_name/of_an_application/with/its/configuration/compose_file.yaml'
  await repository.write({
    ...item(`files: [/opt/.env, ${deep}, /opt/key], onChange: [{ run: [app, --token, ${first}] }]`),
    'lab/files/n1/opt/.env': lines.join('\n'),
    [`lab/files/n1${deep}`]: `format: '{{.Name}}'\nDB_PASSWORD: ${second}\n`,
    'lab/files/n1/opt/key': key,
  })
  const problems = await listProblems()
  const { out } = await quorate(['comment', '--dry-run', '--base', 'HEAD'])
  const shown = out.split('\n').filter((line) => line.includes('secret-in-file'))
  assertHidden(out, 'the comment')
  assert.equal(
    shown.map((line) => / line (\d+) of /.exec(line)?.[1]),
    ['5', '9', '10', '11', '2', '1', undefined],
  )

  for (const [index, { help }] of problems.entries()) {
    const markdown = shown[index]!.split('<br>help: ')[1]!
    assert.is(markdown.replaceAll('`', ''), help)
    assert.match(help, 'Replace a pushed secret afterwards')
    for (const [code] of help.matchAll(/\{.*?\}+|"quorate .*?"/g)) assert.match(markdown, `\`${code}\``)
  }
  assert.ok(problems[0]!.help.length < 400, problems[0]!.help)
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
  const problems = await listProblems()
  assert.match(problems[2]!.help, 'write {{ secrets.password }} where the template prints it')
  assert.equal(
    problems.map(({ severity, file }) => `${severity} ${file}`),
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

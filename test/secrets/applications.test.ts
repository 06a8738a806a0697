/** Follows an application's secret from the commands to the .env that a host gets. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { PassThrough } from 'node:stream'
import * as assert from 'uvu/assert'
import { runSecretsSetCommand } from '../../scripts/commands/secrets-set.ts'
import { fillPlaceholders, type SecretValueProvider } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { formatSopsConfig } from '../../scripts/lib/secrets/creation-rule.ts'
import { createFakeSecrets } from '../../scripts/lib/secrets/fake-secrets.ts'
import { maskSecrets } from '../../scripts/lib/secrets/mask.ts'
import { createSecretSource, loadSopsSecrets } from '../../scripts/lib/secrets/sources.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { quorate } from '../docs/typing.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { assertRefused, expectFailure } from '../tools/assert-refused.ts'
import { withEnvironment } from '../tools/environment.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const test = suiteWithFolder('secrets of applications')
const id = 'apps.shop.DB_PASSWORD'
const files = {
  ...buildSmallLab('services/apps.yaml: { shop: { hosts: [web], secrets: [DB_PASSWORD] } }'),
  'apps/shop/compose.yaml': 'services:\n  db:\n    image: db:1.0\n    environment: ["PASSWORD=${DB_PASSWORD}"]\n',
}
const rendering = renderLabFiles(files)

function inLab(title: string, run: () => Promise<void>): void {
  test(title, async ({ folder }) => {
    const repository = join(folder, 'my-lab')
    for (const { path, text } of labValuesToSources(files)) {
      mkdirSync(dirname(join(repository, 'lab', path)), { recursive: true })
      writeFileSync(join(repository, 'lab', path), text)
    }
    writeFileSync(join(repository, 'package.json'), '{}\n')
    writeFileSync(join(repository, '.sops.yaml'), formatSopsConfig('lab/secrets.yaml', []))

    await withEnvironment({ HOME: folder, PATH: '/nonexistent' }, repository, async () => {
      await runCommand('secrets keygen')
      await run()
    })
  })
}

async function runCommand(line: string, expectedExit = 0): Promise<string> {
  const { exit, out, said } = await quorate(line.split(' '))
  assert.is(exit, expectedExit, said)
  return out
}

async function set(value: string, name = id): Promise<void> {
  const keyboard = PassThrough.from([value])
  await runSecretsSetCommand({ lab: 'lab', json: false, positionals: [name] }, recordingTerminal().terminal, keyboard)
}

function fillLine(secrets: SecretValueProvider): string {
  const file = rendering.hosts['web']!.parts.flatMap((part) => part.files).find(({ path }) => path.endsWith('/.env'))!
  return /^DB_PASSWORD=(.*)$/m.exec(fillPlaceholders(rendering.contents[file.content]!, secrets, {}))![1]!
}

inLab('a value with any characters is stored, printed and written on one line', async () => {
  const value = ' a"b\'$c #d\te\r\nfü\\'
  await set(value)
  await runCommand('secrets check')
  assert.is((JSON.parse(await runCommand(`secrets get ${id} --json`)) as { value: string }).value, value)
  assert.is(fillLine(await loadSopsSecrets(resolve('lab'), rendering.secrets)), '" a\\"b\'\\$c #d\te\\r\\nfü\\\\"')
})

inLab('a NUL character is refused when it is set', async () => {
  await assertRefused(set('a\0b'), 'secret-invalid', ['NUL'], 1)
})

inLab('a value of letters and digits is generated, but only by name, because it may come from outside', async () => {
  assert.match(await runCommand('secrets generate --all'), id)
  await runCommand('secrets check', 1)
  await runCommand(`secrets generate ${id}`)
  await runCommand('secrets check')
  assert.match(await runCommand(`secrets get ${id}`), /^[a-z0-9]{32,}\n$/)
})

inLab('after a rename, the help copies the old value', async () => {
  await set('known to the database')
  renameSync('lab/apps/shop', 'lab/apps/store')
  writeFileSync('lab/services/apps.yaml', 'store: { hosts: [web], secrets: [DB_PASSWORD] }\n')
  const renamed = { 'apps.store.DB_PASSWORD': rendering.secrets[id]! }
  const { failure } = await expectFailure(loadSopsSecrets(resolve('lab'), renamed))
  assert.match(failure.next, `secrets get ${id} |`)

  const { said } = await quorate(['secrets', 'check'])
  const [, get = '', name] = /(secrets get \S+) \| .* secrets set ([\w.]+)/.exec(said) ?? []
  await set(await runCommand(get), name)
  assert.is(await runCommand('secrets get apps.store.DB_PASSWORD'), 'known to the database\n')
})

test('simulated hosts get a fake value', () => {
  assert.match(fillLine(createFakeSecrets()), /^"\w+"$/)
})

test('a value is masked as the container has it, and as .env has it', () => {
  for (const value of ['p$"\\ssword$', 'a$b$c', 'one $line here\nand $another one', 'a$\nb$\nc$\nd$']) {
    const line = fillLine(createSecretSource(() => value))
    assert.is(maskSecrets(`read ${value}.`, [value]), 'read ***.')
    assert.is(maskSecrets(`read ${line}.`, [value]), 'read "***".')
  }
})

test.run()

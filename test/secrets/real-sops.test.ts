/** Tests `quorate secrets` with the real sops, and reads the result back as a deployment does. */
import { execFileSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { loadSopsSecrets } from '../../scripts/lib/secrets/sources.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { encryptImportedSecrets } from '../../scripts/lib/inventory/encrypt-secrets.ts'
import { inspectLabSecrets } from '../../scripts/lib/secrets/lab-secrets.ts'
import { runSecretsCheckCommand } from '../../scripts/commands/secrets-check.ts'
import { runSecretsEditCommand } from '../../scripts/commands/secrets-edit.ts'
import { runSecretsRotateCommand } from '../../scripts/commands/secrets-rotate.ts'
import { runSecretsSetCommand } from '../../scripts/commands/secrets-set.ts'
import { createTempFolder } from '../tools/folders.ts'
import { sopsSkipReason } from './sops-skip.ts'

const exampleLab = fileURLToPath(new URL('../../docs/examples/demo', import.meta.url))
const password = 'keepalived.services.password'
const keys = ['cluster', 'services'].flatMap((vpn) => ['pve1', 'pve2', 'pve3'].map((host) => `tinc.${vpn}.${host}`))
const [mine, others] = [await generateIdentity(), await generateIdentity()]

const all = suite<{ folder: string; lab: string; environment: NodeJS.ProcessEnv }>('secrets with the real sops')
all.before.each(async (context) => {
  context.folder = createTempFolder()
  context.lab = join(context.folder, 'lab')
  context.environment = { ...process.env }
  await cp(exampleLab, context.lab, { recursive: true })
  await writeFile(join(context.folder, 'package.json'), '{}\n')
  await writeSopsConfig(context.folder, [mine])
  process.env['SOPS_AGE_KEY'] = mine
})
all.after.each(({ environment }) => {
  process.env = environment
})

const test =
  sopsSkipReason === null
    ? all
    : (name: string, ..._rest: readonly unknown[]) => all.skip(`${name} (${sopsSkipReason})`)

async function writeSopsConfig(folder: string, identities: readonly string[]): Promise<void> {
  const recipients = await Promise.all(identities.map((identity) => identityToRecipient(identity)))
  const rule = `creation_rules:\n  - path_regex: lab/secrets\\.yaml$\n    age: ${recipients.join(',')}\n`
  await writeFile(join(folder, '.sops.yaml'), rule)
}

function createRecorder() {
  let printed = ''
  const say = (text: string) => void (printed += text)
  return { terminal: { out: say, note: say, colour: false, columns: 80, live: false }, text: () => printed }
}

async function setSecret(lab: string, id: string, value: string): Promise<void> {
  assert.is(
    await runSecretsSetCommand(
      { lab, json: false, positionals: [id] },
      createRecorder().terminal,
      PassThrough.from([`${value}\n`]),
    ),
    0,
  )
}

/** Reads a secret as a deployment does. */
async function valueOf(lab: string, id: string): Promise<string> {
  const { declared } = await inspectLabSecrets(lab)
  const secrets = await loadSopsSecrets(lab, { [id]: { ...declared[id]!, fingerprint: '' } })
  return secrets.value(id, declared[id]!.kind, id === password ? 'whole' : 'private')
}

function pem(): string {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  return privateKey.export({ type: 'pkcs1', format: 'pem' })
}

async function readAdvice(lab: string): Promise<string> {
  return await setSecret(lab, password, 'second').then(
    () => '',
    (error: FailureError) => error.failure.next,
  )
}

test('the suggested commands re-encrypt a file whose rules leave a secret in plain text', async ({ lab }) => {
  const sops = (command: string) =>
    execFileSync('sops', [...command.split(' '), join(lab, 'secrets.yaml')], { cwd: lab })
  await writeFile(join(lab, 'secrets.yaml'), 'keepalived: { services: { password: first } }\nother: value\n')
  sops('encrypt --in-place --encrypted-regex other')
  for (const command of (await readAdvice(lab)).match(/(?<="sops )[^"]+/g) ?? []) sops(command)
  await setSecret(lab, password, 'second')
  assert.is(await valueOf(lab, password), 'second')
})

test('after an edit without sops, the advice names the file and the folder of the lab', async ({ lab }) => {
  await setSecret(lab, password, 'first')
  const file = join(lab, 'secrets.yaml')
  const text = await readFile(file, 'utf8')
  await writeFile(file, text.replace(/password: .*/, 'password: plain'))
  assert.match(await readAdvice(lab), `git log -p -- ${file}`)
  await writeFile(file, text.replace(/ +mac: .*\n/, ''))
  const helps = (await inspectLabSecrets(lab)).problems.map(({ help }) => help).join('\n')
  assert.match(helps, 'git log -p -- lab/secrets.yaml')
  assert.match(helps, /secrets set tinc\.cluster\.pve1 --lab \S+\/lab$/m)
})

test('an import stores a secret that the lab does not declare yet', async ({ lab }) => {
  const found = {
    id: 'k3s.token',
    value: 'found there',
    at: { host: 'pve1', path: '/etc/rancher/k3s/config.yaml', line: 0 },
  }
  assert.equal(await encryptImportedSecrets(lab, [found]), { encrypted: [found.id], unset: [] })
  const secrets = await loadSopsSecrets(lab, { [found.id]: { kind: 'text', fingerprint: '' } })
  assert.is(secrets.value(found.id, 'text', 'whole'), found.value)
})

test('every secret of a lab can be set, and is read back unchanged', async ({ lab }) => {
  // Characters that are special in YAML or a shell.
  const odd = '%*&|;<>~'
  await setSecret(lab, password, odd)
  const made = keys.map((id) => [id, pem()] as const)
  for (const [id, key] of made) await setSecret(lab, id, key.trimEnd())
  for (const [id, key] of made) assert.is(await valueOf(lab, id), key)
  assert.is(await valueOf(lab, password), odd)
  const { terminal, text } = createRecorder()
  assert.is(await runSecretsCheckCommand({ lab, json: false }, terminal), 0)
  assert.match(text(), '7 secrets, all set, encrypted for 1 recipient; no problems')
})

test('edit stores a changed value, and reports no change if the editor saves nothing', async ({ lab }) => {
  await setSecret(lab, password, 'hunter2s')
  const file = join(lab, 'secrets.yaml')
  const before = await readFile(file, 'utf8')
  process.env['EDITOR'] = 'true'
  const nothing = createRecorder()
  // Unset keys are reported whether or not the file was saved.
  assert.is(await runSecretsEditCommand({ lab, json: false }, nothing.terminal), 1)
  assert.match(nothing.text(), 'nothing was changed')
  assert.is(await readFile(file, 'utf8'), before)
  process.env['EDITOR'] = 'sed -i s/hunter2s/hunter3s/'
  await runSecretsEditCommand({ lab, json: false }, createRecorder().terminal)
  assert.is(await valueOf(lab, password), 'hunter3s')
})

test('after rotate, only the recipients that .sops.yaml now lists can decrypt', async ({ folder, lab }) => {
  await setSecret(lab, password, 'hunter2s')
  await writeSopsConfig(folder, [others])
  const file = join(lab, 'secrets.yaml')
  const before = await readFile(file, 'utf8')
  assert.is(
    await runSecretsRotateCommand({ lab, json: false }, createRecorder().terminal).catch(reasonOf),
    'sops failed to generate a new data key',
  )
  assert.is(await readFile(file, 'utf8'), before, 'a removed recipient cannot generate the new key')
  process.env['SOPS_AGE_KEY'] = `${mine}\n${others}`
  assert.is(await runSecretsRotateCommand({ lab, json: false }, createRecorder().terminal), 0)
  process.env['SOPS_AGE_KEY'] = others
  assert.is(await valueOf(lab, password), 'hunter2s')
  const seen = execFileSync('sops', ['decrypt', '--extract', '["keepalived"]["services"]["password"]', file])
  assert.is(seen.toString(), 'hunter2s')
  process.env['SOPS_AGE_KEY'] = mine
  assert.match(await valueOf(lab, password).catch(reasonOf), /^the age identity for age1\w+ cannot decrypt/)
})

function reasonOf(error: unknown): string {
  if (error instanceof FailureError) return error.failure.what.split(':')[0] ?? ''
  throw error
}

all.run()

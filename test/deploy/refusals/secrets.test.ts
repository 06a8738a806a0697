/** A secret that cannot be decrypted, or is not there, is never replaced by an empty value. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { decryptSecretsFile } from '../../../scripts/lib/secrets/decrypt.ts'
import { loadSopsSecrets } from '../../../scripts/lib/secrets/sources.ts'
import { setSecretInSopsFile } from '../../../scripts/lib/secrets/set-secret.ts'
import { ageLines, writeSopsText } from '../../secrets/sops-writer.ts'
import { installFakeSops } from '../../secrets/fake-sops.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { createTempFolder } from '../../tools/folders.ts'

const key = randomBytes(32)
const recipient = await identityToRecipient(await generateIdentity())
const encrypted = writeSopsText([['password', 'hunter2secret']], { key, age: await ageLines([recipient], key) })

const test = suite<{ folder: string; file: string; env: NodeJS.ProcessEnv }>('secrets that cannot be used')

/** Changes process.env in place, because programs inherit only that object's variables. */
function setEnvironment(env: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name)
  Object.assign(process.env, env)
}

test.before.each(async (context) => {
  context.folder = createTempFolder()
  context.file = join(context.folder, 'secrets.yaml')
  context.env = { ...process.env }
  await writeFile(context.file, encrypted)
  // The identities of the person who runs the tests must not be found.
  setEnvironment({ HOME: context.folder, XDG_CONFIG_HOME: context.folder })
})
test.after.each(({ env }) => {
  setEnvironment(env)
})

test('secrets are refused if there is no age identity', ({ file }) =>
  assertRefused(decryptSecretsFile(file), 'age-identity-missing'))

test('secrets are refused if the age identity is not a recipient', async ({ file }) => {
  process.env['SOPS_AGE_KEY'] = await generateIdentity()
  await assertRefused(decryptSecretsFile(file), 'age-identity-rejected', [recipient])
})

test('a SOPS_AGE_KEY_CMD with an open quote is refused', ({ file }) => {
  process.env['SOPS_AGE_KEY_CMD'] = '"pass show'
  return assertRefused(decryptSecretsFile(file), 'age-command-failed', ['quote'])
})

test('a SOPS_AGE_KEY_CMD that fails is reported', ({ file }) => {
  process.env['SOPS_AGE_KEY_CMD'] = '/bin/sh -c "exit 3"'
  return assertRefused(decryptSecretsFile(file), 'age-command-failed', ['3'])
})

test('a secret that was not loaded has no value', async ({ folder }) => {
  const secrets = await loadSopsSecrets(folder, {})
  await assertRefused(() => secrets.value('password', 'text', 'whole'), 'secret-missing', ['"password"'], 1)
})

test('no file of secrets is created if sops fails to encrypt', async ({ folder, file }) => {
  await rm(file)
  await installFakeSops(folder, { code: 1 })
  const lab = {
    file,
    text: null,
    rule: { recipients: ['age1x'], otherKeys: [], problem: null },
    declared: {},
  } as unknown as Parameters<typeof setSecretInSopsFile>[0]
  await assertRefused(setSecretInSopsFile(lab, 'password', 'hunter2secret'), 'sops-failed')
  assert.not.ok(existsSync(file))
})

test.run()

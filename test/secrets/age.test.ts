/** Tests decryption with an age identity from every location that SOPS searches. */
import { randomBytes } from 'node:crypto'
import { chmod, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { generateIdentity, generateHybridIdentity, identityToRecipient } from 'age-encryption'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { decryptSecretsFile } from '../../scripts/lib/secrets/decrypt.ts'
import { expectFailureMessage } from '../tools/assert-refused.ts'
import { createTempFolder } from '../tools/folders.ts'
import { ageLines, writeSopsText } from './sops-writer.ts'

const variables = ['HOME', 'XDG_CONFIG_HOME', 'PATH', 'SOPS_AGE_KEY', 'SOPS_AGE_KEY_FILE', 'SOPS_AGE_KEY_CMD']
const test = suite<{ folder: string; before: readonly (string | undefined)[] }>('age')
test.before.each((context) => {
  context.folder = createTempFolder()
  context.before = variables.map((name) => process.env[name])
  for (const name of variables) delete process.env[name]
  process.env['HOME'] = context.folder
})
test.after.each(({ before }) => {
  for (const [index, name] of variables.entries()) {
    if (before[index] === undefined) delete process.env[name]
    else process.env[name] = before[index]
  }
})

/** Writes a file with one secret, encrypted for these identities. */
async function encryptedFor(folder: string, ...identities: readonly string[]): Promise<string> {
  const key = randomBytes(32)
  const recipients = await Promise.all(identities.map(identityToRecipient))
  const path = join(folder, 'secrets.yaml')
  await writeFile(path, writeSopsText([['a', 'hunter2secret']], { key, age: await ageLines(recipients, key) }))
  return path
}

async function assertDecrypts(path: string): Promise<void> {
  assert.equal([...(await decryptSecretsFile(path))], [['a', 'hunter2secret']])
}

function readRefusal(path: string) {
  return expectFailureMessage(decryptSecretsFile(path))
}

test('each of several recipients can decrypt the file, including one with a post-quantum identity', async ({
  folder,
}) => {
  const identities = [await generateIdentity(), await generateIdentity(), await generateHybridIdentity()]
  const path = await encryptedFor(folder, ...identities)
  for (const identity of identities) {
    process.env['SOPS_AGE_KEY'] = `# mine\n${identity}\n`
    await assertDecrypts(path)
  }
})

test('identities are read from SOPS_AGE_KEY_FILE and from the default key file, and comments are skipped', async ({
  folder,
}) => {
  const [mine, other] = [await generateIdentity(), await generateIdentity()]
  const path = await encryptedFor(folder, mine)
  await writeFile(join(folder, 'named'), `# created: today\n\n${other}\n${mine}\n`)
  process.env['SOPS_AGE_KEY_FILE'] = join(folder, 'named')
  await assertDecrypts(path)
  delete process.env['SOPS_AGE_KEY_FILE']
  const usual = join(folder, process.platform === 'darwin' ? 'Library/Application Support' : '.config', 'sops/age')
  await mkdir(usual, { recursive: true })
  await writeFile(join(usual, 'keys.txt'), mine)
  await assertDecrypts(path)
})

test('SOPS_AGE_KEY_CMD runs without a shell, once per recipient, until an identity matches', async ({ folder }) => {
  const [other, mine] = [await generateIdentity(), await generateIdentity()]
  const path = await encryptedFor(folder, other, mine)
  const program = join(folder, 'print key')
  await writeFile(program, `#!/bin/sh\n[ "$SOPS_AGE_RECIPIENT" != ${await identityToRecipient(mine)} ] || echo "$1"\n`)
  await chmod(program, 0o755)
  process.env['PATH'] = '/usr/bin:/bin'
  process.env['SOPS_AGE_KEY_CMD'] = `"${program}" ${mine} '; touch ${folder}/planted'`
  await assertDecrypts(path)
  process.env['SOPS_AGE_KEY_CMD'] = `/bin/sh -c 'echo ${mine}; exit 3'`
  const message = await readRefusal(path)
  assert.match(message, /SOPS_AGE_KEY_CMD.* exited with 3/)
  assert.not.match(message, mine)
})

test('if no identity is found, the error lists the searched locations and the recipients', async ({ folder }) => {
  const mine = await generateIdentity()
  const path = await encryptedFor(folder, mine)
  const message = await readRefusal(path)
  assert.match(message, await identityToRecipient(mine))
  for (const place of ['SOPS_AGE_KEY', 'keys.txt (no such file)', 'SOPS_AGE_KEY_CMD']) {
    assert.ok(message.includes(place), message)
  }
})

test('a wrong identity, a damaged data key and a malformed identity get distinct errors that show no key', async ({
  folder,
}) => {
  const [mine, other] = [await generateIdentity(), await generateIdentity()]
  process.env['SOPS_AGE_KEY'] = mine
  const stranger = await readRefusal(await encryptedFor(folder, other))
  assert.match(stranger, `${await identityToRecipient(mine)} cannot decrypt`)
  const key = randomBytes(32)
  const age = await ageLines([await identityToRecipient(mine)], key)
  const cut = age.filter((_, index) => index !== 4)
  const path = join(folder, 'secrets.yaml')
  await writeFile(path, writeSopsText([['a', 'x']], { key, age: cut }))
  const damaged = await readRefusal(path)
  assert.match(damaged, /data key for age1\S+ .*modified/)
  process.env['SOPS_AGE_KEY'] = mine.slice(0, -1)
  const malformed = await readRefusal(path)
  assert.match(malformed, /identity is malformed/)
  for (const message of [stranger, damaged, malformed]) assert.not.match(message, mine.slice(0, 30))
})

test.run()

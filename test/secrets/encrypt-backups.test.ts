/** Tests which recipients the backups of `quorate keep` are encrypted for. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Decrypter, generateIdentity, identityToRecipient } from 'age-encryption'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { findNodeBackupSopsRule, createAgeEncrypter } from '../../scripts/lib/secrets/encrypt-backups.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { createTempFolder } from '../tools/folders.ts'

const [anna, ben] = [await generateIdentity(), await generateIdentity()]
const groups = `{ path_regex: 'secrets\\.yaml$', key_groups: [{ age: [${await identityToRecipient(anna)}] }, { age: [${await identityToRecipient(ben)}] }]`
const repository = createTempFolder()
mkdirSync(join(repository, 'lab'))

async function encryptBackup(...rules: readonly string[]): Promise<Uint8Array> {
  writeFileSync(join(repository, '.sops.yaml'), `creation_rules:\n${rules.map((rule) => `  - ${rule}\n`).join('')}`)
  return await (
    await createAgeEncrypter(await findNodeBackupSopsRule(join(repository, 'lab'), repository))
  )(Buffer.from('a copy'))
}

/** Whether this identity alone can decrypt the backup. */
async function canDecrypt(identity: string, copy: Uint8Array): Promise<boolean> {
  const decrypter = new Decrypter()
  decrypter.addIdentity(identity)
  return await decrypter.decrypt(copy, 'text').then(
    (text) => text === 'a copy',
    () => false,
  )
}

test('if the secrets need several key groups together, backups are refused until they have their own rule', async () => {
  const refusal = await encryptBackup(`${groups} }`).then(
    () => null,
    (error: unknown) => error,
  )
  if (!(refusal instanceof FailureError)) throw new Error('a copy was made')
  assertFailure(refusal.failure, 'recipients-unusable', ['2 key groups'])
  const written = /(\{.*\})/.exec(refusal.failure.next)?.[1] ?? ''
  const copy = await encryptBackup(written.replace('age1…,age1…', await identityToRecipient(anna)), `${groups} }`)
  assert.equal([await canDecrypt(anna, copy), await canDecrypt(ben, copy)], [true, false])
})

test('if one key group is enough for the secrets, each group can decrypt the backups', async () => {
  const copy = await encryptBackup(`${groups}, shamir_threshold: 1 }`)
  assert.equal([await canDecrypt(anna, copy), await canDecrypt(ben, copy)], [true, true])
})

test.run()

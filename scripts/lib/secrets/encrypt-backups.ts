/**
 * Encrypts node backups for the recipients of the lab's secrets. Any one of their identities can decrypt a backup with
 * age(1).
 */
import { join } from 'node:path'
import { secretsFileName } from '../definition/secrets-file.ts'
import { failed, type FailureError } from '../failure.ts'
import { findSopsCreationRule, type SopsCreationRule } from './creation-rule.ts'
import type { AgeIdentity } from './age-keys.ts'

/** The file name, within the lab, by which a rule in .sops.yaml can match node backups. */
const backupRulePath = 'keep.age'

/** Returns the rule that .sops.yaml has for node backups, or else the rule for the lab's secrets. */
export async function findNodeBackupSopsRule(lab: string, repoRoot: string): Promise<SopsCreationRule | null> {
  const backupRule = await findSopsCreationRule(join(lab, backupRulePath), repoRoot)
  if (backupRule?.problem === null) return backupRule
  return await findSopsCreationRule(join(lab, secretsFileName), repoRoot)
}

/** Throws a FailureError if the rule has no valid age recipient, or requires several key groups to decrypt together. */
export async function createAgeEncrypter(
  rule: SopsCreationRule | null,
): Promise<(bytes: Uint8Array) => Promise<Uint8Array>> {
  if (rule?.groupThreshold !== undefined)
    throw failed('recipients-unusable', rule.file, {
      what: `${rule.file} requires ${rule.groupThreshold} key groups together to decrypt the lab's secrets, but a node backup can be decrypted with any single recipient's key`,
      now: 'no host was contacted, and nothing was written',
      next: `list the recipients for node backups in the first entry of creation_rules, { path_regex: 'keep\\.age$', age: 'age1…,age1…' }, then try again`,
      exit: 2,
    })
  const { Encrypter } = await import('age-encryption')
  const encrypter = new Encrypter()
  if (rule === null || rule.problem !== null || rule.recipients.length === 0)
    throw noRecipientsError(rule?.file ?? '.sops.yaml', rule?.problem ?? 'no age key is listed in .sops.yaml')
  for (const recipient of rule.recipients) {
    try {
      encrypter.addRecipient(recipient)
    } catch {
      throw noRecipientsError(rule.file, `${recipient} is not a valid public age key`)
    }
  }
  return async (bytes) => await encrypter.encrypt(bytes)
}

function noRecipientsError(file: string, reason: string): FailureError {
  return failed('recipients-unusable', file, {
    what: `there are no usable recipients to encrypt the node backups for: ${reason}`,
    now: 'no host was contacted, and nothing was written',
    next: 'list valid public keys (age1…) in .sops.yaml, then try again; to create yours and add it, run: npx --no-install quorate secrets keygen',
    exit: 2,
  })
}

/** Returns null if no identity fits or the file is damaged. The library's error is dropped, because it may quote an identity. */
export async function decryptNodeBackup(
  bytes: Uint8Array,
  identities: readonly AgeIdentity[],
): Promise<Uint8Array | null> {
  const { Decrypter } = await import('age-encryption')
  const decrypter = new Decrypter()
  try {
    for (const { text } of identities) decrypter.addIdentity(text)
    return await decrypter.decrypt(bytes)
  } catch {
    return null
  }
}

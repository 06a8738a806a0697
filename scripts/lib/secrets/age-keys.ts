/** Uses age identities to decrypt the data key of a SOPS file, and generates a new identity. */
import { mkdir, open, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { failed } from '../failure.ts'
import { damagedSopsDataKeyError, malformedAgeIdentityError } from './errors.ts'
import type { AgeRecipient } from './sops-file.ts'

/** An age identity (`AGE-SECRET-KEY-1…`), and where it was found. */
export interface AgeIdentity {
  readonly text: string
  readonly place: string
}

/**
 * Returns the 32-byte data key, or the identities' public keys if none of them is a recipient. `where` is the file's
 * name in error messages. Throws a FailureError, which never contains an identity, if an identity is malformed or the
 * data key is damaged.
 */
export async function decryptSopsDataKey(
  recipients: readonly AgeRecipient[],
  identities: readonly AgeIdentity[],
  where: string,
): Promise<{ readonly key: Uint8Array } | { readonly unmatchedKeys: readonly string[] }> {
  if (identities.length === 0) return { unmatchedKeys: [] }
  // Imported lazily, because it is slow to load and most runs need no secret.
  const { Decrypter, armor, identityToRecipient } = await import('age-encryption')
  const decrypter = new Decrypter()
  const publicKeys: string[] = []
  for (const { text, place } of identities) {
    try {
      publicKeys.push(await identityToRecipient(text))
      decrypter.addIdentity(text)
    } catch {
      // The library's error is dropped, because it may quote the identity, which is secret.
      throw malformedAgeIdentityError(place)
    }
  }
  for (const { encrypted } of recipients) {
    try {
      const key = await decrypter.decrypt(armor.decode(encrypted))
      if (key.length === 32) return { key }
    } catch {
      // The key is either for another recipient or damaged. The code below tells these apart.
    }
  }
  const damaged = recipients.find(({ recipient }) => publicKeys.includes(recipient))
  if (damaged !== undefined) throw damagedSopsDataKeyError(where, damaged.recipient)
  return { unmatchedKeys: publicKeys }
}

export async function findAgePublicKey({ text, place }: AgeIdentity): Promise<string> {
  const { identityToRecipient } = await import('age-encryption')
  try {
    return await identityToRecipient(text)
  } catch {
    // The library's error is dropped, because it may quote the identity.
    throw malformedAgeIdentityError(place)
  }
}

/**
 * Writes a new identity in the format of age-keygen, and returns its public key. Throws a FailureError (exit 4) if the
 * file exists or cannot be written.
 */
export async function generateAgeIdentityFile(path: string): Promise<string> {
  const { generateX25519Identity, identityToRecipient } = await import('age-encryption')
  const identity = await generateX25519Identity()
  const recipient = await identityToRecipient(identity)
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 })
    await writeNewFile(path, `# created: ${new Date().toISOString()}\n# public key: ${recipient}\n${identity}\n`)
  } catch (error) {
    const { code, syscall, message } = error as NodeJS.ErrnoException
    const exists = code === 'EEXIST' && syscall === 'open'
    const what = exists
      ? 'the key file exists, but quorate cannot read an age key from it and never overwrites it'
      : `the age key cannot be written: ${message}`
    const next = exists
      ? 'add the public key of that file to .sops.yaml by hand, or set SOPS_AGE_KEY_FILE to a new path and try again'
      : 'set SOPS_AGE_KEY_FILE to a path that you can write, then try again'
    throw failed('file-unwritable', path, { what, now: 'no key was created', next })
  }
  return recipient
}

async function writeNewFile(path: string, text: string): Promise<void> {
  const handle = await open(path, 'wx', 0o600)
  try {
    await handle.writeFile(text)
    await handle.sync()
  } catch (error) {
    await rm(path)
    throw error
  } finally {
    await handle.close()
  }
}

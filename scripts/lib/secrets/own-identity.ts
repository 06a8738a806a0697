/** Returns the user's age key, and generates one where SOPS looks for it if there is none. */
import { mkdir, open, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { failed } from '../failure.ts'
import type { AgeIdentity } from './data-key.ts'
import { malformedAgeIdentityError } from './errors.ts'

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

/** Reads a device's private key for its profiles, and keeps the key out of the repository. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, resolve, sep } from 'node:path'
import type { ClientProfile } from '../../../renderers/renderer.ts'
import { isX25519Key } from '../../lib/bundle/text.ts'
import { createSecretSource } from '../../lib/secrets/sources.ts'
import { usageError } from '../../lib/failure.ts'

/** Returns null without --private-key. Throws a FailureError (exit 2) unless the key is that of the profile's device. */
export function readDevicePrivateKey(
  { privateKey: file, out }: { readonly privateKey?: string; readonly out?: string },
  { client, publicKey }: ClientProfile,
  repoRoot: string,
): string | null {
  if (file === undefined) return null
  if (isX25519Key(file)) {
    const what = 'the option takes the name of a file, but was given a key'
    throw usageError('usage', '--private-key', { what, next: 'save the key in a file outside the repository' })
  }
  const key = readKeyFile(file)
  refuseInsideRepository(file, '--private-key', repoRoot)
  if (out !== undefined) refuseInsideRepository(out, '--out', repoRoot)
  if (createSecretSource(() => key).value(client, 'x25519-key-pair', 'public') === publicKey) return key
  const next = `use the file from which  wg pubkey  prints ${publicKey}`
  throw usageError('usage', '--private-key', { what: `${file} does not contain the private key of ${client}`, next })
}

function readKeyFile(file: string): string {
  try {
    return readFileSync(file, 'utf8').trim()
  } catch (error) {
    const what = `${file} cannot be read (${(error as NodeJS.ErrnoException).code})`
    throw usageError('file-unreadable', '--private-key', { what, next: 'name the file that  wg genkey  wrote' })
  }
}

function refuseInsideRepository(path: string, option: string, repoRoot: string): void {
  if (!`${resolveNearestExisting(resolve(path))}${sep}`.startsWith(`${realpathSync(repoRoot)}${sep}`)) return
  const what = `${path} is inside the repository, where a private key could be committed`
  throw usageError('unsafe-path', option, { what, next: `use a path outside ${repoRoot}` })
}

/** Follows symbolic links. */
function resolveNearestExisting(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolveNearestExisting(dirname(path))
}

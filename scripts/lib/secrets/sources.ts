/** Provides the values for secret placeholders from the lab's SOPS file. */
import { createHash, createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Id, SecretPlaceholder, SecretKind } from '../../../renderers/renderer.ts'
import { extractCertificates, type SecretValueProvider } from '../bundle/fill-placeholders.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import { isX25519Key } from '../bundle/text.ts'
import { failed, type FailureError } from '../failure.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import {
  requireSecretFormat,
  formatGenerateSecretsHelp,
  formatRenamedSecretHelp,
  formatSetSecretCommandLine,
  type DeclaredSecrets,
} from './audit.ts'
import type { SecretValueToMask } from './mask.ts'
import { decryptSecretsFile } from './decrypt.ts'

export interface DecryptedSopsSecrets extends SecretValueProvider {
  /** All values in the file, used or not. None of them may appear in output. */
  readonly allValues: readonly SecretValueToMask[]
}

/**
 * Decrypts the lab's secrets.yaml into memory. `declared` is the rendering's secrets. If there are none, no decryption
 * key is needed. Throws a FailureError if the file cannot be decrypted or was tampered with (exit 4), or if declared
 * secrets are not set (exit 1, listing all of them).
 */
export async function loadSopsSecrets(
  labFolder: string,
  declared: LabRendering['secrets'],
): Promise<DecryptedSopsSecrets> {
  const ids = Object.keys(declared).filter((id) => declared[id]?.madeOn === undefined)
  const file = join(labFolder, secretsFileName)
  const values = ids.length > 0 && existsSync(file) ? await decryptSecretsFile(file) : new Map<Id, string>()
  const unset = ids.filter((id) => !values.has(id))
  if (unset.length > 0) throw unsetSecretsError(unset, file, declared, [...values.keys()])
  for (const id of ids) requireSecretFormat(id, values.get(id) ?? '', declared)
  const stored = createSecretSource((id) => {
    const value = values.get(id)
    if (value === undefined) throw unsetSecretsError([id], file, declared)
    return value
  })
  return { ...stored, allValues: [...values].flatMap(([id, value]) => valuesToMask(id, value, declared[id]?.kind)) }
}

/** The value as stored and, for an RSA key, also as it is written to files. */
function valuesToMask(id: Id, value: string, kind: SecretKind | undefined): readonly SecretValueToMask[] {
  // "true" and "false" are not masked, because they appear throughout quorate's JSON output.
  if (value === 'true' || value === 'false') return []
  if (kind !== 'rsa-key-pair') return [{ id, value }]
  try {
    return [value, exportRsaKey(id, value, 'private')].map((variant) => ({ id, value: variant }))
  } catch {
    // An invalid key is reported when it is used, but must be masked anyway.
    return [{ id, value }]
  }
}

/** Looks secrets up with `stored` and records each returned value for masking. */
export function createSecretSource(stored: (id: Id, kind: SecretKind) => string): SecretValueProvider {
  const seen = new Set<string>()
  return {
    value(id, kind, half) {
      let value = stored(id, kind)
      if (kind === 'rsa-key-pair') value = exportRsaKey(id, value, half)
      if (kind === 'x25519-key-pair' && half === 'public') value = publicX25519(value)
      if (kind === 'certificate-and-key' && half === 'public') value = extractCertificates(value)
      seen.add(value)
      return value
    },
    usedValues: () => [...seen].toSorted((a, b) => b.length - a.length),
  }
}

/** Only the private key is stored, and the public key is derived from it. Returns PKCS#1, which tinc 1.0 reads. */
function exportRsaKey(id: Id, pem: string, half: SecretPlaceholder['half']): string {
  try {
    const key = createPrivateKey(pem)
    if (key.asymmetricKeyType === 'rsa' && (key.asymmetricKeyDetails?.modulusLength ?? 0) >= 2048) {
      if (half === 'thumbprint') return rsaThumbprint(key)
      const exported = half === 'public' ? createPublicKey(key) : key
      return exported.export({ type: 'pkcs1', format: 'pem' })
    }
  } catch {
    // OpenSSL's message would not help the user, so the error below replaces it.
  }
  const what = `the secret "${id}" is not an RSA private key of at least 2048 bits in PEM format; its value is not shown`
  const next = `generate a new key (openssl genrsa -traditional 2048) and set "${id}"`
  const now = 'no file was written with it'
  throw failed('secret-invalid', `${secretsFileName}: ${id}`, { what, now, next, exit: 1 })
}

/** RFC 7638: the hash of the public key's members, in this order and without spaces. */
function rsaThumbprint(key: KeyObject): string {
  const { e, kty, n } = key.export({ format: 'jwk' })
  return createHash('sha256').update(JSON.stringify({ e, kty, n })).digest('base64url')
}

/** Derives the public key (RFC 8410). An invalid key is rejected later, when its placeholder is filled. */
function publicX25519(value: string): string {
  if (!isX25519Key(value)) return 'none'
  const key = Buffer.concat([Buffer.from('302e020100300506032b656e04220420', 'hex'), Buffer.from(value, 'base64')])
  const publicKey = createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' }))
  return publicKey.export({ format: 'der', type: 'spki' }).subarray(-32).toString('base64')
}

function unsetSecretsError(
  ids: readonly Id[],
  file: string,
  declared: DeclaredSecrets,
  stored: readonly Id[] = [],
): FailureError {
  const names = ids.map((id) => `"${id}"`).join(', ')
  const what = ids.length === 1 ? `the secret ${names} has no value` : `${ids.length} secrets have no value: ${names}`
  const usual =
    formatGenerateSecretsHelp(ids, declared) ??
    `set ${inflect(ids, 'it', 'each')}: ${formatSetSecretCommandLine(ids.length === 1 ? ids[0]! : 'NAME')}`
  const renamed = ids.flatMap((id) => formatRenamedSecretHelp(id, stored, declared) ?? [])
  const next = renamed.length === 0 ? usual : `${renamed.join('; ')}; otherwise ${usual}`
  return failed('secret-missing', file, { what, now: 'no host was changed', next, exit: 1 })
}

/**
 * The sources of values for secret placeholders: the lab's SOPS file, or fake values for simulated hosts and daemon
 * checks.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  generateKeyPairSync,
  randomBytes,
  type KeyObject,
} from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Id, SecretPlaceholder, SecretKind } from '../../../renderers/renderer.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import { isX25519Key } from '../bundle/text.ts'
import { failed, type FailureError } from '../failure.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { requireSecretFormat } from './secret-format.ts'
import { formatGenerateSecretsHelp, formatSetSecretCommandLine } from './audit.ts'
import type { SecretValueToMask } from './mask.ts'
import { decryptSecretsFile } from './decrypt.ts'
import { generateFakeCertificate } from './fake-certificate.ts'

type KeyHalf = SecretPlaceholder['half']

export interface DecryptedSopsSecrets extends SecretValueProvider {
  /** All values in the file, used or not. None of them may appear in output. */
  readonly allValues: readonly SecretValueToMask[]
}

/**
 * Generates each value on first use and caches it, so that private and public keys match. Never use it for real hosts.
 */
export function createFakeSecrets(generated: Map<string, string> = new Map()): SecretValueProvider {
  return createSecretSource((id, kind) => {
    const value = generated.get(`${kind} ${id}`) ?? fakeGenerators[kind]()
    generated.set(`${kind} ${id}`, value)
    return value
  })
}

/** Like `createFakeSecrets`, but generates all declared RSA key pairs in advance, in parallel. */
export async function pregenerateFakeSecrets(declared: LabRendering['secrets']): Promise<SecretValueProvider> {
  const pairs = Object.entries(declared).filter(([, { kind }]) => kind === 'rsa-key-pair')
  const generated = pairs.map(async ([id, { kind }]) => {
    const { privateKey } = await promisify(generateKeyPair)('rsa', rsaOptions)
    return [`${kind} ${id}`, privateKey] as const
  })
  return createFakeSecrets(new Map(await Promise.all(generated)))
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
  if (unset.length > 0) throw unsetSecretsError(unset, file, declared)
  for (const id of ids) requireSecretFormat(id, values.get(id) ?? '', declared)
  const stored = createSecretSource((id) => {
    const value = values.get(id)
    if (value === undefined) throw unsetSecretsError([id], file, declared)
    return value
  })
  return {
    ...stored,
    allValues: [...values].filter(isMaskable).flatMap(([id, value]) => valuesToMask(id, value, declared[id]?.kind)),
  }
}

/** "true" and "false" are not masked, because they appear throughout quorate's JSON output. */
function isMaskable([, value]: readonly [Id, string]): boolean {
  return value !== 'true' && value !== 'false'
}

/** The value as stored and, for an RSA key, also as it is written to files. */
function valuesToMask(id: Id, value: string, kind: SecretKind | undefined): readonly SecretValueToMask[] {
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
      const value =
        kind === 'rsa-key-pair'
          ? exportRsaKey(id, stored(id, kind), half)
          : kind === 'x25519-key-pair' && half === 'public'
            ? publicX25519(stored(id, kind))
            : stored(id, kind)
      seen.add(value)
      return value
    },
    usedValues: () => [...seen].toSorted((a, b) => b.length - a.length),
  }
}

/** The key format that tinc 1.0 generates and reads. */
const rsaOptions = {
  modulusLength: 2048,
  publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
} as const

const fakeGenerators: Readonly<Record<SecretKind, () => string>> = {
  'vrrp-password': () => randomBytes(4).toString('hex'),
  'rsa-key-pair': () => generateKeyPairSync('rsa', rsaOptions).privateKey,
  'x25519-key-pair': () => randomBytes(32).toString('base64'),
  text: () => randomBytes(16).toString('hex'),
  'certificate-and-key': generateFakeCertificate,
}

/** Only the private key is stored, and the public key is derived from it. Returns PKCS#1, which tinc 1.0 reads. */
function exportRsaKey(id: Id, pem: string, half: KeyHalf): string {
  try {
    const key = createPrivateKey(pem)
    if (key.asymmetricKeyType === 'rsa' && (key.asymmetricKeyDetails?.modulusLength ?? 0) >= 2048) {
      if (half === 'thumbprint') return rsaThumbprint(key)
      const exported = half === 'public' ? createPublicKey(key) : key
      return exported.export({ type: 'pkcs1', format: 'pem' }).toString()
    }
  } catch {
    // OpenSSL's message would not help the user, so the error below replaces it.
  }
  const what = `the secret "${id}" is not an RSA private key of at least 2048 bits in PEM format; its value is not shown`
  const next = `generate a new key (openssl genrsa -traditional 2048) and set "${id}"`
  throw failed('secret-invalid', `${secretsFileName}: ${id}`, {
    what,
    now: 'no file was written with it',
    next,
    exit: 1,
  })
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

function unsetSecretsError(ids: readonly Id[], file: string, declared: LabRendering['secrets']): FailureError {
  const names = ids.map((id) => `"${id}"`).join(', ')
  const what = ids.length === 1 ? `the secret ${names} has no value` : `${ids.length} secrets have no value: ${names}`
  const next =
    formatGenerateSecretsHelp(ids, declared) ??
    `set ${inflect(ids, 'it', 'each')}: ${formatSetSecretCommandLine(ids.length === 1 ? ids[0]! : 'NAME')}`
  return failed('secret-missing', file, { what, now: 'no host was changed', next, exit: 1 })
}

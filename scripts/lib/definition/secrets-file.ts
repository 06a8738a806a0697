/** Reads what secrets.yaml reveals without a key: which secrets exist, and whether a ciphertext has changed. */
import { createHash } from 'node:crypto'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { errorFinding, keyErrorFinding } from '../../../renderers/shared/model/findings.ts'
import type { Finding, SecretKind } from '../../../renderers/renderer.ts'
import { isRecord } from '../../../renderers/shared/collections.ts'

export interface SecretsFileMetadata {
  /**
   * The hexadecimal SHA-256 of each secret's ciphertext. A secret's ID is its key path joined by dots, such as
   * "tinc.cluster.pve1".
   */
  readonly fingerprints: Readonly<Record<Id, string>>
  /** The size of each secret's value in bytes. The ciphertext reveals it, because SOPS uses AES-GCM without padding. */
  readonly sizes: Readonly<Record<Id, number>>
  /** The SOPS data key, encrypted once for each recipient. */
  readonly wrappedKeys: readonly string[]
  /** Errors about unencrypted values and about entries that are not secrets. The errors never show a value. */
  readonly findings: readonly Finding[]
}

/** Relative to the lab's folder. */
export const secretsFileName = 'secrets.yaml'
/** The format of a value that SOPS has encrypted. */
const ciphertextPattern =
  /^ENC\[AES256_GCM,data:([A-Za-z0-9+/=]*),iv:[A-Za-z0-9+/=]+,tag:[A-Za-z0-9+/=]+,type:[a-z]+\]$/

type Path = readonly (string | number)[]

/**
 * `value` is the parsed secrets.yaml, a SOPS file. It is undefined if the file is missing or is invalid YAML, which the
 * parser reports.
 */
export function readSecretsMetadata(value: unknown): SecretsFileMetadata {
  const found = new Map<Id, SecretInfo>()
  const findings = isRecord(value) ? collectSecrets(withoutMetadata(value), [], found) : []
  if (value !== undefined && value !== null && !isRecord(value)) findings.push(notAMapError([]))
  const sorted = [...found].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return {
    fingerprints: Object.fromEntries(sorted.map(([id, { fingerprint }]) => [id, fingerprint])),
    sizes: Object.fromEntries(sorted.map(([id, { size }]) => [id, size])),
    wrappedKeys: JSON.stringify(isRecord(value) ? (value['sops'] ?? null) : null).match(/(?<="enc":")[^"]+/g) ?? [],
    findings,
  }
}

type Secrets = Omit<SecretsFileMetadata, 'findings'>

/**
 * Rotating the SOPS data key changes every ciphertext, so every secret would look changed. To avoid that, returns the
 * old fingerprints, but with the new fingerprint for each secret whose size is unchanged. Returns null if the key was
 * not rotated.
 */
export function fingerprintsAfterSopsKeyRotation(
  before: Secrets,
  after: Secrets,
): SecretsFileMetadata['fingerprints'] | null {
  const ids = Object.keys(before.fingerprints).filter((id) => Object.hasOwn(after.fingerprints, id))
  const isSameKey =
    before.wrappedKeys.length === 0 ||
    before.wrappedKeys.some((key) => after.wrappedKeys.includes(key)) ||
    ids.some((id) => before.fingerprints[id] === after.fingerprints[id])
  if (isSameKey || ids.length === 0) return null
  const sameSize = ids.filter((id) => before.sizes[id] === after.sizes[id])
  return { ...before.fingerprints, ...Object.fromEntries(sameSize.map((id) => [id, after.fingerprints[id] ?? ''])) }
}

/**
 * Reports passwords that are too long for VRRP. RFC 2338 allows eight bytes, and keepalived truncates longer ones.
 * `kinds` has the kind of each secret that the lab needs.
 */
export function vrrpPasswordLengthErrors(
  sizes: SecretsFileMetadata['sizes'],
  kinds: Readonly<Record<Id, { readonly kind: SecretKind }>>,
): readonly Finding[] {
  const passwords = Object.keys(kinds).filter((id) => kinds[id]!.kind === 'vrrp-password')
  return passwords.toSorted().flatMap((id) => {
    const size = Object.hasOwn(sizes, id) ? sizes[id]! : 0
    if (size <= 8) return []
    const message = `the password "${id}" has ${size} characters, but VRRP allows at most 8`
    return [
      keyErrorFinding(
        'password-too-long',
        { file: secretsFileName, path: id.split('.') },
        message,
        `set a password of at most 8 characters: quorate secrets set ${id}`,
      ),
    ]
  })
}

interface SecretInfo {
  readonly fingerprint: string
  readonly size: number
}

function collectSecrets(map: object, path: Path, found: Map<Id, SecretInfo>): Finding[] {
  return Object.entries(map).flatMap(([key, value]: [string, unknown]) => {
    const keyPath = [...path, key]
    const id = keyPath.join('.')
    // SOPS does not encrypt empty values. They count as not set yet.
    if (value === null || value === '') return []
    if (isRecord(value)) return collectSecrets(value, keyPath, found)
    if (Array.isArray(value)) return [notAMapError(keyPath)]
    const data = typeof value === 'string' ? ciphertextPattern.exec(value)?.[1] : undefined
    if (typeof value === 'string' && data === undefined && value.startsWith('ENC[')) return [damagedError(keyPath)]
    if (typeof value !== 'string' || data === undefined) return [plaintextError(keyPath)]
    if (found.has(id)) return [duplicateError(keyPath)]
    const fingerprint = createHash('sha256').update(value).digest('hex')
    found.set(id, { fingerprint, size: Buffer.from(data, 'base64').length })
    return []
  })
}

function withoutMetadata(map: object): object {
  return Object.fromEntries(Object.entries(map).filter(([key]) => key !== 'sops'))
}

function plaintextError(path: Path): Finding {
  const message = `the secret "${path.join('.')}" is not encrypted`
  const help = 'treat the value as leaked: undo the edit, and set a new value with: quorate secrets set NAME'
  return keyErrorFinding('secret-in-clear', { file: secretsFileName, path }, message, help)
}

function damagedError(path: Path): Finding {
  const message = `the encrypted value of "${path.join('.')}" is truncated or corrupt`
  return keyErrorFinding('secret-damaged', { file: secretsFileName, path }, message, restoreSecretsFileHelpText)
}

export const restoreSecretsFileHelpText = `restore a version that SOPS wrote; git log -- '*${secretsFileName}' lists the versions`

function notAMapError(path: Path): Finding {
  const what = path.length === 0 ? 'the file' : `"${path.join('.')}"`
  const help = 'write each secret as NAME: VALUE; names can be nested'
  return errorFinding(
    'secrets-not-named',
    { file: secretsFileName, path },
    `${what} is not a map of names and values`,
    help,
  )
}

function duplicateError(path: Path): Finding {
  const message = `the secret "${path.join('.')}" is defined twice, once with a dotted key`
  return keyErrorFinding('secret-twice', { file: secretsFileName, path }, message, 'remove one of the two')
}

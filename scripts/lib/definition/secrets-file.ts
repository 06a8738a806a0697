/** Reads what secrets.yaml reveals without a key: which secrets exist, and whether a ciphertext has changed. */
import { createHash } from 'node:crypto'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import type { Finding, SecretKind } from '../../../renderers/renderer.ts'
import { isRecord, asMap, mapValues, sortedEntries, getOwn } from '../../../renderers/shared/collections.ts'
import { collectFindings, type Reporter } from '../../../renderers/shared/model/findings.ts'
import { toSortedMap } from './sort-keys.ts'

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

export const restoreSecretsFileHelpText = `restore a version that SOPS wrote; git log -- '*${secretsFileName}' lists the versions`
/** The format of a value that SOPS has encrypted. */
const ciphertextPattern =
  /^ENC\[AES256_GCM,data:([A-Za-z0-9+/=]*),iv:[A-Za-z0-9+/=]+,tag:[A-Za-z0-9+/=]+,type:[a-z]+\]$/

/**
 * `value` is the parsed secrets.yaml, a SOPS file. It is undefined if the file is missing or is invalid YAML, which the
 * parser reports.
 */
export function readSecretsMetadata(value: unknown): SecretsFileMetadata {
  const { sops = null, ...entries } = asMap(value)
  const found = new Map<Id, Ciphertext>()
  const findings = collectFindings({ file: secretsFileName, path: [] }, (report) => {
    if (isRecord(value ?? {})) collectCiphertexts(report, entries, found)
    else reportNotAMap(report, 'the file')
  })
  const ciphertexts = toSortedMap(found)
  return {
    fingerprints: mapValues(ciphertexts, ({ fingerprint }) => fingerprint),
    sizes: mapValues(ciphertexts, ({ size }) => size),
    wrappedKeys: JSON.stringify(sops).match(/(?<="enc":")[^"]+/g) ?? [],
    findings,
  }
}

interface Ciphertext {
  readonly fingerprint: string
  readonly size: number
}

/** Adds each valid secret to `found`. */
function collectCiphertexts(report: Reporter, value: unknown, found: Map<Id, Ciphertext>): void {
  // SOPS does not encrypt empty values. They count as not set yet.
  if (value === null || value === '') return
  if (isRecord(value)) {
    for (const [key, inner] of Object.entries(value)) collectCiphertexts(report.at(key), inner, found)
    return
  }
  const id = report.location.path.join('.')
  if (Array.isArray(value)) return reportNotAMap(report, `"${id}"`)
  if (typeof value !== 'string' || !value.startsWith('ENC[')) {
    const help = 'treat the value as leaked: undo the edit, and set a new value with: quorate secrets set NAME'
    return report.keyError('secret-in-clear', `the secret "${id}" is not encrypted`, help)
  }
  const ciphertext = ciphertextPattern.exec(value)
  if (ciphertext === null) {
    const message = `the encrypted value of "${id}" is truncated or corrupt`
    report.keyError('secret-damaged', message, restoreSecretsFileHelpText)
  } else if (found.has(id)) {
    const message = `the secret "${id}" is defined twice, once with a dotted key`
    report.keyError('secret-twice', message, 'remove one of the two')
  } else {
    const fingerprint = createHash('sha256').update(value).digest('hex')
    found.set(id, { fingerprint, size: Buffer.from(ciphertext[1] ?? '', 'base64').length })
  }
}

function reportNotAMap(report: Reporter, what: string): void {
  const help = 'write each secret as NAME: VALUE; names can be nested'
  report.error('secrets-not-named', `${what} is not a map of names and values`, help)
}

type Secrets = Omit<SecretsFileMetadata, 'findings'>

/**
 * Rotating the SOPS data key changes every ciphertext, so every secret would look changed. To avoid that, returns the
 * old fingerprints, but with the new fingerprint for each secret whose size is unchanged. Returns null if the key was
 * not rotated.
 */
export function fingerprintsAfterSopsKeyRotation(before: Secrets, after: Secrets): Secrets['fingerprints'] | null {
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
  return collectFindings({ file: secretsFileName, path: [] }, (report) => {
    for (const [id, { kind }] of sortedEntries(kinds)) {
      const size = getOwn(sizes, id) ?? 0
      if (kind !== 'vrrp-password' || size <= 8) continue
      const message = `the password "${id}" has ${size} characters, but VRRP allows at most 8`
      const help = `set a password of at most 8 characters: quorate secrets set ${id}`
      report.at(...id.split('.')).keyError('password-too-long', message, help)
    }
  })
}

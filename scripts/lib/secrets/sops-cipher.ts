/**
 * Decrypts and encrypts the values of a SOPS file with its data key, and verifies that none was changed, moved, added
 * or removed. SOPS uses AES-256-GCM, with a value's context as additional authenticated data.
 */
import { createHash, timingSafeEqual, createDecipheriv, createCipheriv, randomBytes } from 'node:crypto'
import { isUtf8 } from 'node:buffer'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { setYamlValues, formatYaml } from '../definition/yaml/format-yaml.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import {
  sopsMacMismatchError,
  modifiedSopsMacError,
  unencryptedSecretError,
  malformedSecretError,
  nonUtf8SecretError,
  tamperedSecretValueError,
} from './errors.ts'
import { parseSopsFile, type SopsFile, type SopsFileEntry } from './sops-file.ts'

/** The SHA-256 of "sops", which starts the hash if the MAC only covers encrypted values. */
const macOnlyEncryptedPrefix = createHash('sha256').update('sops').digest()

/**
 * The plaintext form that SOPS writes for each declared type. The MAC only covers the decrypted bytes, so a changed
 * type would otherwise go unnoticed.
 */
const plaintextPatterns: Readonly<Record<string, RegExp>> = {
  str: /^/,
  bytes: /^/,
  int: /^(0|-?[1-9]\d*)$/,
  float: /^(-?(0|[1-9]\d*)(\.\d+)?|[+-]Inf|NaN)$/,
  bool: /^(True|False)$/,
  time: /^\d{4}-\d\d-\d\dT[0-9:.]+(Z|[+-]\d\d:\d\d)$/,
}

/**
 * Returns the decrypted values by their key path, joined by dots. Values in lists have no name and are only verified.
 * `key` is the file's 32-byte data key. Throws a FailureError that names what failed verification.
 */
export function decryptSopsFile(file: SopsFile, key: Uint8Array): ReadonlyMap<Id, string> {
  const { decrypted, mac } = decryptValues(file, key)
  verifyMac(file, key, mac)
  return decrypted
}

function decryptValues(file: SopsFile, key: Uint8Array) {
  const hash = createHash('sha512')
  if (file.macOnlyEncrypted) hash.update(macOnlyEncryptedPrefix)
  const decrypted = new Map<Id, string>()
  for (const value of file.values) {
    if (value.isEncrypted) {
      const result = decryptValue(value, file, key)
      hash.update(result.bytes)
      if (!value.isInList && result.text !== '') decrypted.set(value.id, result.text)
    } else if (!file.macOnlyEncrypted) {
      hash.update(formatForMac(value.value))
    }
  }
  return { decrypted, mac: hash.digest('hex').toUpperCase() }
}

function decryptValue(value: SopsFileEntry, file: SopsFile, key: Uint8Array) {
  // SOPS does not encrypt empty values.
  if (value.value === '') return { bytes: Buffer.alloc(0), text: '' }
  const at = file.locate(value.indexedPath)
  if (typeof value.value !== 'string' || !value.value.startsWith('ENC[')) throw unencryptedSecretError(at, value.id)
  const encrypted = parseSopsCiphertext(value.value)
  if (encrypted === null) throw malformedSecretError(at, value.id)
  const bytes = decryptSopsValue(encrypted, key, keyPathContext(value.path))
  if (bytes === null) throw tamperedSecretValueError(at, value.id, findOriginalId(encrypted, file, key))
  if (!isUtf8(bytes)) throw nonUtf8SecretError(at, value.id)
  const text = bytes.toString()
  if (!matchesType(encrypted.type, text)) throw malformedSecretError(at, value.id)
  return { bytes, text: encrypted.type === 'bool' ? text.toLowerCase() : text }
}

function keyPathContext(path: readonly string[]): string {
  return path.map((key) => `${key}:`).join('')
}

/** Finds the secret from which this ciphertext was moved or copied. Null if it belongs to none in the file. */
function findOriginalId(encrypted: SopsCiphertext, file: SopsFile, key: Uint8Array): Id | null {
  const origin = file.values.find((other) => decryptSopsValue(encrypted, key, keyPathContext(other.path)) !== null)
  return origin?.id ?? null
}

function matchesType(type: string, text: string): boolean {
  return Object.hasOwn(plaintextPatterns, type) && plaintextPatterns[type]!.test(text)
}

/** Formats an unencrypted value as SOPS does for the MAC. */
function formatForMac(value: unknown): string {
  if (typeof value === 'boolean') return value ? 'True' : 'False'
  return String(value)
}

function verifyMac({ mac, lastModified, locate }: SopsFile, key: Uint8Array, computed: string): void {
  const at = locate(['sops', 'mac'])
  const encrypted = parseSopsCiphertext(mac)
  const stored = encrypted?.type === 'str' ? decryptSopsValue(encrypted, key, lastModified) : null
  if (stored === null) throw modifiedSopsMacError(at)
  const expected = Buffer.from(computed)
  if (stored.length !== expected.length || !timingSafeEqual(stored, expected)) throw sopsMacMismatchError(at)
}

export interface SopsCiphertext {
  readonly data: Buffer
  readonly iv: Buffer
  readonly tag: Buffer
  /** The value's YAML type. SOPS does not authenticate it. */
  readonly type: string
}

const ciphertextPattern =
  /^ENC\[AES256_GCM,data:([A-Za-z0-9+/=]+),iv:([A-Za-z0-9+/=]+),tag:([A-Za-z0-9+/=]+),type:([a-z]+)\]$/

/**
 * Parses `ENC[AES256_GCM,data:…,iv:…,tag:…,type:…]`, or returns null for any other text. The base64 must be canonical,
 * as SOPS writes it, because Node's decoder accepts several spellings of the same bytes.
 */
export function parseSopsCiphertext(text: string): SopsCiphertext | null {
  const [, data, iv, tag, type] = ciphertextPattern.exec(text) ?? []
  const [dataBytes, ivBytes, tagBytes] = [decodeStrictBase64(data), decodeStrictBase64(iv), decodeStrictBase64(tag)]
  if (dataBytes === null || ivBytes === null || tagBytes?.length !== 16 || type === undefined) return null
  return { data: dataBytes, iv: ivBytes, tag: tagBytes, type }
}

/** Returns null if the 32-byte key or the context is wrong, or the ciphertext was modified. */
export function decryptSopsValue({ data, iv, tag }: SopsCiphertext, key: Uint8Array, context: string): Buffer | null {
  const decipher = createDecipheriv('aes-256-gcm', key, iv, { authTagLength: 16 })
  decipher.setAAD(Buffer.from(context)).setAuthTag(tag)
  try {
    return Buffer.concat([decipher.update(data), decipher.final()])
  } catch {
    return null
  }
}

function decodeStrictBase64(base64: string | undefined): Buffer | null {
  if (base64 === undefined) return null
  const decoded = Buffer.from(base64, 'base64')
  return decoded.toString('base64') === base64 ? decoded : null
}

export interface PlaintextSecret {
  /** The key path in the file. */
  readonly path: readonly string[]
  readonly value: string
}

/** The layout that SOPS writes, so that its next edit changes no other lines. */
const layout = { indent: 4, lastKey: 'sops' }

/** Returns the text of a new file, or null if only SOPS can encrypt for one of the recipients. */
export async function createSopsText(recipients: readonly string[], secret: PlaintextSecret): Promise<string | null> {
  const { Encrypter, armor } = await import('age-encryption')
  const key = randomBytes(32)
  const age = []
  for (const recipient of recipients) {
    const encrypter = new Encrypter()
    try {
      encrypter.addRecipient(recipient)
    } catch {
      return null
    }
    age.push({ recipient, enc: armor.encode(await encrypter.encrypt(key)) })
  }
  const sops = { age, lastmodified: 'pending', mac: 'pending', unencrypted_suffix: '_unencrypted', version: '3.11.0' }
  return insertSecret(formatYaml({ sops }), key, secret)
}

/**
 * Returns the text with the secret set, or null if the file has no place where the secret would be encrypted. `where`
 * names the file in errors. Throws a FailureError if the file was tampered with, because a new MAC would hide that.
 */
export function updateSopsText(text: string, where: string, key: Uint8Array, secret: PlaintextSecret): string | null {
  decryptSopsFile(parseSopsFile(text, where), key)
  return insertSecret(text, key, secret)
}

function insertSecret(text: string, key: Uint8Array, { path, value }: PlaintextSecret): string | null {
  const { values, shouldEncrypt } = parseSopsFile(text, secretsFileName)
  const id = path.join('.')
  const overlaps = values.some((other) => other.id.startsWith(`${id}.`) || id.startsWith(`${other.id}.`))
  if (overlaps || !shouldEncrypt(path)) return null
  const encrypted = encryptValue(value, key, keyPathContext(path))
  const withValue = setYamlValues(text, [[path, encrypted]], layout)
  const lastModified = new Date().toISOString().replace(/\.\d+/, '')
  const mac = encryptValue(decryptValues(parseSopsFile(withValue, secretsFileName), key).mac, key, lastModified)
  const metadata = [
    [['sops', 'lastmodified'], lastModified],
    [['sops', 'mac'], mac],
  ] as const
  return setYamlValues(withValue, metadata, layout)
}

function encryptValue(value: string, key: Uint8Array, context: string): string {
  const iv = randomBytes(32)
  const cipher = createCipheriv('aes-256-gcm', key, iv, { authTagLength: 16 }).setAAD(Buffer.from(context))
  const data = Buffer.concat([cipher.update(value, 'utf8'), cipher.final()]).toString('base64')
  return `ENC[AES256_GCM,data:${data},iv:${iv.toString('base64')},tag:${cipher.getAuthTag().toString('base64')},type:str]`
}

/** Parses and decrypts SOPS values, which use AES-256-GCM with the value's context as additional authenticated data. */
import { createDecipheriv } from 'node:crypto'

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

/**
 * Decrypts with a 32-byte key. Returns null if the key or the additional data is wrong, or the ciphertext was modified.
 */
export function decryptSopsValue(
  { data, iv, tag }: SopsCiphertext,
  key: Uint8Array,
  additionalData: string,
): Buffer | null {
  const decipher = createDecipheriv('aes-256-gcm', key, iv, { authTagLength: 16 })
  decipher.setAAD(Buffer.from(additionalData)).setAuthTag(tag)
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

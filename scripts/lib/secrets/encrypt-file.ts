/** Writes SOPS files for age recipients, so that a secret can be set on a machine without the `sops` program. */
import { createCipheriv, randomBytes } from 'node:crypto'
import { setYamlValues, formatYaml } from '../definition/yaml/format-yaml.ts'
import { secretsFileName } from '../definition/secrets-file.ts'
import { computeSopsMac, decryptSopsFile } from './decrypt-file.ts'
import { parseSopsFile } from './sops-file.ts'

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
  const encrypted = encryptValue(value, key, path.map((name) => `${name}:`).join(''))
  const withValue = setYamlValues(text, [[path, encrypted]], layout)
  const lastModified = new Date().toISOString().replace(/\.\d+/, '')
  const mac = encryptValue(computeSopsMac(parseSopsFile(withValue, secretsFileName), key), key, lastModified)
  const metadata = [
    [['sops', 'lastmodified'], lastModified],
    [['sops', 'mac'], mac],
  ] as const
  return setYamlValues(withValue, metadata, layout)
}

function encryptValue(value: string, key: Uint8Array, additionalData: string): string {
  const iv = randomBytes(32)
  const cipher = createCipheriv('aes-256-gcm', key, iv, { authTagLength: 16 }).setAAD(Buffer.from(additionalData))
  const data = Buffer.concat([cipher.update(value, 'utf8'), cipher.final()]).toString('base64')
  return `ENC[AES256_GCM,data:${data},iv:${iv.toString('base64')},tag:${cipher.getAuthTag().toString('base64')},type:str]`
}

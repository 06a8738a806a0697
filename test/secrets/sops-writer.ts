/**
 * Writes files as SOPS does, following the documentation and source code at getsops.io. The reader in
 * scripts/lib/secrets is tested against this writer.
 */
import { createCipheriv, createHash, randomBytes } from 'node:crypto'
import { Encrypter, armor } from 'age-encryption'

export type SopsScalar = string | number | boolean | null
export type SopsEntries = readonly (readonly [
  key: string,
  value: SopsScalar | { readonly list: readonly SopsScalar[] } | SopsEntries,
])[]

export interface SopsOptions {
  /** The data key. */
  readonly key?: Uint8Array
  readonly lastModified?: string
  /** Extra metadata lines, such as rules about what is encrypted or other kinds of keys. */
  readonly metadata?: readonly string[]
  readonly isEncrypted?: (path: readonly string[]) => boolean
  readonly macOnlyEncrypted?: boolean
  /** The `age:` lines, as returned by `ageLines`. */
  readonly age?: readonly string[]
}

/** Returns the text of a SOPS file with these secrets. */
export function writeSopsText(tree: SopsEntries, options: SopsOptions = {}): string {
  const { key = randomBytes(32), lastModified = '2026-01-02T03:04:05Z', metadata = [], age = [] } = options
  const hash = createHash('sha512')
  if (options.macOnlyEncrypted === true) hash.update(createHash('sha256').update('sops').digest())
  const lines = formatTree(tree, [], { ...options, key, hash })
  const mac = encryptSopsValue(hash.digest('hex').toUpperCase(), key, lastModified)
  const only = options.macOnlyEncrypted === true ? ['mac_only_encrypted: true'] : []
  const sops = [...age, `lastmodified: "${lastModified}"`, `mac: ${mac}`, ...metadata, ...only, 'version: 3.11.0']
  return [...lines, 'sops:', ...sops.map((line) => `    ${line}`), ''].join('\n')
}

/** Returns the metadata lines with the data key encrypted to each recipient. */
export async function ageLines(recipients: readonly string[], key: Uint8Array): Promise<readonly string[]> {
  const entries = recipients.map(async (recipient) => {
    const encrypter = new Encrypter()
    encrypter.addRecipient(recipient)
    const armoured = armor
      .encode(await encrypter.encrypt(key))
      .trimEnd()
      .split('\n')
    return [`    - recipient: ${recipient}`, '      enc: |', ...armoured.map((line) => `        ${line}`)]
  })
  return ['age:', ...(await Promise.all(entries)).flat()]
}

/**
 * Encrypts one value. `purpose` is the additional authenticated data: the keys of the value's path, each followed by a
 * colon.
 */
export function encryptSopsValue(plain: string | Uint8Array, key: Uint8Array, purpose: string, type = 'str'): string {
  const iv = randomBytes(32)
  const cipher = createCipheriv('aes-256-gcm', key, iv, { authTagLength: 16 }).setAAD(Buffer.from(purpose))
  const data = Buffer.concat([cipher.update(Buffer.from(plain as string)), cipher.final()]).toString('base64')
  const tag = cipher.getAuthTag().toString('base64')
  return `ENC[AES256_GCM,data:${data},iv:${iv.toString('base64')},tag:${tag},type:${type}]`
}

type WriteContext = SopsOptions & { readonly key: Uint8Array; readonly hash: ReturnType<typeof createHash> }

function formatTree(tree: SopsEntries, path: readonly string[], context: WriteContext): string[] {
  return tree.flatMap(([key, value]) => {
    const [keyPath, indent] = [[...path, key], '    '.repeat(path.length)]
    const name = `${indent}${/^[a-z][a-z0-9_]*$/.test(key) ? key : JSON.stringify(key)}:`
    if (Array.isArray(value))
      return [value.length === 0 ? `${name} {}` : name, ...formatTree(value as SopsEntries, keyPath, context)]
    if (typeof value === 'object' && value !== null) {
      const { list } = value as { readonly list: readonly SopsScalar[] }
      return [name, ...list.map((member) => `${indent}    - ${formatScalar(member, keyPath, context)}`)]
    }
    return [`${name} ${formatScalar(value, keyPath, context)}`]
  })
}

function formatScalar(
  value: SopsScalar,
  path: readonly string[],
  { key, hash, isEncrypted, macOnlyEncrypted }: WriteContext,
): string {
  if (value === null) return 'null'
  const plain = typeof value === 'boolean' ? (value ? 'True' : 'False') : String(value)
  const encrypted = isEncrypted?.(path) ?? true
  if (encrypted || macOnlyEncrypted !== true) hash.update(plain)
  if (!encrypted || plain === '') return JSON.stringify(value)
  const type = { string: 'str', boolean: 'bool', number: Number.isInteger(value) ? 'int' : 'float' }[
    typeof value as 'string' | 'boolean' | 'number'
  ]
  return encryptSopsValue(plain, key, path.map((name) => `${name}:`).join(''), type)
}

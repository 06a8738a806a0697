/** Fake secrets whose RSA keys are cached on disk, because generating a key takes longer than most tests. */
import { generateKeyPairSync } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SecretValueProvider } from '../scripts/lib/bundle/fill-placeholders.ts'
import { createFakeSecrets, generateFakeCertificate } from '../scripts/lib/secrets/fake-secrets.ts'
import { quoratePackageRoot } from '../scripts/lib/roots.ts'

const folder = join(quoratePackageRoot, 'node_modules/.cache/quorate/test-keys')

/** The keys are unique within one result, but every result uses the same keys. Certificates are valid for `addresses`. */
export function cachedFakeSecrets(addresses: readonly string[] = []): SecretValueProvider {
  return createFakeSecrets(new SecretCache(addresses))
}

/** The cache of `createFakeSecrets`, by kind and id. It always has an RSA key or a certificate, so that none is generated there. */
class SecretCache extends Map<string, string> {
  #given = 0
  readonly #addresses: readonly string[]

  constructor(addresses: readonly string[]) {
    super()
    this.#addresses = addresses
  }

  override get(id: string): string | undefined {
    if (this.has(id)) return super.get(id)
    if (id.startsWith('certificate-and-key ')) return generateFakeCertificate(this.#addresses)
    return id.startsWith('rsa-key-pair ') ? cachedRsaKey((this.#given += 1)) : undefined
  }
}

function cachedRsaKey(index: number): string {
  const file = join(folder, `${index}.pem`)
  if (existsSync(file)) return readFileSync(file, 'utf8')
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const pem = privateKey.export({ type: 'pkcs1', format: 'pem' })
  mkdirSync(folder, { recursive: true })
  // Writes atomically, because other test processes may read the file at the same time.
  writeFileSync(`${file}.${process.pid}`, pem, { mode: 0o600 })
  renameSync(`${file}.${process.pid}`, file)
  return pem
}

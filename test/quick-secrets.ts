/** Fake secrets whose RSA keys are cached on disk, because generating a key takes longer than most tests. */
import { generateKeyPairSync } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SecretValueProvider } from '../scripts/lib/bundle/fill-placeholders.ts'
import { createFakeSecrets } from '../scripts/lib/secrets/fake-secrets.ts'
import { quoratePackageRoot } from '../scripts/lib/roots.ts'

const folder = join(quoratePackageRoot, 'node_modules/.cache/quorate/test-keys')

/** The keys are unique within one result, but every result uses the same keys. */
export function cachedFakeSecrets(): SecretValueProvider {
  return createFakeSecrets(new RsaKeyCache())
}

/** The cache of `createFakeSecrets`, by kind and id. It always has an RSA key, so that none is generated there. */
class RsaKeyCache extends Map<string, string> {
  #given = 0

  override get(id: string): string | undefined {
    const cached = super.get(id)
    return cached === undefined && id.startsWith('rsa-key-pair ') ? cachedRsaKey((this.#given += 1)) : cached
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

import { generateKeyPairSync } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { createFakeSecrets } from '../../scripts/lib/secrets/fake-secrets.ts'
import { fillPlaceholders, type SecretValueProvider } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { withTempFolder } from '../tools/folders.ts'

/**
 * Writes every host's files to <folder>/<host>/<path> with generated secrets, calls `use` with the folder, and then
 * removes the folder.
 */
export async function withFilledFiles(lab: Lab, use: (folder: string) => Promise<void>): Promise<void> {
  await withTempFolder(async (folder) => {
    const secrets = createTestSecrets()
    for (const renderer of renderers) {
      for (const [host, settings] of Object.entries(renderer.settings(lab))) {
        for (const file of renderer.parts(host, settings).flatMap((part) => part.files)) {
          const path = join(folder, host, file.path)
          await mkdir(dirname(path), { recursive: true })
          await writeFile(path, fillPlaceholders(file.text, secrets, { corosync: 5 }), {
            mode: Number.parseInt(file.mode, 8),
          })
        }
      }
    }
    await use(folder)
  })
}

/** Cached, because generating a key pair takes 100 ms or more. */
const pairs = new Map<string, { publicKey: string; privateKey: string }>()

const fakeValues = createFakeSecrets()

/** Generates keys and passwords. The same id always gets the same value. */
function createTestSecrets(): SecretValueProvider {
  return {
    usedValues: () => [],
    value(id, kind, half) {
      if (kind === 'vrrp-password') return 'abcd1234'
      if (kind === 'x25519-key-pair' || id === 'acme.account') return fakeValues.value(id, kind, half)
      if (id.startsWith('ups.')) return `${id}'$(x);`
      if (kind === 'text') return 'a line'
      if (kind === 'certificate-and-key') return fakeValues.value(id, kind, half)
      const pair = pairs.get(id) ?? generateRsaPair()
      pairs.set(id, pair)
      return half === 'public' ? pair.publicKey : pair.privateKey
    },
  }
}

function generateRsaPair() {
  return generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  })
}

import { generateKeyPairSync } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { standInCertificate } from '../../scripts/lib/deployment/secrets/stand-in-certificate.ts'
import { standInSecrets } from '../../scripts/lib/deployment/secrets/secrets.ts'
import { fill, type Secrets } from '../../scripts/lib/bundle/fill.ts'
import { renderers } from '../../renderers/index.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { inFolder } from '../tools/folders.ts'

/** Runs `use` on a folder that holds every host's files, <folder>/<host>/<path>, with values made now, and removes it. */
export async function withFilledFiles(lab: Lab, use: (folder: string) => Promise<void>): Promise<void> {
  await inFolder(async (folder) => {
    const secrets = madeUp()
    for (const renderer of renderers) {
      for (const [host, settings] of Object.entries(renderer.settings(lab))) {
        for (const file of renderer.parts(host, settings).flatMap((part) => part.files)) {
          const path = join(folder, host, file.path)
          await mkdir(dirname(path), { recursive: true })
          await writeFile(path, fill(file.text, secrets, { corosync: 5 }), { mode: Number.parseInt(file.mode, 8) })
        }
      }
    }
    await use(folder)
  })
}

/** Made once: a pair takes a tenth of a second and more. */
const pairs = new Map<string, { publicKey: string; privateKey: string }>()

const standIns = standInSecrets()

/** Keys and passwords, the same for the same id. */
function madeUp(): Secrets {
  return {
    seen: () => [],
    value(id, kind, half) {
      if (kind === 'vrrp-password') return 'abcd1234'
      if (kind === 'x25519-key-pair') return standIns.value(id, kind, half)
      if (kind === 'text') return 'a line'
      if (kind === 'certificate-and-key') return standInCertificate()
      const pair = pairs.get(id) ?? keyPair()
      pairs.set(id, pair)
      return half === 'public' ? pair.publicKey : pair.privateKey
    },
  }
}

function keyPair() {
  return generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  })
}

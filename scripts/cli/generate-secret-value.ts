/** Creates the values for `quorate secrets generate`, without any external program. */
import { generateKeyPairSync, randomBytes, randomUUID } from 'node:crypto'
import type { SecretRecipe } from '../../renderers/shared/model/secret-recipe.ts'
import { fingerprintBackupKey } from '../lib/proxmox/backup-keys.ts'
import { generateSelfSignedCertificate } from '../lib/secrets/self-signed-certificate.ts'

export function generateSecretValue(recipe: SecretRecipe): string {
  if (recipe.type === 'certificate') return generateSelfSignedCertificate(recipe.names)
  if (recipe.type !== 'rsa-key') return generators[recipe.type]()

  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: recipe.bits })
  return privateKey.export({ type: 'pkcs1', format: 'pem' })
}

const generators = {
  // Hexadecimal digits need no quoting in any file.
  token: (): string => randomBytes(32).toString('hex'),
  uuid: (): string => randomUUID(),
  // VRRP allows only 8 characters.
  'vrrp-password': (): string => randomBytes(6).toString('base64url'),
  'x25519-key': generateX25519Key,
  'backup-key': generateBackupKey,
}

/** The key itself is at the end of its PKCS#8 form (RFC 8410). */
function generateX25519Key(): string {
  const { privateKey } = generateKeyPairSync('x25519')
  return privateKey.export({ type: 'pkcs8', format: 'der' }).subarray(-32).toString('base64')
}

/** A key file without a passphrase. Its times are whole seconds (proxmox-backup, KeyConfig in pbs-key-config). */
function generateBackupKey(): string {
  const now = new Date().toISOString().replace(/\.\d+Z$/, '+00:00')
  const key = { kdf: null, created: now, modified: now, data: randomBytes(32).toString('base64') }
  return JSON.stringify({ ...key, fingerprint: fingerprintBackupKey(JSON.stringify(key)) })
}

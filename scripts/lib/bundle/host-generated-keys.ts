/**
 * Handles key pairs that are generated on a host instead of being stored in the lab. At render time the key is unknown,
 * so its fingerprint is a constant. Once a host has the pair or its public key, the fingerprint in that host's manifest
 * contains the public key. Later deployments compare against that value.
 */
import type { Id, FileContent } from '../../../renderers/renderer.ts'

/** The fingerprint of a host-generated key pair until its public key has been read from the host. */
export const onHostFingerprint = 'on-host'

/** `publicKey` is PKCS#1 DER in base64. */
export function publicKeyToFingerprint(publicKey: string): string {
  return `${onHostFingerprint} ${publicKey}`
}

/** Extracts the public key from a manifest's fingerprint. Returns null for any other kind of fingerprint. */
export function publicKeyFromFingerprint(fingerprint: string): string | null {
  const prefix = `${onHostFingerprint} `
  return fingerprint.startsWith(prefix) ? fingerprint.slice(prefix.length) : null
}

/** Returns the ID of the key pair if the text is its host-generated private key, otherwise null. */
export function findHostGeneratedKeyPairId(text: FileContent): Id | null {
  const placeholders = text.filter((part) => typeof part !== 'string' && 'secret' in part)
  const key = placeholders.find(({ half, madeOn }) => madeOn !== undefined && half === 'private')
  if (key === undefined) return null
  if (text.every((part) => part === key || part === '\n')) return key.secret
  throw new Error(`the private key of "${key.secret}", generated on ${key.madeOn}, is in a file with other text`)
}

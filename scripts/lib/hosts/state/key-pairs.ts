import { createPublicKey } from 'node:crypto'
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import { isX25519Key } from '../../bundle/text.ts'
import type { HostGeneratedKeyPairs } from '../client/host-state.ts'
import { createMalformedHostReplyError } from '../call-errors.ts'
import type { KeyPairGeneratedOnHost } from './facts.ts'

/** Returns the key pairs that exist on the host. Throws a FailureError if a public key is malformed or too short. */
export function parseHostKeyPairRecords(
  host: string,
  records: HostGeneratedKeyPairs,
): Readonly<Record<Id, KeyPairGeneratedOnHost>> {
  const existing = records.filter(({ hash }) => hash !== 'absent')
  return Object.fromEntries(
    existing.map(({ id, hash, publicHalf }) => {
      if (publicHalf !== null && (isX25519Key(publicHalf) || isRsa(publicHalf))) return [id, { hash, publicHalf }]
      throw createMalformedHostReplyError(
        host,
        `its key "${id}" is not an X25519 key or an RSA key of at least 2048 bits`,
      )
    }),
  )
}

function isRsa(publicHalf: string): boolean {
  try {
    const key = createPublicKey({ key: Buffer.from(publicHalf, 'base64'), format: 'der', type: 'pkcs1' })
    return (key.asymmetricKeyDetails?.modulusLength ?? 0) >= 2048
  } catch {
    return false
  }
}

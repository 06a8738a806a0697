import { createPublicKey } from 'node:crypto'
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import { isX25519 } from '../../bundle/text.ts'
import type { KeyPairRecords } from '../host/client/host-state.ts'
import { garbled } from '../host/garbled.ts'
import type { MadeKey } from './facts.ts'

/** The key pairs that exist on the host. Throws a FailureError if a public half is malformed or too short. */
export function keysIn(host: string, records: KeyPairRecords): Readonly<Record<Id, MadeKey>> {
  const existing = records.filter(({ hash }) => hash !== 'absent')
  return Object.fromEntries(
    existing.map(({ id, hash, publicHalf }) => {
      if (publicHalf !== null && (isX25519(publicHalf) || isRsa(publicHalf))) return [id, { hash, publicHalf }]
      throw garbled(host, `its key "${id}" is no RSA key of 2048 bits or more`)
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

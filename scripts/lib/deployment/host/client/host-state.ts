/** quorate's own state in /var/lib/quorate, other than generations. */
import type { Id } from '../../../../../renderers/shared/model/lab.ts'
import { malformedReply } from '../malformed-reply.ts'
import { call, type VerbReply } from '../protocol/call.ts'
import { encodeBase64 } from '../protocol/fields.ts'
import type { Session } from '../session.ts'

export type KeyPairRecords = VerbReply<'keys'>['key']

export interface KeyPairRequest {
  readonly id: Id
  readonly algorithm: 'rsa' | 'x25519'
  /** The path of a private key that was set up by hand. If it is usable, the host takes it instead of generating one. */
  readonly adoptFrom: string | null
}

/** Generates the key pairs that do not exist yet. The private halves never leave the host. */
export async function generateKeyPairs(
  session: Session,
  host: string,
  keys: readonly KeyPairRequest[],
): Promise<KeyPairRecords> {
  const input = keys.map(({ id, algorithm, adoptFrom }) => [
    algorithm === 'x25519' ? 'x25519' : 'key',
    id,
    ...(adoptFrom === null ? [] : [adoptFrom]),
  ])
  return (await call(session, host, 'keys', { input, timeoutMs: 30_000 * keys.length })).key
}

/** Stores a description of a failed run. The next successful run deletes it. */
export async function storeFailedRun(session: Session, host: string, json: string): Promise<void> {
  await call(session, host, 'failed', { input: [['failed', encodeBase64(json)]], timeoutMs: 30_000 })
}

/** Whether the host has any state, and which files would stay after `releaseHost`. Changes nothing. */
export async function previewRelease(
  session: Session,
  host: string,
): Promise<{ readonly hasState: boolean; readonly kept: VerbReply<'release'>['kept'] }> {
  const overrides = { isFenced: false, purpose: 'list the files that would remain' }
  const { state, kept } = await call(session, host, 'release', { args: ['look'], timeoutMs: 30_000, overrides })
  return { hasState: state !== undefined, kept }
}

/** Deletes the state, except generated keys and the saved copies of adopted files. Deployed files and units stay. */
export async function releaseHost(session: Session, host: string): Promise<void> {
  const { released } = await call(session, host, 'release', { args: ['apply'], timeoutMs: 60_000 })
  if (released === undefined) throw malformedReply(host, 'the "released" record is missing')
}

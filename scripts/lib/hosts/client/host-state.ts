/** Manages quorate's own state in /var/lib/quorate, except the saved versions of deployed files. */
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import { malformedReplyError } from '../call-errors.ts'
import { callVerb, encodeBase64 } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'

export type HostGeneratedKeyPairs = VerbReply<'keys'>['key']

export interface KeyPairGenerationRequest {
  readonly id: Id
  readonly algorithm: 'rsa' | 'x25519'
  /** The path of a private key that was set up by hand. If it is usable, the host takes it instead of generating one. */
  readonly adoptFrom: string | null
}

/** Generates the key pairs that do not exist yet. The private halves never leave the host. */
export async function generateKeyPairsOnHost(
  session: Session,
  host: string,
  keys: readonly KeyPairGenerationRequest[],
): Promise<{ readonly pairs: HostGeneratedKeyPairs; readonly importedIds: readonly string[] }> {
  const input = keys.map(({ id, algorithm, adoptFrom }) => {
    const kind = algorithm === 'x25519' ? 'x25519' : 'key'
    return adoptFrom === null ? [kind, id] : [kind, id, adoptFrom]
  })
  const { key, imported } = await callVerb(session, host, 'keys', { input, timeoutMs: 30_000 * keys.length })
  return { pairs: key, importedIds: imported.map(({ id }) => id) }
}

/** Stores a description of a failed run. The next successful run deletes it. */
export async function storeFailedRunOnHost(session: Session, host: string, json: string): Promise<void> {
  await callVerb(session, host, 'failed', { input: [['failed', encodeBase64(json)]], timeoutMs: 30_000 })
}

/** An empty text deletes the record. */
export async function storeLeftOutRecordOnHost(session: Session, host: string, json: string): Promise<void> {
  const input = json === '' ? [] : [['left-out', encodeBase64(json)]]
  await callVerb(session, host, 'failed', { args: ['left-out'], input, timeoutMs: 30_000 })
}

/**
 * Reports whether the host has any quorate state, and which files would stay after `removeQuorateStateFromHost`.
 * Changes nothing.
 */
export async function previewHostStateRemoval(
  session: Session,
  host: string,
): Promise<{ readonly hasState: boolean; readonly kept: VerbReply<'release'>['kept'] }> {
  const overrides = { isFenced: false, purpose: 'list the files that would remain' }
  const options = { args: ['look'], isReadOnly: true, timeoutMs: 30_000, overrides }
  const { state, kept } = await callVerb(session, host, 'release', options)
  return { hasState: state !== undefined, kept }
}

/** Deletes the state, except generated keys and the saved copies of adopted files. Deployed files and units stay. */
export async function removeQuorateStateFromHost(session: Session, host: string): Promise<void> {
  const { released } = await callVerb(session, host, 'release', { args: ['apply'], timeoutMs: 60_000 })
  if (released === undefined) throw malformedReplyError(host, 'the "released" record is missing')
}

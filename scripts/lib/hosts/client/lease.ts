/** Manages one host's deployment lease (a lock that expires) and its fencing number, which locks out older runs. */
import type { HostRefusedCallError } from '../call-errors.ts'
import { callVerb, tryVerb, encodeBase64, type VerbCallOptions } from '../protocol/call.ts'
import type { Session } from '../session.ts'

export interface LeaseHolder {
  /** Who is deploying. Shown to anyone who finds the lease taken. */
  readonly owner: string
  /** The URL of the workflow run, or "by hand". */
  readonly run: string
  /** Random, and new for every run. [a-z0-9]. */
  readonly token: string
  readonly seconds: number
}

export type FenceDenial =
  | { readonly kind: 'held'; readonly owner: string; readonly run: string; readonly leftSeconds: number }
  | { readonly kind: 'refused'; readonly refusal: HostRefusedCallError }

/** "timer-pending" means that the rollback timer of a killed run can still fire. */
export type LeaseDenial = FenceDenial | { readonly kind: 'timer-pending'; readonly seconds: number }

/** `fence` is the highest fencing number that the host has seen. */
type LeaseReply = { readonly kind: 'granted'; readonly fence: number } | LeaseDenial

const timeoutMs = 15_000

export async function takeLeaseOnHost(session: Session, host: string, holder: LeaseHolder): Promise<LeaseReply> {
  const { refusal, reply } = await tryVerb(session, host, 'lease', leaseCall('take', holder))
  if (refusal === null) return { kind: 'granted', fence: reply.fence.number }
  if (reply.pending !== undefined) return { kind: 'timer-pending', ...reply.pending }
  return reply.held === undefined ? { kind: 'refused', refusal } : { kind: 'held', ...reply.held }
}

export async function renewLeaseOnHost(session: Session, host: string, holder: LeaseHolder): Promise<void> {
  const overrides = { purpose: 'renew the lock' }
  await callVerb(session, host, 'lease', { ...leaseCall('renew', holder), overrides })
}

export async function dropLeaseOnHost(session: Session, host: string, holder: LeaseHolder): Promise<void> {
  await callVerb(session, host, 'lease', leaseCall('drop', holder))
}

function leaseCall(action: 'take' | 'renew' | 'drop', { seconds, token, owner, run }: LeaseHolder): VerbCallOptions {
  const encode = (value: string) => encodeBase64(value === '' ? '-' : value)
  return { args: [action], input: [['lease', String(seconds), token, encode(owner), encode(run)]], timeoutMs }
}

/** Returns null on success. */
export async function tryRaiseFence(
  session: Session,
  host: string,
  fence: number,
  token: string,
): Promise<FenceDenial | null> {
  const input = [['raise', String(fence), token]]
  const { refusal, reply } = await tryVerb(session, host, 'fence', { input, timeoutMs })
  if (refusal === null) return null
  return reply.held === undefined ? { kind: 'refused', refusal } : { kind: 'held', ...reply.held }
}

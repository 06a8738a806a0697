/** The lease and the fencing number on one host. */
import type { HostRefusal } from '../host-refusal.ts'
import { call, tryCall } from '../protocol/call.ts'
import { encodeBase64 } from '../protocol/fields.ts'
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

export type LeaseDenial =
  | { readonly kind: 'held'; readonly owner: string; readonly run: string; readonly leftSeconds: number }
  /** The rollback timer of a killed run can still fire. */
  | { readonly kind: 'timer-pending'; readonly seconds: number }
  | { readonly kind: 'refused'; readonly refusal: HostRefusal }

const timeoutMs = 15_000

/** `fence` is the highest fencing number that the host has seen. */
export async function takeHostLease(
  session: Session,
  host: string,
  holder: LeaseHolder,
): Promise<{ readonly kind: 'granted'; readonly fence: number } | LeaseDenial> {
  const { refusal, reply } = await tryCall(session, host, 'lease', {
    args: ['take'],
    input: [leaseLine(holder)],
    timeoutMs,
  })
  if (refusal === null) return { kind: 'granted', fence: reply.fence.number }
  if (reply.pending !== undefined) return { kind: 'timer-pending', ...reply.pending }
  return reply.held === undefined ? { kind: 'refused', refusal } : { kind: 'held', ...reply.held }
}

export async function renewHostLease(session: Session, host: string, holder: LeaseHolder): Promise<void> {
  const overrides = { purpose: 'renew the lock' }
  await call(session, host, 'lease', { args: ['renew'], input: [leaseLine(holder)], timeoutMs, overrides })
}

export async function dropHostLease(session: Session, host: string, holder: LeaseHolder): Promise<void> {
  await call(session, host, 'lease', { args: ['drop'], input: [leaseLine(holder)], timeoutMs })
}

/** Returns null on success. */
export async function raiseHostFence(
  session: Session,
  host: string,
  { fence, token }: { readonly fence: number; readonly token: string },
): Promise<Exclude<LeaseDenial, { readonly kind: 'timer-pending' }> | null> {
  const { refusal, reply } = await tryCall(session, host, 'fence', {
    input: [['raise', String(fence), token]],
    timeoutMs,
  })
  if (refusal === null) return null
  return reply.held === undefined ? { kind: 'refused', refusal } : { kind: 'held', ...reply.held }
}

function leaseLine({ seconds, token, owner, run }: LeaseHolder): readonly string[] {
  const encode = (value: string) => encodeBase64(value === '' ? '-' : value)
  return ['lease', String(seconds), token, encode(owner), encode(run)]
}

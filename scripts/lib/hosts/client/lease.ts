/** Manages one host's deployment lease (a lock that expires) and its fencing number, which locks out older runs. */
import type { HostRefusedCallError } from '../host-refusal.ts'
import { callHostScriptVerb, tryHostScriptVerb } from '../protocol/call.ts'
import { encodeBase64 } from '../protocol/fields.ts'
import type { Session } from '../session.ts'

export interface DeployLeaseHolder {
  /** Who is deploying. Shown to anyone who finds the lease taken. */
  readonly owner: string
  /** The URL of the workflow run, or "by hand". */
  readonly run: string
  /** Random, and new for every run. [a-z0-9]. */
  readonly token: string
  readonly seconds: number
}

export type DeployLeaseDenial =
  | { readonly kind: 'held'; readonly owner: string; readonly run: string; readonly leftSeconds: number }
  /** The rollback timer of a killed run can still fire. */
  | { readonly kind: 'timer-pending'; readonly seconds: number }
  | { readonly kind: 'refused'; readonly refusal: HostRefusedCallError }

const timeoutMs = 15_000

/** `fence` is the highest fencing number that the host has seen. */
export async function takeDeployLeaseOnHost(
  session: Session,
  host: string,
  holder: DeployLeaseHolder,
): Promise<{ readonly kind: 'granted'; readonly fence: number } | DeployLeaseDenial> {
  const { refusal, reply } = await tryHostScriptVerb(session, host, 'lease', {
    args: ['take'],
    input: [leaseLine(holder)],
    timeoutMs,
  })
  if (refusal === null) return { kind: 'granted', fence: reply.fence.number }
  if (reply.pending !== undefined) return { kind: 'timer-pending', ...reply.pending }
  return reply.held === undefined ? { kind: 'refused', refusal } : { kind: 'held', ...reply.held }
}

export async function renewDeployLeaseOnHost(session: Session, host: string, holder: DeployLeaseHolder): Promise<void> {
  const overrides = { purpose: 'renew the lock' }
  await callHostScriptVerb(session, host, 'lease', {
    args: ['renew'],
    input: [leaseLine(holder)],
    timeoutMs,
    overrides,
  })
}

export async function dropDeployLeaseOnHost(session: Session, host: string, holder: DeployLeaseHolder): Promise<void> {
  await callHostScriptVerb(session, host, 'lease', { args: ['drop'], input: [leaseLine(holder)], timeoutMs })
}

/** Returns null on success. */
export async function tryRaiseFencingTokenOnHost(
  session: Session,
  host: string,
  { fence, token }: { readonly fence: number; readonly token: string },
): Promise<Exclude<DeployLeaseDenial, { readonly kind: 'timer-pending' }> | null> {
  const { refusal, reply } = await tryHostScriptVerb(session, host, 'fence', {
    input: [['raise', String(fence), token]],
    timeoutMs,
  })
  if (refusal === null) return null
  return reply.held === undefined ? { kind: 'refused', refusal } : { kind: 'held', ...reply.held }
}

function leaseLine({ seconds, token, owner, run }: DeployLeaseHolder): readonly string[] {
  const encode = (value: string) => encodeBase64(value === '' ? '-' : value)
  return ['lease', String(seconds), token, encode(owner), encode(run)]
}

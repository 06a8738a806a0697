/** One deployer at a time: a lease on a majority of the nodes, and a fencing number on every host. */
import pLimit from 'p-limit'
import { refusedRun, FailureError } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import { text, type HostAnswer } from '../../host/host-side.ts'
import { refusal, type Session } from '../../host/session.ts'
import { atOnce } from '../../state/survey.ts'

export interface Holder {
  /** Who, in a few words; shown to whoever comes second. */
  readonly owner: string
  /** Where to look: the workflow run's address, or "by hand". */
  readonly run: string
  /** Random, new for every run. [a-z0-9]. */
  readonly token: string
  readonly seconds: number
}

export type LeaseAnswer =
  | { readonly kind: 'held'; readonly hosts: readonly string[]; readonly fence: number }
  /** A killed run's timer can still fire on this host. */
  | { readonly kind: 'wait'; readonly host: string; readonly seconds: number }

/**
 * Takes the lease on the nodes. The first of them that answers decides between two deployers, so that they cannot each take half; then the others are
 * asked side by side. `fence` is one above every number that any of them has seen. Throws exit 5 where somebody else holds it, 4 where too few
 * nodes answer.
 */
export async function takeLease(session: Session, nodes: readonly string[], holder: Holder): Promise<LeaseAnswer> {
  const sorted = nodes.toSorted()
  const needed = majorityOf(sorted.length)
  const held: string[] = []
  const away: string[] = []
  const refusals: { readonly node: string; readonly answer: HostAnswer }[] = []
  let fence = 0
  const take = async (node: string): Promise<void> => {
    if (refusals.length > 0) return
    const answer = await session.ask(node, 'lease', ['take'], [line(holder)], 15_000).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      away.push(`${node}: ${error.failure.what}`)
      return null
    })
    if (answer === null) return
    if (answer.refused !== null) return void refusals.push({ node, answer })
    held.push(node)
    fence = Math.max(fence, Number(answer.records.find(([kind]) => kind === 'fence')?.[1] ?? 0))
  }
  let asked = 0
  while (held.length === 0 && refusals.length === 0 && asked < sorted.length) await take(sorted[asked++]!)
  const limit = pLimit(atOnce)
  await allOf(sorted.slice(asked), (node) => limit(take, node))
  const [refused] = refusals
  if (refused !== undefined) {
    const { node, answer } = refused
    await dropLease(session, held, holder)
    const pending = answer.records.find(([kind]) => kind === 'pending')
    if (pending !== undefined) return { kind: 'wait', host: node, seconds: Number(pending[1]) }
    throw heldBy(node, answer) ?? refusal(node, 'give the lease', answer.refused!)
  }
  if (held.length >= needed) return { kind: 'held', hosts: held.toSorted(), fence: fence + 1 }
  await dropLease(session, held, holder)
  throw refusedRun(
    `the lease is held on ${held.length} of ${sorted.length} nodes, and ${needed} are needed (${away.join('; ')})`,
    'lease',
    'bring the nodes back first: without a majority two deployers could be at work at once',
  )
}

/**
 * Raises the fencing number on a host: whatever an earlier run still sends is refused there from now on. Throws exit 5 where somebody else
 * holds the host's lease.
 */
export async function raiseFence(session: Session, host: string, fence: number, holder: Holder): Promise<void> {
  const answer = await session.ask(host, 'fence', [], [['raise', String(fence), holder.token]], 15_000)
  if (answer.refused !== null) throw heldBy(host, answer) ?? refusal(host, 'raise the fence', answer.refused)
}

export interface Renewal {
  /** How many nodes have renewed it: as soon as `needed` have, or once all have ended. Throws exit 5 where another run has it now. */
  readonly answered: Promise<number>
  /** Once nothing is under way any more. */
  readonly over: Promise<unknown>
}

/** Makes the lease last again. A node that does not answer is not asked twice, and nobody waits for it where enough others do. */
export function renewLease(session: Session, hosts: readonly string[], holder: Holder, needed: number): Renewal {
  let answered = 0
  let enough = () => {}
  const soon = new Promise<void>((resolve) => (enough = resolve))
  const ask = askerFor(session, 'renew', holder)
  const asked = hosts.map(async (host) => {
    const answer = await ask(host)
    if (answer === null) return
    if (answer.refused !== null) throw refusal(host, 'renew the lease', answer.refused)
    answered += 1
    if (answered >= needed) enough()
  })
  return { answered: Promise.race([soon, Promise.all(asked)]).then(() => answered), over: Promise.allSettled(asked) }
}

/** Of so many nodes. */
export function majorityOf(nodes: number): number {
  return Math.floor(nodes / 2) + 1
}

/** Gives the lease back. What cannot be given back runs out by itself. */
export async function dropLease(session: Session, hosts: readonly string[], holder: Holder): Promise<void> {
  await Promise.all(hosts.map(askerFor(session, 'drop', holder)))
}

/** Null for a host that does not answer. Few at a time: of hundreds at once none may be in time. */
function askerFor(session: Session, verb: 'renew' | 'drop', holder: Holder) {
  const limit = pLimit(atOnce)
  return (host: string) =>
    limit(() => session.ask(host, 'lease', [verb], [line(holder)], 15_000)).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      return null
    })
}

function line({ seconds, token, owner, run }: Holder): readonly string[] {
  const encode = (value: string) => Buffer.from(value === '' ? '-' : value).toString('base64')
  return ['lease', String(seconds), token, encode(owner), encode(run)]
}

/** Null where the host did not say that somebody holds the lease. */
function heldBy(node: string, { records }: HostAnswer): FailureError | null {
  const other = records.find(([kind]) => kind === 'held')
  if (other === undefined) return null
  const seconds = Number(other[1])
  return refusedRun(
    `${text(other[2])} is deploying, and holds the lease on ${node} (${text(other[3])}); it runs out in ${seconds} s unless that run renews it`,
    node,
    `wait for that run to end; if it was killed, run again in ${seconds} s: what it left is finished or taken back first`,
    5,
  )
}

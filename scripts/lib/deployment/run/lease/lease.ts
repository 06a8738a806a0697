/** One deployer at a time: a lease on a majority of the nodes, and a fencing number on every host. */
import pLimit from 'p-limit'
import { refusedRun, FailureError } from '../../../failure.ts'
import { allOf } from '../../all-of.ts'
import type { Session } from '../../host/session.ts'
import { atOnce } from '../../state/survey.ts'
import {
  dropHostLease,
  raiseHostFence,
  renewHostLease,
  takeHostLease,
  type LeaseDenial,
  type Holder,
} from '../../host/client/lease.ts'
import { HostRefusal } from '../../host/host-refusal.ts'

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
  const refusals: { readonly node: string; readonly denial: LeaseDenial }[] = []
  let fence = 0
  const take = async (node: string): Promise<void> => {
    if (refusals.length > 0) return
    const answer = await takeHostLease(session, node, holder).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      away.push(`${node}: ${error.failure.what}`)
      return null
    })
    if (answer === null) return
    if (answer.kind !== 'granted') return void refusals.push({ node, denial: answer })
    held.push(node)
    fence = Math.max(fence, answer.fence)
  }
  let asked = 0
  while (held.length === 0 && refusals.length === 0 && asked < sorted.length) await take(sorted[asked++]!)
  const limit = pLimit(atOnce)
  await allOf(sorted.slice(asked), (node) => limit(take, node))
  const [refused] = refusals
  if (refused !== undefined) {
    const { node, denial } = refused
    await dropLease(session, held, holder)
    if (denial.kind === 'timer-pending') return { kind: 'wait', host: node, seconds: denial.seconds }
    throw denialError(node, denial)
  }
  if (held.length >= needed) return { kind: 'held', hosts: held.toSorted(), fence: fence + 1 }
  await dropLease(session, held, holder)
  throw refusedRun(
    'lease-no-majority',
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
  const denial = await raiseHostFence(session, host, { fence, token: holder.token })
  if (denial !== null) throw denialError(host, denial)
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
  const limit = pLimit(atOnce)
  const asked = hosts.map(async (host) => {
    try {
      await limit(renewHostLease, session, host, holder)
    } catch (error) {
      if (error instanceof HostRefusal || !(error instanceof FailureError)) throw error
      return
    }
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
  const limit = pLimit(atOnce)
  await allOf(hosts, (host) =>
    limit(dropHostLease, session, host, holder).catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
    }),
  )
}

function denialError(node: string, denial: Exclude<LeaseDenial, { readonly kind: 'timer-pending' }>): FailureError {
  if (denial.kind === 'refused') return denial.refusal
  const { owner, run, leftSeconds: seconds } = denial
  return refusedRun(
    'lease-held',
    `${owner} is deploying, and holds the lease on ${node} (${run}); it runs out in ${seconds} s unless that run renews it`,
    node,
    `wait for that run to end; if it was killed, run again in ${seconds} s: what it left is finished or taken back first`,
    5,
  )
}

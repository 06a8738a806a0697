/** A node is taken out of its cluster, on both sides: one that leaves, or whose join broke off; or on the others' side only, where it is gone for good. */
import { FailureError } from '../../failure.ts'
import type { Clock } from '../clock.ts'
import { inspect, lookAt } from '../state/inspect.ts'
import type { Session } from '../host/session.ts'
import { closeClusterJob, revokeNodeKey, runPvecm, separateNode } from '../host/client/proxmox-cluster.ts'

export interface Leaving {
  readonly session: Session
  readonly clock: Pick<Clock, 'sleep'>
}

export interface Parting {
  /** Null where nobody knows of the node. */
  readonly peer: string | null
  /** Who is in the cluster. */
  readonly inside: readonly string[]
  /** joined: only just, by a join that broke off. What /etc/pve has of guests under its name is then of the server whose place it takes. */
  readonly as: 'member' | 'joined'
}

/**
 * Makes the node one that is in no cluster, which proves that its corosync is stopped; only then the others forget it, for one that they forgot must never
 * come back.
 */
export async function leaveCluster(tools: Leaving, node: string, { peer, inside, as }: Parting): Promise<void> {
  const { session } = tools
  const { pve } = await inspect(node, session)
  if (pve === null || pve.cluster !== null || pve.nodes.length > 0 || !pve.isMounted)
    await separateNode(session, node, { afterFailedJoin: as === 'joined' })
  if (peer !== null && (await isListed(session, peer, node))) {
    const now = `${node} is in no cluster, its corosync is stopped, and ${peer} still counts on it`
    // Of two votes one is there, and nothing could be written. With more members than one that would make two clusters of a divided one.
    if (inside.length === 1) await tell(tools, peer, ['expected', '1'], now)
    await revokeKey(session, node, peer)
    await remove(tools, peer, node, now)
  }
  await closeClusterJob(session, node)
}

/** The others forget a node that is off for good; a person has said so, for nobody can ask it. They have their quorum without it. */
export async function forgetDead(tools: Leaving, node: string, peer: string): Promise<void> {
  await remove(tools, peer, node, `the cluster of ${peer} runs on as before, and still counts on ${node}`)
}

/** Before the node is deleted, so that a run that is killed in between still finds it, and repeats this. */
async function revokeKey(session: Session, node: string, peer: string): Promise<void> {
  const path = '/root/.ssh/id_rsa.pub'
  const key = (await lookAt(node, session, [], [path])).texts[path]?.split(/\s+/)[1] ?? ''
  await revokeNodeKey(session, peer, { node, rootKey: /^[A-Za-z0-9+/=]+$/.test(key) ? key : null })
}

async function isListed(session: Session, peer: string, node: string): Promise<boolean> {
  return (await inspect(peer, session)).pve?.nodes.includes(node) === true
}

/** Older versions of pvecm end with an error where the node is off, and have removed it ("Could not kill node"). */
async function remove(tools: Leaving, peer: string, node: string, now: string): Promise<void> {
  await tell(tools, peer, ['delnode', node], now, async () => !(await isListed(tools.session, peer, node)))
}

/** Right after its quorum went /etc/pve may not answer. */
const tries = 3
const pauseMs = 5000

/** `isDone`: whether it has come to what was asked for, whatever it says. */
async function tell(
  { session, clock }: Leaving,
  peer: string,
  words: readonly string[],
  now: string,
  isDone: () => Promise<boolean> = () => Promise.resolve(false),
): Promise<void> {
  let said = ''
  for (let tried = 0; tried < tries; tried += 1) {
    if (tried > 0) await clock.sleep(pauseMs)
    const { exit, output } = await runPvecm(session, peer, words)
    if (exit === 0 || (await isDone())) return
    said = output
  }
  throw new FailureError(
    {
      code: 'cluster-leave-failed',
      what: `pvecm ${words.join(' ')} failed on ${peer}: ${said}`,
      where: peer,
      now,
      next: `on ${peer}: pvecm ${words.join(' ')}; then run quorate again`,
    },
    4,
  )
}

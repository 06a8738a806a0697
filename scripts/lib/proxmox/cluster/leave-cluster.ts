/**
 * Removes a node from its cluster. A node that leaves, or whose join failed, is cleaned up on both sides. A permanently
 * dead node is removed only on the remaining members.
 */
import { failed } from '../../failure.ts'
import type { Clock } from '../../clock.ts'
import { inspectHost, inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { afterAttempts, pollUntil } from '../../hosts/poll-until.ts'
import type { Session } from '../../hosts/session.ts'
import {
  finalizePvecmCreateOrJoin,
  revokeNodeRootSshKey,
  runPvecm,
  makeClusterNodeStandalone,
} from '../../hosts/client/proxmox-cluster.ts'

export interface ClusterLeaveContext {
  readonly session: Session
  readonly clock: Pick<Clock, 'now' | 'sleep'>
}

export interface ClusterLeaveOptions {
  /** The member on which the node is deleted. Null if no member lists the node. */
  readonly peer: string | null
  /** The members of the cluster. */
  readonly members: readonly string[]
  /**
   * 'joined' means that the node was added by a join that failed. Any guests listed under the node's name in /etc/pve
   * then belong to the old server that the node replaces.
   */
  readonly role: 'member' | 'joined'
}

/**
 * First makes the node standalone, which proves that its corosync is stopped, and only then deletes it from the
 * cluster. The order matters because a deleted node must never reconnect.
 */
export async function leaveProxmoxCluster(
  tools: ClusterLeaveContext,
  node: string,
  { peer, members, role }: ClusterLeaveOptions,
): Promise<void> {
  const { session } = tools
  const { pve } = await inspectHost(node, session)
  if (pve === null || pve.cluster !== null || pve.nodes.length > 0 || !pve.isMounted)
    await makeClusterNodeStandalone(session, node, { afterFailedJoin: role === 'joined' })
  if (peer !== null && (await isInNodeList(session, peer, node))) {
    const now = `${node} is standalone and its corosync is stopped, but ${peer} still lists it as a member`
    // The remaining node has one of two votes, so /etc/pve would be read-only. With more members, lowering the expected
    // votes could turn a partition into a split brain.
    if (members.length === 1) await runPvecmWithRetries(tools, peer, ['expected', '1'], now)
    await revokeRootKey(session, node, peer)
    await deleteNode(tools, peer, node, now)
  }
  await finalizePvecmCreateOrJoin(session, node)
}

/**
 * Deletes a node that is permanently off. The node cannot be checked, so this relies on the user's word. The other
 * members must be quorate without it.
 */
export async function removeDeadNodeFromCluster(tools: ClusterLeaveContext, node: string, peer: string): Promise<void> {
  await deleteNode(tools, peer, node, `the cluster of ${peer} is unchanged and still lists ${node} as a member`)
}

/**
 * Must run before the node is deleted, so that the next run still finds the node and repeats this step if the run is
 * killed in between.
 */
async function revokeRootKey(session: Session, node: string, peer: string): Promise<void> {
  const path = '/root/.ssh/id_rsa.pub'
  const key = (await inspectFilesOnHost(node, session, [], [path])).texts[path]?.split(/\s+/)[1] ?? ''
  await revokeNodeRootSshKey(session, peer, { node, rootKey: /^[A-Za-z0-9+/=]+$/.test(key) ? key : null })
}

async function isInNodeList(session: Session, peer: string, node: string): Promise<boolean> {
  return (await inspectHost(peer, session)).pve?.nodes.includes(node) === true
}

/** Older versions of pvecm remove an offline node but still exit with an error ("Could not kill node"). */
async function deleteNode(tools: ClusterLeaveContext, peer: string, node: string, now: string): Promise<void> {
  await runPvecmWithRetries(
    tools,
    peer,
    ['delnode', node],
    now,
    async () => !(await isInNodeList(tools.session, peer, node)),
  )
}

/** Retries are needed because /etc/pve may not respond right after the quorum is lost. */
const maxAttempts = 3
const retryDelayMs = 5000

/** `isDone` checks whether the command had the intended effect despite an error. */
async function runPvecmWithRetries(
  { session, clock }: ClusterLeaveContext,
  peer: string,
  args: readonly string[],
  now: string,
  isDone: () => Promise<boolean> = () => Promise.resolve(false),
): Promise<void> {
  const lastOutput = await pollUntil(clock, {
    awaited: `${peer} to change the cluster's members`,
    async poll() {
      const { exit, output } = await runPvecm(session, peer, args)
      return exit === 0 || (await isDone()) ? null : output
    },
    isDone: (error) => error === null,
    deadline: afterAttempts(maxAttempts),
    pauseMs: retryDelayMs,
  })
  if (lastOutput === null) return
  throw failed('cluster-leave-failed', peer, {
    what: `pvecm ${args.join(' ')} failed on ${peer}: ${lastOutput}`,
    now,
    next: `on ${peer}: pvecm ${args.join(' ')}; then run quorate again`,
  })
}

/** Checks whether a new server can replace a permanently dead node. Pure. */
import { runRefusedError } from '../../failure.ts'
import type { HostFacts } from '../state/facts.ts'
import { parseMembersFile } from './members-file.ts'

export interface NodeReplacement {
  readonly node: string
  /** The other members that are online. They are quorate. */
  readonly onlineNodes: readonly string[]
  /**
   * taken: the cluster still lists the old server. free: the old server has been deleted. joined: the new server is a
   * member.
   */
  readonly place: 'taken' | 'free' | 'joined'
}

export interface NodeReplacementFacts {
  readonly facts: ReadonlyMap<string, HostFacts>
  /** By host, the contents of /etc/pve/.members. */
  readonly members: ReadonlyMap<string, string>
  /** Whether an earlier run has recorded that this node is being replaced. */
  readonly isMarked: boolean
}

/**
 * Throws a FailureError, before anything is changed, if the new server is not suitable or the old node is still
 * running.
 */
export function checkNodeReplacement(
  node: string,
  { facts, members, isMarked }: NodeReplacementFacts,
): NodeReplacement {
  const pve = facts.get(node)?.pve ?? null
  if (pve === null) {
    const next = `install Proxmox VE there, with the host name ${node}, and run again`
    throw runRefusedError('host-unsupported', `the server in the place of ${node} has no Proxmox VE`, node, next)
  }
  const clustered = [...facts.values()].filter((each) => each.host !== node && (each.pve?.cluster ?? null) !== null)
  const onlineNodes = clustered.map(({ host }) => host)
  const names = onlineNodes.join(', ')
  if (onlineNodes.length === 0)
    throw runRefusedError(
      'cluster-mismatch',
      'no other node is in a cluster',
      node,
      'quorate deploy --apply makes one of all nodes',
    )
  if (new Set(clustered.map((each) => each.pve?.cluster)).size > 1)
    throw runRefusedError(
      'cluster-mismatch',
      `${names} are in different clusters`,
      names,
      'keep one cluster, and install the nodes of the other one anew',
    )
  const memberFiles = onlineNodes.map((host) => parseMembersFile(members.get(host)))
  if (!memberFiles.every(({ isQuorate }) => isQuorate))
    throw runRefusedError(
      'cluster-not-quorate',
      `${names} ${onlineNodes.length === 1 ? 'has' : 'have'} no quorum`,
      names,
      'docs/quorum-lost.md of quorate says how to get one; then run again',
    )
  if (pve.cluster !== null) {
    if (pve.cluster !== clustered[0]?.pve?.cluster)
      throw runRefusedError(
        'cluster-mismatch',
        `the server in the place of ${node} is in another cluster`,
        node,
        'install it anew, and run again',
      )
    if (isMarked) return { node, onlineNodes, place: 'joined' }
    const next = `name the node that is gone for good; or switch ${node} off, and put a new server in its place`
    throw runRefusedError(
      'node-still-running',
      `${node} is in the cluster, and answers: there is nobody to replace`,
      node,
      next,
    )
  }
  if (memberFiles.some(({ online }) => online.includes(node))) {
    const next = `switch the old server off for good, where it is rented or stands, and run again`
    throw runRefusedError('node-still-running', `the old ${node} still runs: ${names} hear its corosync`, node, next)
  }
  const { name } = parseMembersFile(members.get(node))
  if (name !== node) {
    const next = `install it anew with the host name ${node}: Proxmox VE cannot change the name of a node`
    throw runRefusedError(
      'node-identity-mismatch',
      `the server in the place of ${node} calls itself ${JSON.stringify(name)}, and would join as that`,
      node,
      next,
    )
  }
  if (Object.keys(pve.guests).length > 0) {
    const next =
      'back them up, remove them there, and run again: Proxmox VE takes no node into a cluster that has guests'
    throw runRefusedError('node-has-guests', `the server in the place of ${node} has guests of its own`, node, next)
  }
  const listed = new Set(clustered.flatMap((each) => each.pve?.nodes ?? []))
  if (!listed.has(node)) return { node, onlineNodes, place: 'free' }
  refuseQuorumLoss(node, onlineNodes, listed.size)
  return { node, onlineNodes, place: 'taken' }
}

/**
 * Requires a real majority, because a manually forced quorum ends when the node list changes, and the new server raises
 * the expected votes before it can vote.
 */
function refuseQuorumLoss(node: string, onlineNodes: readonly string[], listed: number): void {
  const needed = listed === 2 ? 1 : Math.floor(listed / 2) + 1
  if (onlineNodes.length >= needed) return
  const names = onlineNodes.join(', ')
  throw runRefusedError(
    'quorum-at-risk',
    `only ${names} of the ${listed - 1} other nodes ${onlineNodes.length === 1 ? 'is' : 'are'} there: without the old ${node} they would lose their quorum, and nobody could join`,
    names,
    `bring the others back first: ${needed} have to be there`,
  )
}

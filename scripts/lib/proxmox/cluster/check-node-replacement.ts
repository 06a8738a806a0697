/** Checks whether a new server can replace a permanently dead node. Pure. */
import { refused } from '../../failure.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { inflect } from '../../../../renderers/shared/words.ts'
import { parsePmxcfsMembersFile } from './members-file.ts'

export interface ReplacedNodeMembership {
  readonly node: string
  /** The other cluster members that are online. Together they have quorum. */
  readonly onlineNodes: readonly string[]
  /**
   * taken: the cluster still lists the old server. free: the old server has been deleted. joined: the new server is a
   * member.
   */
  readonly state: 'taken' | 'free' | 'joined'
}

export interface NodeReplacementFacts {
  readonly facts: LabFacts
  /** By host, the contents of /etc/pve/.members. */
  readonly members: ReadonlyMap<string, string>
  /** Whether an earlier run has recorded that this node is being replaced. */
  readonly isReplacementRecorded: boolean
}

/**
 * Throws a FailureError, before anything is changed, if the new server is not suitable or the old node is still
 * running.
 */
export function checkNodeCanBeReplaced(
  node: string,
  { facts, members, isReplacementRecorded }: NodeReplacementFacts,
): ReplacedNodeMembership {
  const pve = facts.get(node)?.pve ?? null
  if (pve === null) {
    const next = `install Proxmox VE on it with the host name ${node} and run again`
    throw refused('host-unsupported', node, { what: `Proxmox VE is not installed on the new server for ${node}`, next })
  }
  const clustered = [...facts.values()].filter((each) => each.host !== node && (each.pve?.cluster ?? null) !== null)
  const onlineNodes = clustered.map(({ host }) => host)
  const names = onlineNodes.join(', ')
  if (onlineNodes.length === 0)
    throw refused('cluster-mismatch', node, {
      what: 'no other node is in a cluster',
      next: 'run "quorate deploy --apply" to create a cluster from all nodes',
    })
  if (new Set(clustered.map((each) => each.pve?.cluster)).size > 1)
    throw refused('cluster-mismatch', names, {
      what: `${names} are in different clusters`,
      next: 'keep one cluster and reinstall the nodes of the other',
    })
  const memberFiles = onlineNodes.map((host) => parsePmxcfsMembersFile(members.get(host)))
  if (!memberFiles.every(({ isQuorate }) => isQuorate))
    throw refused('cluster-not-quorate', names, {
      what: `${names} ${inflect(onlineNodes, 'has', 'have')} no quorum`,
      next: "restore the quorum as described in quorate's docs/quorum-lost.md, then run again",
    })
  if (pve.cluster !== null) {
    if (pve.cluster !== clustered[0]?.pve?.cluster)
      throw refused('cluster-mismatch', node, {
        what: `the new server for ${node} is in another cluster`,
        next: 'reinstall the server and run again',
      })
    if (isReplacementRecorded) return { node, onlineNodes, state: 'joined' }
    const next = `specify the node that is permanently lost, or power off ${node} and set up a new server in its place`
    throw refused('node-still-running', node, {
      what: `${node} is in the cluster and reachable, so there is nothing to replace`,
      next,
    })
  }
  if (memberFiles.some(({ online }) => online.includes(node))) {
    const next = "power off the old server permanently (on site or in your provider's console) and run again"
    throw refused('node-still-running', node, {
      what: `the old ${node} is still running: corosync on ${names} reports it as online`,
      next,
    })
  }
  const { name } = parsePmxcfsMembersFile(members.get(node))
  if (name !== node) {
    const next = `reinstall the server with the host name ${node}, because Proxmox VE cannot rename a node`
    throw refused('node-identity-mismatch', node, {
      what: `the new server for ${node} has the host name ${JSON.stringify(name)} and would join under that name`,
      next,
    })
  }
  if (Object.keys(pve.guests).length > 0) {
    const next =
      'back up the guests, remove them from the server and run again; Proxmox VE does not let a node with guests join a cluster'
    throw refused('node-has-guests', node, { what: `the new server for ${node} already has guests`, next })
  }
  const listed = new Set(clustered.flatMap((each) => each.pve?.nodes ?? []))
  if (!listed.has(node)) return { node, onlineNodes, state: 'free' }
  refuseQuorumLoss(node, onlineNodes, listed.size)
  return { node, onlineNodes, state: 'taken' }
}

/**
 * Requires a real majority of the votes. A manually forced quorum is not enough, because it ends when the node list
 * changes. The new server also raises the expected votes before it can vote.
 */
function refuseQuorumLoss(node: string, onlineNodes: readonly string[], listed: number): void {
  const needed = listed === 2 ? 1 : Math.floor(listed / 2) + 1
  if (onlineNodes.length >= needed) return
  const names = onlineNodes.join(', ')
  throw refused('quorum-at-risk', names, {
    what: `of the ${listed - 1} other nodes, only ${names} ${inflect(onlineNodes, 'is', 'are')} online, so the cluster would lose its quorum without the old ${node} and no node could join`,
    next: `bring the other nodes back online first; at least ${needed} must be online`,
  })
}

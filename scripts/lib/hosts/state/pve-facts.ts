/** What a Proxmox VE node reports about its cluster. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostStatusReply } from '../client/inspection.ts'

export interface PveNodeClusterFacts {
  /** Whether /etc/pve is mounted, which requires pve-cluster.service. */
  readonly isMounted: boolean
  /** An ID that all members of one cluster share and no other node has. Null for a standalone node. */
  readonly cluster: string | null
  /** The nodes listed in this node's corosync.conf. */
  readonly nodes: readonly string[]
  /** The number of guests on each node, according to this node's /etc/pve. */
  readonly guests: PerHost<number>
  /** SHA-256 of corosync.conf after quorate last joined a node. Null if quorate never did. */
  readonly confHashAfterJoin: string | null
  /**
   * The status of the last "pvecm create" or "pvecm add" that quorate started on the node. Its exit code once it has
   * finished.
   */
  readonly pvecmStatus: PvecmCommandStatus
}

/** "broken" means that the command started but is no longer running and left no exit code. */
export type PvecmCommandStatus = 'none' | 'running' | 'broken' | number

export function toPveNodeClusterFacts({
  mount,
  guests,
  formed,
  move,
  ...facts
}: NonNullable<HostStatusReply['pve']>): PveNodeClusterFacts {
  return {
    ...facts,
    confHashAfterJoin: formed,
    pvecmStatus: move,
    isMounted: mount === 'mounted',
    guests: Object.fromEntries(guests),
  }
}

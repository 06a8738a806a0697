/** What a Proxmox VE node reports about its cluster. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostStatusReply } from '../host/client/inspection.ts'

export interface PveFacts {
  /** Whether /etc/pve is mounted, which requires pve-cluster.service. */
  readonly isMounted: boolean
  /** An ID that all members of one cluster share and no other node has. Null for a standalone node. */
  readonly cluster: string | null
  /** The nodes listed in its corosync.conf. */
  readonly nodes: readonly string[]
  /** The number of guests in its /etc/pve, by node. */
  readonly guests: PerHost<number>
  /** SHA-256 of corosync.conf after quorate last joined a node. Null if quorate never did. */
  readonly formed: string | null
  /**
   * The status of the last "pvecm create" or "pvecm add" that quorate started on the node. Its exit code once it has
   * finished.
   */
  readonly move: PvecmStatus
}

/** "broken" means that the command started but is no longer running and left no exit code. */
export type PvecmStatus = 'none' | 'running' | 'broken' | number

export function toPveFacts({ mount, guests, ...facts }: NonNullable<HostStatusReply['pve']>): PveFacts {
  return { ...facts, isMounted: mount === 'mounted', guests: Object.fromEntries(guests) }
}

/** What a node of Proxmox VE says of the cluster that it is in. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostStatusReply } from '../host/client/inspection.ts'

export interface PveFacts {
  /** Whether /etc/pve is there: without pve-cluster.service it is not. */
  readonly isMounted: boolean
  /** The same on all members of one cluster, and on nobody else; null where the node is in none. */
  readonly cluster: string | null
  /** The nodes that its corosync.conf names. */
  readonly nodes: readonly string[]
  /** By node, how many guests its /etc/pve holds. */
  readonly guests: PerHost<number>
  /** SHA-256 of corosync.conf as it was when the last node had joined by quorate's doing; null where none ever did. */
  readonly formed: string | null
  /** What became of the last "pvecm create" or "pvecm add" that quorate began there: its exit code, once it has ended. */
  readonly move: Move
}

/** broken: it began, and nothing of it runs any more. */
export type Move = 'none' | 'running' | 'broken' | number

export function toPveFacts({ mount, guests, ...facts }: NonNullable<HostStatusReply['pve']>): PveFacts {
  return { ...facts, isMounted: mount === 'mounted', guests: Object.fromEntries(guests) }
}

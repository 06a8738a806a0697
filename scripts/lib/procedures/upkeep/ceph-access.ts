/** Finds out at the start of an upkeep run which nodes belong to a Ceph cluster. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { findDeclaredCephCluster, listCephCandidates } from '../../proxmox/ceph/lab-file.ts'
import {
  listHostsWithCeph,
  listHostsWithCephDaemons,
  readCephCluster,
  type CephReading,
} from '../../proxmox/ceph/read-cluster.ts'
import { listCephMemberNodes, type CephCandidate } from '../../proxmox/ceph/report.ts'
import type { Session } from '../../hosts/session.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export interface CephUpdateAccess {
  readonly session: Session
  readonly nodes: readonly CephCandidate[]
  /** The nodes that run a daemon. Clients are not members. */
  readonly members: readonly string[]
  readonly firstReading: CephReading
  readonly acceptedChecks: readonly string[]
  /** True once the run has restarted all the daemons that it may. A node that still has outdated ones must not reboot. */
  readonly hasRestartedDaemons?: true
}

/** Returns an empty object if no node is a member. Makes no call in a lab without Ceph. */
export async function detectCephForUpdate(
  session: Session,
  target: LabRendering,
  facts: ReadonlyMap<string, Pick<HostFacts, 'ceph'>>,
  acceptedChecks: readonly string[] = [],
): Promise<{ readonly ceph?: CephUpdateAccess }> {
  const nodes = listCephCandidates(target, facts)
  const firstReading = await readCephCluster(session, nodes)
  if (firstReading.kind === 'none') return {}
  const reported = firstReading.kind === 'answered' ? listCephMemberNodes(firstReading.report) : []
  const known = unique([...reported, ...listHostsWithCephDaemons(nodes)])
  return {
    ceph: {
      session,
      nodes,
      members: known.length > 0 ? known : listHostsWithCeph(nodes),
      firstReading,
      acceptedChecks: [...acceptedChecks, ...(findDeclaredCephCluster(target)?.acceptedChecks ?? [])],
    },
  }
}

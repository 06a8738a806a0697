/** Summarizes a Ceph cluster for `quorate status`. */
import type { Session } from '../../hosts/session.ts'
import type { CephCandidate } from './members.ts'
import { readCephCluster } from './read-cluster.ts'
import type { CephDaemon } from './report.ts'

export interface CephStatus {
  /** For example "HEALTH_OK". Null if Ceph does not answer. */
  readonly health: string | null
  /** Null if Ceph answers. */
  readonly why: string | null
  readonly checks: readonly {
    readonly name: string
    readonly severity: string
    readonly muted: boolean
    readonly message: string
  }[]
  readonly monitors: readonly DaemonStatus[]
  readonly osds: readonly (DaemonStatus & { readonly in: boolean })[]
}

interface DaemonStatus {
  readonly id: string
  readonly node: string | null
  readonly up: boolean
}

/** Returns null, without any call, if no node has Ceph. */
export async function queryCephStatus(session: Session, nodes: readonly CephCandidate[]): Promise<CephStatus | null> {
  const reading = await readCephCluster(session, nodes)
  if (reading.kind === 'none') return null
  if (reading.kind === 'no-answer') return { health: null, why: reading.why, checks: [], monitors: [], osds: [] }
  const { status, checks, monitors, osds } = reading.report
  return {
    health: status,
    why: null,
    checks: checks.map(({ name, severity, isMuted, message }) => ({ name, severity, muted: isMuted, message })),
    monitors: monitors.map(toDaemonStatus),
    osds: osds.map((osd) => ({ ...toDaemonStatus(osd), in: osd.isIn })),
  }
}

function toDaemonStatus({ id, node, isUp }: CephDaemon): DaemonStatus {
  return { id, node, up: isUp }
}

/** Asks Ceph whether it can spare a set of nodes. */
import type { Session } from '../../hosts/session.ts'
import { formatCephCheck, listBlockingCephChecks } from './health.ts'
import type { CephReading } from './read-cluster.ts'
import { listCephMemberNodes, selectCephDaemonsOnNodes, type CephDaemon, type CephReport } from './report.ts'
import { describeCephCommandFailure, runCeph } from './run-ceph.ts'

export const cephGroupIds = ['ceph.monitors', 'ceph.data', 'ceph.managers', 'ceph.mds'] as const

/** The --accept-outage value for all of Ceph's groups. */
export const wholeCephOutageId = 'ceph'

export interface CephObstacle {
  readonly why: string
  /** The --accept-outage value that overrides this obstacle. */
  readonly outage: (typeof cephGroupIds)[number] | typeof wholeCephOutageId
  /** Set if the obstacle is a health check, which can also be accepted by its name. */
  readonly check?: string
}

export interface CephAcceptance {
  readonly acceptOutage: readonly string[]
  /** From `acceptedChecks` in services/ceph.yaml and from --accept-ceph-check. */
  readonly acceptedChecks: readonly string[]
}

/**
 * Returns why the nodes must not stop together, or an empty list if they may. The reading must be fresh. If Ceph does
 * not answer, that is an obstacle for any node, so the caller should pass only nodes that may be members.
 */
export async function findObstaclesToStoppingCephNodes(
  session: Session,
  reading: CephReading,
  nodes: readonly string[],
  { acceptOutage, acceptedChecks }: CephAcceptance,
): Promise<readonly CephObstacle[]> {
  if (reading.kind === 'none' || isCephOutageAccepted(wholeCephOutageId, acceptOutage)) return []
  if (reading.kind === 'no-answer') return [{ why: reading.why, outage: wholeCephOutageId }]
  const { report } = reading
  if (!listCephMemberNodes(report).some((node) => nodes.includes(node))) return []
  const queryOkToStop = (type: string, daemons: readonly CephDaemon[], outage: CephObstacle['outage']) =>
    askOkToStop(session, report.queriedNode, type, selectCephDaemonsOnNodes(daemons, nodes), outage)
  const refusals = await Promise.all([
    queryOkToStop('mon', report.monitors, 'ceph.monitors'),
    queryOkToStop('osd', report.osds, 'ceph.data'),
    queryOkToStop('mds', report.metadataServers, 'ceph.mds'),
  ])
  return [
    ...bulkRestartObstacles(report),
    ...refusals.flat(),
    ...managerObstacles(report, nodes),
    ...listBlockingCephChecks(report, acceptedChecks).map((check) => ({
      why: `Ceph reports ${formatCephCheck(check)}`,
      outage: outageOfCheck(check.name),
      check: check.name,
    })),
  ].filter(({ outage }) => !isCephOutageAccepted(outage, acceptOutage))
}

export function isCephOutageAccepted(outage: CephObstacle['outage'], acceptOutage: readonly string[]): boolean {
  return (
    acceptOutage.includes(outage) ||
    acceptOutage.includes(wholeCephOutageId) ||
    cephGroupIds.every((id) => acceptOutage.includes(id))
  )
}

/** `command` is "deploy" or "upkeep". Names the outage of all groups, because a later node may belong to other ones. */
export function adviseOnCephObstacles(obstacles: readonly CephObstacle[], command: string): string {
  const checks = obstacles.flatMap(({ check }) => check ?? [])
  return [
    `check "ceph status" on a node, and run ${command} again when Ceph has recovered`,
    ...(checks.length === obstacles.length
      ? [
          `if these checks are harmless, add --accept-ceph-check ${checks.join(' ')} or list them under acceptedChecks in services/ceph.yaml`,
        ]
      : []),
    `to continue although Ceph may stop, for example to repair it, add --accept-outage ${wholeCephOutageId}`,
  ].join('; ')
}

/** One call for all daemons, because Ceph may be able to spare each of them but not all. */
async function askOkToStop(
  session: Session,
  host: string,
  type: string,
  daemons: readonly CephDaemon[],
  outage: CephObstacle['outage'],
): Promise<readonly CephObstacle[]> {
  if (daemons.length === 0) return []
  const result = await runCeph(session, host, [type, 'ok-to-stop', ...daemons.map(({ id }) => id)])
  // Only the answer for OSDs has a document. The others are a sentence on stderr.
  if (result.exit === 0 && (type !== 'osd' || /^\s*\{.*"ok_to_stop":\s*true\b/s.test(result.stdout))) return []
  const names = daemons.map(({ id }) => `${type}.${id}`).join(', ')
  return [{ why: `Ceph cannot spare ${names}: ${describeCephCommandFailure(result)}`, outage }]
}

function managerObstacles({ managers }: CephReport, nodes: readonly string[]): readonly CephObstacle[] {
  const stopping = selectCephDaemonsOnNodes(managers, nodes)
  if (stopping.length === 0 || managers.some((manager) => manager.isUp && !stopping.includes(manager))) return []
  const names = stopping.map(({ id }) => `mgr.${id}`).join(', ')
  return [{ why: `Ceph cannot spare ${names}: no other node has a standby manager`, outage: 'ceph.managers' }]
}

function bulkRestartObstacles({ bulkRestartKeys: [key] }: CephReport): readonly CephObstacle[] {
  if (key === undefined) return []
  const why = `a bulk restart of Ceph by Proxmox VE is running or paused (config key ${key})`
  return [{ why, outage: wholeCephOutageId }]
}

/** Accepting a group's outage includes the checks that describe that outage. */
function outageOfCheck(name: string): CephObstacle['outage'] {
  if (name.startsWith('MON_')) return 'ceph.monitors'
  if (name.startsWith('MGR_')) return 'ceph.managers'
  if (/^(MDS|FS)_/.test(name)) return 'ceph.mds'
  return /^(OSD|PG|OBJECT)_/.test(name) ? 'ceph.data' : wholeCephOutageId
}

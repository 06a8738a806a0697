/** Asks Ceph whether it can spare a set of nodes. */
import type { Session } from '../../hosts/session.ts'
import { describeCephFailure, runCeph, type CephReading } from './read-cluster.ts'
import {
  listCephMemberNodes,
  selectCephDaemonsOnNodes,
  type CephDaemon,
  type CephReport,
  type CephHealthCheck,
} from './report.ts'

const cephGroupIds = ['ceph.monitors', 'ceph.data', 'ceph.managers', 'ceph.mds'] as const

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
export async function findCephObstacles(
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
  const obstacles = [...refusals.flat(), ...managerObstacles(report, nodes)]
  if (report.bulkRestartKeys.length > 0) {
    const why = `a bulk restart of Ceph by Proxmox VE is running or paused (config key ${report.bulkRestartKeys[0]})`
    obstacles.unshift({ why, outage: wholeCephOutageId })
  }
  for (const check of listBlockingCephChecks(report, acceptedChecks)) {
    const why = `Ceph reports ${formatCephCheck(check)}`
    obstacles.push({ why, outage: outageOfCheck(check.name), check: check.name })
  }
  return obstacles.filter(({ outage }) => !isCephOutageAccepted(outage, acceptOutage))
}

export function isCephOutageAccepted(outage: CephObstacle['outage'], acceptOutage: readonly string[]): boolean {
  const isAccepted = (id: string) => acceptOutage.includes(id)
  return isAccepted(outage) || isAccepted(wholeCephOutageId) || cephGroupIds.every(isAccepted)
}

/** `command` is "deploy" or "upkeep". Names the outage of all groups, because a later node may belong to other ones. */
export function adviseOnCephObstacles(obstacles: readonly CephObstacle[], command: string): string {
  const checks = obstacles.flatMap(({ check }) => check ?? [])
  const wait = `check "ceph status" on a node, and run ${command} again when Ceph has recovered`
  const acceptChecks = `if these checks are harmless, add --accept-ceph-check ${checks.join(' ')} or list them under acceptedChecks in services/ceph.yaml`
  const acceptOutage = `to continue although Ceph may stop, for example to repair it, add --accept-outage ${wholeCephOutageId}`
  return checks.length === obstacles.length ? `${wait}; ${acceptChecks}; ${acceptOutage}` : `${wait}; ${acceptOutage}`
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
  return [{ why: `Ceph cannot spare ${names}: ${describeCephFailure(result)}`, outage }]
}

function managerObstacles({ managers }: CephReport, nodes: readonly string[]): readonly CephObstacle[] {
  const stopping = selectCephDaemonsOnNodes(managers, nodes)
  if (stopping.length === 0 || managers.some((manager) => manager.isUp && !stopping.includes(manager))) return []
  const names = stopping.map(({ id }) => `mgr.${id}`).join(', ')
  return [{ why: `Ceph cannot spare ${names}: no other node has a standby manager`, outage: 'ceph.managers' }]
}

/** Accepting a group's outage includes the checks that describe that outage. */
function outageOfCheck(name: string): CephObstacle['outage'] {
  if (name.startsWith('MON_')) return 'ceph.monitors'
  if (name.startsWith('MGR_')) return 'ceph.managers'
  if (/^(MDS|FS)_/.test(name)) return 'ceph.mds'
  return /^(OSD|PG|OBJECT)_/.test(name) ? 'ceph.data' : wholeCephOutageId
}

/** The warnings that do not stop Proxmox VE's own rolling restart of Ceph either. */
const harmlessWarnings = new Set([
  'AUTH_INSECURE_GLOBAL_ID_RECLAIM',
  'AUTH_INSECURE_GLOBAL_ID_RECLAIM_ALLOWED',
  'BLUESTORE_DISK_SIZE_MISMATCH',
  'BLUESTORE_SLOW_OP_ALERT',
  'LARGE_OMAP_OBJECTS',
  'MON_CLOCK_SKEW',
  'PG_NOT_DEEP_SCRUBBED',
  'PG_NOT_SCRUBBED',
  'RECENT_CRASH',
  'TELEMETRY_CHANGED',
])

/**
 * These say nothing about availability, even as errors, and end only after all daemons have been updated. Ceph 19.2.6
 * and 20.2.4 raise the AUTH checks for every older key ("Upgrading and Rotating CephX Keys" in Ceph's manual).
 */
const unfinishedUpgradeChecks = new Set([
  'AUTH_INSECURE_CLIENT_KEY_TYPE',
  'AUTH_INSECURE_KEYS_ALLOWED',
  'AUTH_INSECURE_KEYS_CREATABLE',
  'AUTH_INSECURE_ROTATING_SERVICE_KEY_TYPE',
  'AUTH_INSECURE_SERVICE_KEY_TYPE',
  'AUTH_INSECURE_SERVICE_TICKETS',
  'DAEMON_OLD_VERSION',
])

const harmlessFlags = new Set(['noout', 'noscrub', 'nodeep-scrub', 'notieragent'])

/** The checks that are not muted, accepted by name or harmless. Many working clusters never reach HEALTH_OK. */
export function listBlockingCephChecks(report: CephReport, accepted: readonly string[]): readonly CephHealthCheck[] {
  return report.checks.filter((check) => !check.isMuted && !accepted.includes(check.name) && !isHarmless(check, report))
}

export function formatCephCheck({ name, message }: CephHealthCheck): string {
  return `${name} (${message})`
}

function isHarmless({ name, severity, message }: CephHealthCheck, { osds, groupFlags }: CephReport): boolean {
  if (unfinishedUpgradeChecks.has(name)) return true
  if (severity !== 'HEALTH_WARN') return false
  const areHarmless = (names: readonly string[]) => names.every((flag) => harmlessFlags.has(flag))
  if (name === 'OSD_FLAGS') return areHarmless([...groupFlags, ...osds.flatMap(({ flags }) => flags)])
  if (name !== 'OSDMAP_FLAGS') return harmlessWarnings.has(name)
  // The OSD map also has permanent flags. The message lists only those that cause the warning.
  const [, flags] = /^(\S+) flag\(s\) set/.exec(message) ?? []
  return flags !== undefined && areHarmless(flags.split(','))
}

/** Waits until Ceph can spare a node's daemons, and until they are back. Does nothing for a host that is not a member. */
import { failed } from '../../failure.ts'
import {
  adviseOnCephObstacles,
  findCephObstacles,
  isCephOutageAccepted,
  type CephObstacle,
} from '../../proxmox/ceph/may-stop.ts'
import {
  readCephCluster,
  listHostsWithCeph,
  listHostsWithCephDaemons,
  type CephReading,
} from '../../proxmox/ceph/read-cluster.ts'
import { listCephMemberNodes, type CephDaemon, type CephReport } from '../../proxmox/ceph/report.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { findDeclaredCephCluster, listCephCandidates } from '../../proxmox/ceph/lab-file.ts'
import type { Session } from '../../hosts/session.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { describeEndOfRun } from './maintenance-window.ts'
import { isCephMember, type DowntimeRequest, type CephUpdateAccess } from './request.ts'

/** In the order in which Ceph's upgrade guides restart them. */
export const cephDaemonTypes = [
  { type: 'mon', key: 'monitors', outage: 'ceph.monitors' },
  { type: 'mgr', key: 'managers', outage: 'ceph.managers' },
  { type: 'osd', key: 'osds', outage: 'ceph.data' },
  { type: 'mds', key: 'metadataServers', outage: 'ceph.mds' },
] as const

const pollMs = 5000
/** How long an obstacle may last that recovery does not remove. */
const disturbanceMs = 60_000
/** Recovery may take hours, but not stand still for longer than this. */
const stalledRecoveryMs = 600_000
const maxRecoveryMs = 6 * 3_600_000
const progressIntervalMs = 30_000
const daemonStartSeconds = 600

/** The checks that a node's own stopped daemons cause. */
const checksOfStoppedNode = ['MON_DOWN', 'OSD_DOWN', 'OSD_HOST_DOWN', 'PG_DEGRADED', 'MDS_INSUFFICIENT_STANDBY']

const recoveryChecks = new Set(['PG_DEGRADED', 'PG_AVAILABILITY', 'OBJECT_MISPLACED', 'FS_DEGRADED'])

interface CephGateOptions {
  /** Ask only about the node's daemons of this type. */
  readonly type?: string
  /** Tolerate that the node's own daemons are down, so that a fix can be installed. */
  readonly isRepair?: boolean
  /** Return without an error if the run has to stop, or its window has ended. The caller must check that. */
  readonly endsWithRun?: boolean
}

/** Returns an empty object if no node is a member. Makes no call in a lab without Ceph. */
export async function detectCephForUpdate(
  session: Session,
  target: LabRendering,
  facts: ReadonlyMap<string, Pick<HostFacts, 'ceph'>>,
  accepted: readonly string[] = [],
): Promise<{ readonly ceph?: CephUpdateAccess }> {
  const nodes = listCephCandidates(target, facts)
  const firstReading = await readCephCluster(session, nodes)
  if (firstReading.kind === 'none') return {}
  const reported = firstReading.kind === 'answered' ? listCephMemberNodes(firstReading.report) : []
  const known = unique([...reported, ...listHostsWithCephDaemons(nodes)])
  const members = known.length > 0 ? known : listHostsWithCeph(nodes)
  const acceptedChecks = [...accepted, ...(findDeclaredCephCluster(target)?.acceptedChecks ?? [])]
  return { ceph: { session, nodes, members, firstReading, acceptedChecks } }
}

export async function readCephFromMember({ ceph }: DowntimeRequest, host: string): Promise<CephReading> {
  return ceph?.members.includes(host) ? await readCephCluster(ceph.session, ceph.nodes, host) : { kind: 'none' }
}

/** Returns names such as "osd.3". */
export function listRunningCephDaemons(reading: CephReading, host: string): readonly string[] {
  if (reading.kind !== 'answered') return []
  return cephDaemonTypes.flatMap(({ type, key }) =>
    reading.report[key].filter(({ node, isUp }) => node === host && isUp).map(({ id }) => `${type}.${id}`),
  )
}

export async function findCephObstaclesToUpdate(
  { ceph, acceptOutage }: DowntimeRequest,
  reading: CephReading,
  host: string,
  { type, isRepair = false }: CephGateOptions = {},
): Promise<readonly CephObstacle[]> {
  if (ceph === undefined) return []
  const stopped = reading.kind === 'answered' ? listStoppedDaemons(reading.report) : []
  const isOnlyHostDown = isRepair && stopped.length > 0 && stopped.every(({ node }) => node === host)
  const acceptedChecks = [...ceph.acceptedChecks, ...(isOnlyHostDown ? checksOfStoppedNode : [])]
  const relevant = type === undefined ? reading : detachOtherDaemonTypes(reading, type)
  return await findCephObstacles(ceph.session, relevant, [host], { acceptOutage, acceptedChecks })
}

/** Returns the last reading. Throws a FailureError if Ceph keeps refusing, or if its recovery stands still. */
export async function waitUntilCephCanSpareNode(
  request: DowntimeRequest,
  host: string,
  options: CephGateOptions = {},
): Promise<CephReading> {
  if (!isCephMember(request, host)) return { kind: 'none' }
  const { clock } = request
  const factor = timeoutFactor(request.target)
  const startedAt = clock.now()
  let [reason, changedAt, recoveringAt, reportedAt] = ['', startedAt, startedAt, -Infinity]
  const { reading, obstacles, isOver } = await pollUntil(clock, {
    awaited: `Ceph to be able to spare ${host}`,
    async poll() {
      const current = await readCephFromMember(request, host)
      const found = await findCephObstaclesToUpdate(request, current, host, options)
      const now = clock.now()
      const why = found.map((obstacle) => obstacle.why).join('; ')
      if (why !== reason) [reason, changedAt] = [why, now]
      if (isRecovering(current, found)) recoveringAt = now
      const hasEnded = options.endsWithRun === true && describeEndOfRun(request, now) !== null
      return { reading: current, obstacles: found, isOver: found.length === 0 || hasEnded }
    },
    isDone: (result) => result.isOver,
    deadline: () =>
      Math.min(
        recoveringAt + disturbanceMs * factor,
        changedAt + stalledRecoveryMs * factor,
        startedAt + maxRecoveryMs * factor,
      ),
    pauseMs: 2 * pollMs,
    beforePause() {
      if (clock.now() < reportedAt + progressIntervalMs) return
      request.reportProgress(host, `waiting for Ceph to recover: ${reason}`)
      reportedAt = clock.now()
    },
  })
  if (isOver) return reading
  throw failed('ceph-not-ready', host, {
    what: `it is not safe to interrupt Ceph on ${host}: ${reason}`,
    now: 'the run stopped before it interrupted the node',
    next: `${adviseOnCephObstacles(obstacles, request.command ?? 'upkeep')}; ${ifOnlyTooSlow}`,
  })
}

/**
 * Returns the daemons that are not up after `seconds`. They must be up twice in a row, because Ceph may not have noticed
 * yet that they stopped.
 */
export async function waitForCephDaemons(
  request: DowntimeRequest,
  host: string,
  names: readonly string[],
  seconds: number,
): Promise<readonly string[]> {
  if (names.length === 0) return []
  const { clock } = request
  const end = clock.now() + seconds * 1000 * timeoutFactor(request.target, host)
  let [upCount, lastReported] = [0, '']
  await clock.sleep(pollMs)
  return await pollUntil(clock, {
    awaited: `Ceph's daemons on ${host} to come up`,
    async poll() {
      const reading = await readCephFromMember(request, host)
      const missing = names.filter((name) => isAwaited(reading, host, name))
      upCount = missing.length === 0 ? upCount + 1 : 0
      return missing
    },
    isDone: () => upCount >= 2,
    // Daemons that were seen up once are always checked again.
    deadline: (missing) => (missing.length === 0 ? Infinity : end),
    pauseMs: pollMs,
    beforePause(missing) {
      if (missing.length === 0 || missing.join() === lastReported) return
      request.reportProgress(host, `waiting for ${missing.join(', ')} to come up`)
      lastReported = missing.join()
    },
  })
}

/** Throws a FailureError if a daemon stays down, unless the outage of its group is accepted. */
export async function requireCephDaemonsUp(
  request: DowntimeRequest,
  host: string,
  names: readonly string[],
): Promise<void> {
  const missing = await waitForCephDaemons(request, host, names, daemonStartSeconds)
  const outages = cephDaemonTypes
    .filter(({ type }) => missing.some((name) => name.startsWith(`${type}.`)))
    .map(({ outage }) => outage)
  if (outages.every((outage) => isCephOutageAccepted(outage, request.acceptOutage))) return
  const flag = outages.includes('ceph.data') ? '; noout stays set while the OSDs are down' : ''
  throw failed('ceph-not-recovered', host, {
    what: `Ceph does not report ${missing.join(', ')} on ${host} as up after ${(daemonStartSeconds * timeoutFactor(request.target, host)) / 60} min${flag}`,
    now: 'no other node was interrupted',
    next: `check "ceph status" and "journalctl -b -u 'ceph-*'" on ${host}, and run "quorate ${request.command ?? 'upkeep'} --apply" again; to give up a failed disk, first run "ceph osd out ID"; to continue without these daemons, although Ceph may then stop while another node is updated, add --accept-outage ${outages.join(' ')}; ${ifOnlyTooSlow}`,
  })
}

/** An OSD that was marked out or removed, and a monitor that was removed, are not expected back. */
function isAwaited(reading: CephReading, host: string, name: string): boolean {
  if (reading.kind !== 'answered') return reading.kind === 'no-answer'
  if (!/^(?:osd|mon)\./.test(name)) return !listRunningCephDaemons(reading, host).includes(name)
  const { osds, monitors } = reading.report
  const isOsdDown = osds.some(({ id, isUp, isIn }) => name === `osd.${id}` && !isUp && isIn)
  return isOsdDown || monitors.some(({ id, isUp }) => name === `mon.${id}` && !isUp)
}

function listStoppedDaemons({ monitors, osds }: CephReport): readonly CephDaemon[] {
  return [...monitors, ...osds.filter(({ isIn }) => isIn)].filter(({ isUp }) => !isUp)
}

/** Ceph also refuses to stop OSDs while placement groups are peering, which no health check shows at first. */
function isRecovering(reading: CephReading, obstacles: readonly CephObstacle[]): boolean {
  if (reading.kind !== 'answered' || listStoppedDaemons(reading.report).length > 0) return false
  return obstacles.some(({ outage, check }) =>
    check === undefined ? outage === 'ceph.data' : recoveryChecks.has(check),
  )
}

/** Daemons without a node are not asked about. */
function detachOtherDaemonTypes(reading: CephReading, keptType: string): CephReading {
  if (reading.kind !== 'answered') return reading
  let { report } = reading
  for (const { type, key } of cephDaemonTypes)
    if (type !== keptType) report = { ...report, [key]: report[key].map((daemon) => ({ ...daemon, node: null })) }
  return { ...reading, report }
}

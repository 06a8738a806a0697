/** Restarts the Ceph daemons that still run an old version: all monitors, then managers, OSDs and metadata servers. */
import { listReachableCephMembers, removeNooutFromNode, setNooutOnNode } from './ceph-noout.ts'
import { findCephReleaseChange } from './ceph-releases.ts'
import {
  cephDaemonTypes,
  isCephMember,
  listRunningCephDaemons,
  requireCephDaemonsUp,
  waitUntilCephCanSpareNode,
} from './ceph-waits.ts'
import { upkeepError } from './health-gates.ts'
import { queryUpdateStatus, type UpdateStatus } from './host-status.ts'
import { describeEndOfRun } from './maintenance-window.ts'
import type { RollingUpdateRequest } from './request.ts'
import { runOrFail } from '../../hosts/command-runner.ts'

/** Ceph lists a stopped manager or metadata server for this long, which would hide a failed restart. */
const beaconGraceMs = 35_000

/** A reboot would start the node's new OSDs before the monitors of other nodes run the new version. */
export function mustRestartCephFirst(
  request: RollingUpdateRequest,
  host: string,
  { outdatedCephDaemons }: UpdateStatus,
): boolean {
  return isCephMember(request, host) && request.ceph?.hasRestartedDaemons !== true && outdatedCephDaemons.length > 0
}

/**
 * `notUpdated` lists the nodes that have not installed their Ceph packages yet. A type of daemon is restarted only if
 * the types before it are new on all nodes. Returns the nodes on which a daemon was restarted.
 */
export async function restartOutdatedCephDaemons(
  request: RollingUpdateRequest,
  notUpdated: readonly string[],
): Promise<ReadonlySet<string>> {
  const { only, ceph } = request
  const statuses = new Map<string, UpdateStatus>()
  for (const host of listReachableCephMembers(request)) statuses.set(host, await queryUpdateStatus(request, host))
  const restarted = new Set<string>()
  for (const { type } of cephDaemonTypes) {
    const isOfType = (name: string) => name.startsWith(`${type}.`)
    let isComplete = !notUpdated.some((host) =>
      ceph?.nodes.find((node) => node.host === host)?.ceph?.daemons.some(isOfType),
    )
    for (const [host, status] of statuses) {
      const names = status.outdatedCephDaemons.filter(isOfType)
      if (names.length === 0) continue
      const isSelected = only.length === 0 || only.includes(host)
      if (isSelected && (await restartDaemons(request, host, status, type, names))) restarted.add(host)
      else isComplete = false
    }
    if (!isComplete) break
  }
  return restarted
}

/** Returns false if the run has to end. */
async function restartDaemons(
  request: RollingUpdateRequest,
  host: string,
  status: UpdateStatus,
  type: string,
  names: readonly string[],
): Promise<boolean> {
  const reading = await waitUntilCephCanSpareNode(request, host, { type, endsWithRun: true })
  if (describeEndOfRun(request, request.clock.now()) !== null) return false
  const releaseChange = await findCephReleaseChange(request, host, status)
  if (releaseChange !== null) throw upkeepError('upkeep-blocked', `on ${host}, ${releaseChange}`)
  if (type === 'osd') await setNooutOnNode(request, host, reading)
  request.reportProgress(host, `restarting ${names.join(', ')} to run the new version`)
  const units = names.map((name) => `ceph-${name.replace('.', '@')}.service`)
  // Ceph's units allow as few as three starts in 30 minutes, and this resets the count.
  await request.commands.run(host, ['systemctl', 'reset-failed', ...units])
  const argv = ['systemctl', 'restart', ...units]
  await runOrFail(request.commands, host, argv, `the restart of ${names.join(', ')} on ${host}`)
  if (type === 'mgr' || type === 'mds') await request.clock.sleep(beaconGraceMs)
  const wereUp = listRunningCephDaemons(reading, host).filter((name) => name.startsWith(`${type}.`))
  await requireCephDaemonsUp(request, host, wereUp)
  if (type === 'osd') await removeNooutFromNode(request, host)
  return true
}

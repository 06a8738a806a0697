/**
 * Sets and removes noout on the OSDs of one node. The node records which flags are quorate's in
 * /var/lib/quorate/upkeep/noout, and no other flag is ever removed.
 */
import { asFailure } from '../../failure.ts'
import type { CephReading } from '../../proxmox/ceph/read-cluster.ts'
import type { CephDaemon } from '../../proxmox/ceph/report.ts'
import { isCephMember, listReachableCephMembers, type UpkeepRequest } from './request.ts'
import { readCephFromMember, waitForCephDaemons } from './ceph-waits.ts'
import { queryUpdateStatus, runUpkeepAction, type UpdateStatus } from './host-status.ts'

/** A killed run may have restarted the OSDs a moment ago. */
const leftoverWaitSeconds = 120

/** Ceph should still replace an OSD that is down, and a flag that is already set is not quorate's to remove. */
export function chooseOsdsForNoout(reading: CephReading, host: string): readonly string[] {
  const osds = reading.kind === 'answered' ? reading.report.osds : []
  return osds.filter(({ node, isUp, flags }) => node === host && isUp && !flags.includes('noout')).map(nameOsd)
}

export function nameOsd({ id }: CephDaemon): string {
  return `osd.${id}`
}

/** `reading` must be fresh. */
export async function setNooutOnNode(request: UpkeepRequest, host: string, reading: CephReading): Promise<void> {
  if (reading.kind === 'no-answer') request.reportProgress(host, `continuing without noout: ${reading.why}`)
  const names = chooseOsdsForNoout(reading, host)
  if (reading.kind !== 'answered' || names.length === 0) return
  const { nooutOsds } = await queryUpdateStatus(request, host)
  const unchanged = nooutOsds.filter((name) => !names.includes(name))
  request.reportProgress(host, `setting noout on ${names.join(', ')}`)
  await changeNoout(request, 'set', { host, queriedNode: reading.report.queriedNode, unchanged, names })
}

interface NooutChange {
  readonly host: string
  /** The node on which `ceph` works. */
  readonly queriedNode: string
  /** The recorded OSDs that do not change. */
  readonly unchanged: readonly string[]
  readonly names: readonly string[]
}

/** Uses a single command if possible, because that finishes even if the run is killed. */
async function changeNoout(request: UpkeepRequest, action: 'set' | 'unset', change: NooutChange): Promise<void> {
  const { host, queriedNode, unchanged, names } = change
  const before = unchanged.join(' ')
  const changed = names.join(' ')
  if (queriedNode === host) return await runUpkeepAction(request, host, `${action}_noout`, before, changed)
  await runUpkeepAction(request, host, 'begin_noout', before, changed)
  await runUpkeepAction(request, queriedNode, 'change_noout', `${action}-group`, ...names)
  await runUpkeepAction(request, host, 'confirm_noout', action === 'set' ? `${before} ${changed}` : before, changed)
}

/** Removes quorate's flags from the node's OSDs, except from those that are down and still hold data. */
export async function removeNooutFromNode(request: UpkeepRequest, host: string): Promise<void> {
  if (!isCephMember(request, host)) return
  const { nooutOsds } = await queryUpdateStatus(request, host)
  if (nooutOsds.length === 0) return
  const reading = await readCephFromMember(request, host)
  if (reading.kind !== 'answered')
    return request.reportProgress(host, `noout stays on ${nooutOsds.join(', ')}, because Ceph does not answer`)
  const { osds, queriedNode } = reading.report
  // A removed OSD's ID may have been given to a disk of another node.
  const flaggedByQuorate = osds.filter((osd) => osd.node === host && nooutOsds.includes(nameOsd(osd)))
  const down = flaggedByQuorate.filter(({ isUp, isIn }) => !isUp && isIn).map(nameOsd)
  const upAgain = flaggedByQuorate.map(nameOsd).filter((name) => !down.includes(name))
  if (down.length > 0) request.reportProgress(host, `noout stays on ${down.join(', ')} while down`)
  if (down.length === nooutOsds.length) return
  if (upAgain.length > 0) request.reportProgress(host, `removing noout from ${upAgain.join(', ')}`)
  await changeNoout(request, 'unset', { host, queriedNode, unchanged: down, names: upAgain })
}

/** An interrupted change needs no further attention once the OSD has no flag. */
async function forgetClearedNoout(request: UpkeepRequest, host: string, status: UpdateStatus): Promise<void> {
  if (status.unconfirmedNooutOsds.length === 0) return
  const reading = await readCephFromMember(request, host)
  if (reading.kind !== 'answered') return
  const flagged = new Set(reading.report.osds.filter(({ flags }) => flags.includes('noout')).map(nameOsd))
  const cleared = status.unconfirmedNooutOsds.filter((name) => !flagged.has(name))
  await runUpkeepAction(request, host, 'confirm_noout', status.nooutOsds.join(' '), cleared.join(' '))
}

/** Removes the flags that a killed or failed run left on any node, including nodes that --only excludes. */
export async function removeLeftoverNoout(request: UpkeepRequest): Promise<void> {
  for (const host of listReachableCephMembers(request)) {
    const status = await queryUpdateStatus(request, host)
    await forgetClearedNoout(request, host, status)
    if (status.nooutOsds.length === 0) continue
    await waitForCephDaemons(request, host, status.nooutOsds, leftoverWaitSeconds)
    await removeNooutFromNode(request, host)
  }
}

/** Never hides the failure that ended the run. A flag that cannot be removed now stays recorded for the next run. */
export async function removeNooutAfterFailure(request: UpkeepRequest): Promise<void> {
  for (const host of listReachableCephMembers(request))
    await removeNooutFromNode(request, host).catch((error: unknown) => {
      const { what } = asFailure(error).failure
      request.reportProgress(host, `noout may still be set, and the next run removes it or says how to: ${what}`)
    })
}

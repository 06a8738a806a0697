/** Waits until the status of a node's guests is known, and explains why a guest did not start, stop or migrate. */
import { nullForFailure } from '../../failure.ts'
import { adviseOnHaltedVm, isStopped, isStuck, queryGuestPower } from '../../proxmox/guest-power.ts'
import { listClusterGuests, queryNewestGuestTask, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { waitOrAbort, upkeepError } from './health-gates.ts'
import type { HostDowntimeRequest } from './request.ts'

const maxDescribedGuests = 3

export function waitForKnownGuestStatus(request: HostDowntimeRequest, node: string): Promise<void> {
  const what = `Proxmox VE does not know whether the guests on ${node} are running (on ${node}: systemctl restart pvestatd)`
  return waitOrAbort(
    request,
    what,
    120,
    async () => {
      const guests = await listClusterGuests(request.commands, node)
      const unknown = guests.filter((guest) => guest.node === node && guest.hasUnknownStatus === true)
      return unknown.map(({ vmid }) => vmid).join(', ') || null
    },
    'guest-status-unknown',
  )
}

/**
 * Returns the VMIDs of the guests that are not stopped. Asks the node about each one, because the cluster's list can be
 * ten seconds old. That takes a second per guest, so it reads the list again afterwards.
 */
export async function listRunningVmids({ commands }: HostDowntimeRequest, node: string): Promise<readonly number[]> {
  const running = new Set<number>()
  for (const guest of await listClusterGuests(commands, node))
    if (guest.node === node && !isStopped(await queryGuestPower(commands, guest))) running.add(guest.vmid)
  for (const guest of await listClusterGuests(commands, node))
    if (guest.node === node && !isStopped(guest)) running.add(guest.vmid)
  return [...running]
}

/** The node would stop such a VM by force, and what it has not yet written would be lost. */
export function refuseStuckVms(guests: readonly PveClusterGuestSummary[]): void {
  const guest = guests.find(isStuck)
  if (guest === undefined) return
  throw upkeepError(
    'guests-still-running',
    `QEMU has halted VM ${guest.vmid} on ${guest.node} (${guest.runState}), so it can neither migrate nor shut down`,
    `fix the cause; then, ${adviseOnHaltedVm(guest)}; and run again`,
  )
}

/**
 * Returns Proxmox VE's error for each of the first few guests whose last task failed. Skips a guest whose tasks cannot
 * be read.
 */
export async function describeFailedGuestTasks(
  { commands }: HostDowntimeRequest,
  guests: readonly PveClusterGuestSummary[],
): Promise<readonly string[]> {
  const errors: string[] = []
  for (const guest of guests.slice(0, maxDescribedGuests)) {
    const task = await queryNewestGuestTask(commands, guest).catch(nullForFailure)
    if (task?.error != null)
      errors.push(`the task ${task.type} of ${guest.vmid} failed: ${truncateOutput(task.error, 200)}`)
  }
  return errors
}

/** Waits until the status of a node's guests is known, and explains why a guest did not start, stop or migrate. */
import { FailureError } from '../../failure.ts'
import { queryPveApi, pveApiValueToString, type PveClusterGuestSummary } from '../proxmox-cluster/pvesh-api.ts'
import { truncateOutput } from '../host/truncate-output.ts'
import { pollUpdateConditionOrThrow } from './health-gates.ts'
import type { RollingUpdateRequest } from './request.ts'

const maxDescribedGuests = 3

/** A guest's status is "unknown" while pvestatd is stopped or hangs, for example on an NFS storage. The guest may be running. */
export function waitForKnownGuestStatus(request: RollingUpdateRequest, node: string): Promise<void> {
  const what = `Proxmox VE does not know whether the guests on ${node} are running (on ${node}: systemctl restart pvestatd)`
  return pollUpdateConditionOrThrow(
    request,
    what,
    120,
    async () => {
      const rows = await queryPveApi(request.commands, node, '/cluster/resources', '--type', 'vm')
      const unknown = rows.filter((row) => row['node'] === node && row['status'] === 'unknown')
      return unknown.map(({ vmid }) => pveApiValueToString(vmid)).join(', ') || null
    },
    'guest-status-unknown',
  )
}

/**
 * Returns Proxmox VE's error for each of the first few guests whose last task failed. Skips a guest whose tasks cannot
 * be read.
 */
export async function describeFailedGuestTasks(
  { commands }: RollingUpdateRequest,
  guests: readonly PveClusterGuestSummary[],
): Promise<readonly string[]> {
  const errors: string[] = []
  for (const { node, vmid } of guests.slice(0, maxDescribedGuests)) {
    const tasks = queryPveApi(commands, node, `/nodes/${node}/tasks`, '--vmid', String(vmid), '--limit', '1')
    const [{ type, status } = {}] = await tasks.catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      return []
    })
    if (/^(?:OK|WARNINGS.*|)$/.test(pveApiValueToString(status))) continue
    errors.push(
      `the task ${pveApiValueToString(type)} of ${vmid} failed: ${truncateOutput(pveApiValueToString(status), 200)}`,
    )
  }
  return errors
}

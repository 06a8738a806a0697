/** What the list of guests does not say: whether its statuses are known, and why a guest did not start, stop or move. */
import { FailureError } from '../../failure.ts'
import { apiRows, textOf, type LiveGuest } from '../cluster/api.ts'
import { clipped } from '../host/clip.ts'
import { demand } from './gate.ts'
import type { UpkeepRequest } from './request.ts'

const describedGuests = 3

/** A guest's status is "unknown" while pvestatd is stopped or hangs, for example on an NFS storage. The guest may be running. */
export function waitForStatus(request: UpkeepRequest, node: string): Promise<void> {
  const what = `Proxmox VE does not know whether guests of ${node} run (on ${node}: systemctl restart pvestatd)`
  return demand(
    request,
    what,
    120,
    async () => {
      const rows = await apiRows(request.commands, node, '/cluster/resources', '--type', 'vm')
      const unknown = rows.filter((row) => row['node'] === node && row['status'] === 'unknown')
      return unknown.map(({ vmid }) => textOf(vmid)).join(', ') || null
    },
    'guest-status-unknown',
  )
}

/** Proxmox VE's error for each of the first few guests whose last task failed. Leaves out a guest whose tasks cannot be read. */
export async function describeFailedTasks(
  { commands }: UpkeepRequest,
  guests: readonly LiveGuest[],
): Promise<readonly string[]> {
  const errors: string[] = []
  for (const { node, vmid } of guests.slice(0, describedGuests)) {
    const tasks = apiRows(commands, node, `/nodes/${node}/tasks`, '--vmid', String(vmid), '--limit', '1')
    const [{ type, status } = {}] = await tasks.catch((error: unknown) => {
      if (!(error instanceof FailureError)) throw error
      return []
    })
    if (/^(?:OK|WARNINGS.*|)$/.test(textOf(status))) continue
    errors.push(`the task ${textOf(type)} of ${vmid} failed: ${clipped(textOf(status), 200)}`)
  }
  return errors
}

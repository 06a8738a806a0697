/** Starts a node's guests after its update, and migrates them back. Every operation is idempotent. */
import { findClusterGuestByVmid, listClusterGuests, type PveClusterGuestSummary } from '../proxmox/guests.ts'
import { listReplicationJobs } from '../proxmox/jobs.ts'
import { migrationTimeoutSeconds } from '../proxmox/migrate-guest.ts'
import {
  describeHaError,
  isSettled,
  migrate,
  runGuestOperations,
  runOnNode,
  shouldRun,
  waitUntilNoGuestMatches,
  type GuestOperation,
} from './guest-operations.ts'
import { waitForKnownGuestStatus } from './guest-status.ts'
import { pollUpdateConditionOrThrow } from './health-gates.ts'
import { canReturnToNode, isAvailableNode } from './migration-targets.ts'
import type { RollingUpdateRequest } from './request.ts'
import type { UnfinishedHostUpdate } from './upkeep-note.ts'

export async function returnGuestsToNode(
  request: RollingUpdateRequest,
  node: string,
  turn: UnfinishedHostUpdate,
): Promise<void> {
  const { guests, managed, unmovable = [] } = turn
  const own = (await listClusterGuests(request.commands, node)).filter(({ vmid }) => guests.includes(vmid))
  const stopped = own.filter((guest) => guest.node === node && !guest.isRunning).map(({ vmid }) => vmid)
  const away = own.filter((guest) => guest.node !== node && isAvailableNode(request, guest.node))
  await runGuestOperations(request, [
    ...(stopped.length === 0 ? [] : [startGuests(node, stopped)]),
    ...away.map((guest) => migrateBack(node, guest)),
    ...(managed.length + unmovable.length === 0 ? [] : [leaveHaMaintenance(node, unmovable)]),
  ])
  await waitUntilGuestsAreBack(request, node, turn)
}

/** At boot, Proxmox VE starts only the guests with "onboot". */
function startGuests(node: string, vmids: readonly number[]): GuestOperation {
  return {
    kind: 'start-guests',
    subject: node,
    title: `start ${vmids.join(', ')}`,
    done: `started ${vmids.join(', ')}`,
    when: 'after-rollout',
    run: (request) =>
      runOnNode(request, node, 'pvesh', 'create', `/nodes/${node}/startall`, '--force', '1', '--vms', vmids.join(',')),
  }
}

function migrateBack(node: string, { vmid, node: from }: PveClusterGuestSummary): GuestOperation {
  return {
    kind: 'return-guest',
    subject: String(vmid),
    title: `migrate back from ${from} to ${node}`,
    done: `migrated back to ${node}`,
    when: 'after-rollout',
    async run(request) {
      await waitForKnownGuestStatus(request, from)
      const guest = await findClusterGuestByVmid(request.commands, node, vmid)
      if (guest?.node !== from || !(await canReturnToNode(request, guest, node))) return 'nothing-to-do'
      return await migrate(request, guest, node)
    },
  }
}

function leaveHaMaintenance(node: string, unmovable: readonly string[]): GuestOperation {
  return {
    kind: 'leave-ha-maintenance',
    subject: node,
    title: 'let HA use the node again',
    done: 'let HA use the node again',
    when: 'after-rollout',
    async run(request) {
      await runOnNode(request, node, 'ha-manager', 'crm-command', 'node-maintenance', 'disable', node)
      // The command is only queued, and the HA managers run every ten seconds.
      await request.clock.sleep(30_000)
      // HA would move these guests away if the node were still in maintenance mode.
      for (const id of unmovable) await runOnNode(request, node, 'ha-manager', 'set', id, '--state', 'started')
    },
  }
}

async function waitUntilGuestsAreBack(
  request: RollingUpdateRequest,
  node: string,
  { guests, managed }: UnfinishedHostUpdate,
): Promise<void> {
  const isNotRunningYet = (guest: PveClusterGuestSummary) =>
    [...guests, ...managed].includes(guest.vmid) && shouldRun(guest) && !isSettled(guest)
  await waitUntilNoGuestMatches(
    request,
    node,
    `guests of ${node} are not running again`,
    managed.length > 0 ? migrationTimeoutSeconds : 300,
    isNotRunningYet,
    describeHaError,
  )
  // A replication job that failed while the node was down is retried within half an hour.
  await pollUpdateConditionOrThrow(request, 'replication has not caught up', 2400, async () => {
    for (const source of Object.keys(request.lab.hosts).filter((host) => isAvailableNode(request, host))) {
      const jobs = await listReplicationJobs(request.commands, source)
      const job = jobs.find(({ target, isFailing, isDisabled }) => target === node && isFailing && !isDisabled)
      if (job !== undefined) return `see job ${job.id} in "pvesr status" on ${source}`
    }
    return null
  })
}

/** Starts a node's guests after its update or maintenance, and migrates them back. Every operation is idempotent. */
import { listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { addDurations, typicalTime, variableTime } from '../../rollout/typical-times.ts'
import { estimateMigration } from '../../hosts/operations/durations.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { isStopped, refreshGuestPower } from '../../proxmox/guest-power.ts'
import { findClusterGuest, findCurrentGuest, listClusterGuests, type GuestSummary } from '../../proxmox/guests.ts'
import { describeHaError, doesHaKeepStopped, formatHaResourceId, parseHaResourceVmid } from '../../proxmox/ha-states.ts'
import { listReplicationJobs } from '../../proxmox/jobs.ts'
import { migrationTimeoutSeconds } from '../../proxmox/migrate-guest.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  isSettled,
  needsHaMaintenance,
  runGuestOperations,
  waitForNoGuest,
  waitForKnownGuestStatus,
  toVmids,
  type GuestOperation,
  type GuestList,
  formatGuestNames,
} from './guest-operations.ts'
import { planDependantStart, addDependantsToMigration, migrateDrainedGuest } from './drain-dependants.ts'
import { releaseFromHa } from './drain-node.ts'
import { waitOrAbort } from './health-gates.ts'
import { canReturnToNode } from './migration-targets.ts'
import { isAvailableNode, listAvailableNodes, type DowntimeRequest } from './request.ts'
import type { DrainedGuests } from './update-progress-record.ts'
import { isStuck } from '../../proxmox/run-state.ts'

export async function returnGuestsToNode(
  request: DowntimeRequest,
  node: string,
  drained: DrainedGuests,
): Promise<void> {
  // HA forgets where a guest came from while it ignores that guest, as it does while the guest's storage is down.
  const clients = toVmids(listStorageUsers(request.target).filter(({ uses }) => uses !== undefined))
  const forgotten = drained.managed.filter((vmid) => clients.includes(vmid))
  const all = await listGuestsForReturn(request, node)
  await runGuestOperations(request, planGuestReturn(request, node, drained, all, forgotten))
}

/** Lists the cluster's guests, with the current status of those on the node and on the other available ones. */
export async function listGuestsForReturn(request: DowntimeRequest, node: string): Promise<GuestList> {
  let guests: GuestList = await listClusterGuests(request.commands, node)
  for (const each of unique([node, ...listAvailableNodes(request)]))
    guests = await refreshGuestPower(request.commands, each, guests)
  return guests
}

/** `all` are the cluster's guests. The HA guests in `returning` are migrated back if HA does not do so itself. */
export function planGuestReturn(
  request: DowntimeRequest,
  node: string,
  drained: DrainedGuests,
  all: GuestList,
  returning: readonly number[],
): readonly GuestOperation[] {
  const { guests, managed, unmovable = [], dependants = [], leftStopped = [] } = drained
  const isDependant = (guest: GuestSummary) => dependants.some(({ vmid }) => vmid === guest.vmid)
  const isReleased = (guest: GuestSummary) => unmovable.includes(formatHaResourceId(guest))
  // A guest may have joined or left HA since the drain. HA gets a dependant back when that starts.
  const belongsToHa = (guest: GuestSummary) =>
    guest.ha === ''
      ? managed.includes(guest.vmid) && isDependant(guest)
      : !isReleased(guest) || doesHaKeepStopped(guest)
  const recordedGuests = all.filter(
    (guest) => guests.includes(guest.vmid) || (managed.includes(guest.vmid) && !belongsToHa(guest)),
  )
  const isOnOtherNode = (guest: GuestSummary) => guest.node !== node && isAvailableNode(request, guest.node)
  const stopped = recordedGuests.filter(
    (guest) =>
      (guest.node === node ? !guest.isRunning : isOnOtherNode(guest) && isStopped(guest) && guest.ha === '') &&
      !(isDependant(guest) || doesHaKeepStopped(guest) || leftStopped.includes(guest.vmid)),
  )

  const onOtherNodes = recordedGuests.filter((guest) => isOnOtherNode(guest) && !belongsToHa(guest))
  const servers = onOtherNodes.filter(({ ha }) => ha !== '').map(formatHaResourceId)
  const operations = stopped.filter(isOnOtherNode).map((guest) => migrateBack(node, guest))
  if (stopped.length > 0) operations.push(startGuests(node, toVmids(stopped)))
  if (dependants.length > 0) operations.push(planDependantStart(node, dependants))
  if (servers.length > 0) operations.push(releaseFromHa(node, servers))
  for (const guest of onOtherNodes)
    if (!stopped.includes(guest)) operations.push(addDependantsToMigration(request, guest, migrateBack(node, guest)))
  if (needsHaMaintenance(drained)) operations.push(leaveHaMaintenance(node, unmovable))
  for (const guest of all)
    if ([...returning, ...guests].includes(guest.vmid) && belongsToHa(guest) && isOnOtherNode(guest))
      operations.push(addDependantsToMigration(request, guest, returnHaGuest(node, guest)))
  operations.push({
    kind: 'wait-for-guests',
    subject: node,
    title: 'wait until its guests run and replication has caught up',
    done: 'waited for its guests and their replication',
    when: 'after-rollout',
    duration: addDurations([typicalTime('hostCommands'), variableTime('replication', node)]),
    run: () => waitUntilGuestsAreBack(request, node, drained),
  })
  return operations
}

/** At boot, Proxmox VE starts only the guests with "onboot". A guest that could not return starts where it is. */
function startGuests(node: string, vmids: readonly number[]): GuestOperation {
  return {
    kind: 'start-guests',
    subject: node,
    title: `start ${vmids.join(', ')}`,
    done: `started ${vmids.join(', ')}`,
    when: 'after-rollout',
    duration: typicalTime('startGuests'),
    async run(request) {
      const all = await listClusterGuests(request.commands, node)
      const guests = all.filter((guest) => vmids.includes(guest.vmid) && !doesHaKeepStopped(guest))
      for (const [host, guestsOnHost] of Map.groupBy(guests, (guest) => guest.node))
        await new Cluster(request, node).startInOrder(host, toVmids(guestsOnHost))
      return guests.length === 0 ? 'nothing-to-do' : { done: `started ${formatGuestNames(request, guests)}` }
    },
  }
}

function migrateBack(node: string, { vmid, type, node: from }: GuestSummary): GuestOperation {
  return {
    kind: 'return-guest',
    subject: String(vmid),
    title: `migrate back from ${from} to ${node}`,
    done: `migrated back to ${node}`,
    when: 'after-rollout',
    duration: estimateMigration(String(vmid), type === 'lxc'),
    async run(request) {
      await waitForKnownGuestStatus(request, from)
      const guest = await findCurrentGuest(request.commands, from, vmid)
      if (guest?.node !== from || !(await canReturnToNode(request, { guest, to: node }))) return 'nothing-to-do'
      return await migrateDrainedGuest(request, node, guest, node)
    },
  }
}

/** Gives HA a minute to begin the migration itself. */
function returnHaGuest(node: string, guest: GuestSummary): GuestOperation {
  const { vmid } = guest
  const migration = migrateBack(node, guest)
  return {
    ...migration,
    kind: 'return-ha-guest',
    async run(request, passPointOfNoReturn) {
      await new Cluster(request, node).waitFor(`HA to migrate ${vmid} back`, 60, (guests) => {
        const now = guests.find((each) => each.vmid === vmid)
        return now !== undefined && now.node !== node && isSettled(now) ? `it is on ${now.node}` : null
      })
      const isBusy = (each: GuestSummary) => each.vmid === vmid && !doesHaKeepStopped(each) && !isSettled(each)
      const problem = `guests of ${node} are not running again`
      await waitForNoGuest(request, node, problem, migrationTimeoutSeconds, isBusy, describeHaError)
      const now = await findClusterGuest(request.commands, node, vmid)
      return now?.node === node ? undefined : await migration.run(request, passPointOfNoReturn)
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
    duration: typicalTime('haRequest'),
    async run(request) {
      const cluster = new Cluster(request, node)
      await cluster.leaveHaMaintenance(node)
      // HA would move these guests away if the node were still in maintenance mode.
      for (const id of unmovable) await cluster.setHaState(parseHaResourceVmid(id), 'started')
    },
  }
}

async function waitUntilGuestsAreBack(request: DowntimeRequest, node: string, drained: DrainedGuests): Promise<void> {
  const { guests, managed, isCleared, leftStopped = [] } = drained
  // Only after a reboot can the update be the reason why QEMU has halted a VM.
  const isExcused = (guest: GuestSummary) =>
    doesHaKeepStopped(guest) || leftStopped.includes(guest.vmid) || (isStuck(guest) && isCleared !== true)
  const isNotRunningYet = (guest: GuestSummary) =>
    [...guests, ...managed].includes(guest.vmid) && !isExcused(guest) && !isSettled(guest)
  const problem = `guests of ${node} are not running again`
  const seconds = managed.length > 0 ? migrationTimeoutSeconds : 300
  await waitForNoGuest(request, node, problem, seconds, isNotRunningYet, describeHaError)
  const scheduled = new Set<string>()
  await waitOrAbort(request, 'replication has not caught up', 2400, async () => {
    for (const source of listAvailableNodes(request)) {
      const jobs = await listReplicationJobs(request.commands, source)
      const failing = jobs.filter(({ target, isFailing, isDisabled }) => target === node && isFailing && !isDisabled)
      for (const { id } of failing.filter((job) => !job.isRunning && !scheduled.has(job.id))) {
        scheduled.add(id)
        // If this fails, Proxmox VE retries the job by itself within half an hour.
        await request.commands.run(source, ['pvesr', 'schedule-now', id])
      }
      if (failing[0] !== undefined) return `see job ${failing[0].id} in "pvesr status" on ${source}`
    }
    return null
  })
}

/** Starts a node's guests after its update or maintenance, and migrates them back. Every operation is idempotent. */
import { listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { addDurations, typicalTime, variableTime } from '../../rollout/typical-times.ts'
import { estimateMigration } from '../../hosts/operations/durations.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { isStopped, isStuck } from '../../proxmox/guest-power.ts'
import {
  findClusterGuestByVmid,
  listClusterGuests,
  describeHaError,
  doesHaKeepStopped,
  formatHaResourceId,
  parseHaResourceVmid,
  type PveClusterGuestSummary,
} from '../../proxmox/guests.ts'
import { listReplicationJobs } from '../../proxmox/jobs.ts'
import { migrationTimeoutSeconds } from '../../proxmox/migrate-guest.ts'
import {
  isSettled,
  needsHaMaintenance,
  runGuestOperations,
  waitForNoGuest,
  type GuestOperation,
} from './guest-operations.ts'
import { planDependantStart } from './drain-dependants.ts'
import { releaseFromHa } from './drain-node.ts'
import { waitForKnownGuestStatus } from './guest-status.ts'
import { waitOrAbort } from './health-gates.ts'
import { addDependantsToMigration, migrateDrainedGuest } from './migrate-drained-guest.ts'
import { canReturnToNode, isAvailableNode } from './migration-targets.ts'
import type { HostDowntimeRequest } from './request.ts'
import type { DrainedGuests } from './update-progress-record.ts'

export async function returnGuestsToNode(
  request: HostDowntimeRequest,
  node: string,
  drained: DrainedGuests,
): Promise<void> {
  // HA forgets where a guest came from while it ignores that guest, as it does while the guest's storage is down.
  const forgotten = drained.managed.filter((vmid) =>
    listStorageUsers(request.target).some((guest) => guest.vmid === vmid && guest.uses !== undefined),
  )
  const all = await listClusterGuests(request.commands, node)
  await runGuestOperations(request, planGuestReturn(request, node, drained, all, forgotten))
}

/** `all` are the cluster's guests. The HA guests in `returning` are migrated back if HA does not do so itself. */
export function planGuestReturn(
  request: HostDowntimeRequest,
  node: string,
  drained: DrainedGuests,
  all: readonly PveClusterGuestSummary[],
  returning: readonly number[],
): readonly GuestOperation[] {
  const { guests, managed, unmovable = [], dependants = [], leftStopped = [] } = drained
  const isDependant = (guest: PveClusterGuestSummary) => dependants.some(({ vmid }) => vmid === guest.vmid)
  const isReleased = (guest: PveClusterGuestSummary) => unmovable.includes(formatHaResourceId(guest))
  // A guest may have joined or left HA since the drain. HA gets a dependant back when that starts.
  const belongsToHa = (guest: PveClusterGuestSummary) =>
    guest.ha === ''
      ? managed.includes(guest.vmid) && isDependant(guest)
      : !isReleased(guest) || doesHaKeepStopped(guest)
  const recordedGuests = all.filter(
    (guest) => guests.includes(guest.vmid) || (managed.includes(guest.vmid) && !belongsToHa(guest)),
  )
  const isOnOtherNode = (guest: PveClusterGuestSummary) => guest.node !== node && isAvailableNode(request, guest.node)
  const stopped = recordedGuests.filter(
    (guest) =>
      (guest.node === node ? !guest.isRunning : isOnOtherNode(guest) && isStopped(guest) && guest.ha === '') &&
      !(isDependant(guest) || doesHaKeepStopped(guest) || leftStopped.includes(guest.vmid)),
  )
  const haGuests = all.filter(
    (guest) => [...returning, ...guests].includes(guest.vmid) && belongsToHa(guest) && isOnOtherNode(guest),
  )
  const onOtherNodes = recordedGuests.filter((guest) => isOnOtherNode(guest) && !belongsToHa(guest))
  const servers = onOtherNodes.filter(({ ha }) => ha !== '').map(formatHaResourceId)
  return [
    ...stopped.filter(isOnOtherNode).map((guest) => migrateBack(node, guest)),
    ...(stopped.length === 0
      ? []
      : [
          startGuests(
            node,
            stopped.map(({ vmid }) => vmid),
          ),
        ]),
    ...(dependants.length === 0 ? [] : [planDependantStart(node, dependants)]),
    ...(servers.length === 0 ? [] : [releaseFromHa(node, servers)]),
    ...onOtherNodes
      .filter((guest) => !stopped.includes(guest))
      .map((guest) => addDependantsToMigration(request, guest, migrateBack(node, guest))),
    ...(needsHaMaintenance(drained) ? [leaveHaMaintenance(node, unmovable)] : []),
    ...haGuests.map((guest) => addDependantsToMigration(request, guest, returnHaGuest(node, guest))),
    {
      kind: 'wait-for-guests',
      subject: node,
      title: 'wait until its guests run and replication has caught up',
      done: 'waited for its guests and their replication',
      when: 'after-rollout',
      duration: addDurations([typicalTime('hostCommands'), variableTime('replication', node)]),
      run: () => waitUntilGuestsAreBack(request, node, drained),
    },
  ]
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
      const guests = (await listClusterGuests(request.commands, node)).filter(
        (guest) => vmids.includes(guest.vmid) && !doesHaKeepStopped(guest),
      )
      for (const host of new Set(guests.map((guest) => guest.node))) {
        const list = guests.flatMap((guest) => (guest.node === host ? guest.vmid : []))
        await new Cluster(request, node).startInOrder(host, list)
      }
    },
  }
}

function migrateBack(node: string, { vmid, type, node: from }: PveClusterGuestSummary): GuestOperation {
  return {
    kind: 'return-guest',
    subject: String(vmid),
    title: `migrate back from ${from} to ${node}`,
    done: `migrated back to ${node}`,
    when: 'after-rollout',
    duration: estimateMigration(String(vmid), type === 'lxc'),
    async run(request) {
      await waitForKnownGuestStatus(request, from)
      const guest = await findClusterGuestByVmid(request.commands, node, vmid)
      if (guest?.node !== from || !(await canReturnToNode(request, guest, node))) return 'nothing-to-do'
      return await migrateDrainedGuest(request, node, guest, node)
    },
  }
}

/** Gives HA a minute to begin the migration itself. */
function returnHaGuest(node: string, guest: PveClusterGuestSummary): GuestOperation {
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
      const isBusy = (each: PveClusterGuestSummary) =>
        each.vmid === vmid && !doesHaKeepStopped(each) && !isSettled(each)
      await waitForNoGuest(
        request,
        node,
        `guests of ${node} are not running again`,
        migrationTimeoutSeconds,
        isBusy,
        describeHaError,
      )
      const now = await findClusterGuestByVmid(request.commands, node, vmid)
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

async function waitUntilGuestsAreBack(
  request: HostDowntimeRequest,
  node: string,
  { guests, managed, isCleared, leftStopped = [] }: DrainedGuests,
): Promise<void> {
  // Only after a reboot can the update be the reason why QEMU has halted a VM.
  const isExcused = (guest: PveClusterGuestSummary) =>
    doesHaKeepStopped(guest) || leftStopped.includes(guest.vmid) || (isStuck(guest) && isCleared !== true)
  const isNotRunningYet = (guest: PveClusterGuestSummary) =>
    [...guests, ...managed].includes(guest.vmid) && !isExcused(guest) && !isSettled(guest)
  await waitForNoGuest(
    request,
    node,
    `guests of ${node} are not running again`,
    managed.length > 0 ? migrationTimeoutSeconds : 300,
    isNotRunningYet,
    describeHaError,
  )
  const scheduled = new Set<string>()
  await waitOrAbort(request, 'replication has not caught up', 2400, async () => {
    for (const source of Object.keys(request.lab.hosts).filter((host) => isAvailableNode(request, host))) {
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

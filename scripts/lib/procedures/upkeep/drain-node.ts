/** Moves guests off a node before its update or maintenance. Every operation is idempotent. */
import { listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { addDurations, transferTime, typicalTime } from '../../rollout/typical-times.ts'
import { estimateMigration } from '../../hosts/operations/durations.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { hasHaMigrationLimit } from '../../proxmox/limits.ts'
import { isStopped } from '../../proxmox/guest-power.ts'
import {
  listClusterGuests,
  listGuestsOnNode,
  describeHaError,
  doesHaKeepStopped,
  doesHaLetRun,
  formatHaResourceId,
  parseHaResourceVmid,
  type PveClusterGuestSummary,
} from '../../proxmox/guests.ts'
import { listReplicationJobs } from '../../proxmox/jobs.ts'
import { lockedByReplication, migrationTimeoutSeconds, watchMigrationTasks } from '../../proxmox/migrate-guest.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { waitOrAbort, upkeepError } from './health-gates.ts'
import { listMigrationDependants, planDependantShutdown, type DependantsRecord } from './drain-dependants.ts'
import { refuseStuckVms, waitForKnownGuestStatus } from './guest-status.ts'
import { migrateDrainedGuest } from './migrate-drained-guest.ts'
import { findMigrationTarget, findUnmovableHaGuests } from './migration-targets.ts'
import type { DrainedGuests } from './update-progress-record.ts'
import type { HostDowntimeRequest } from './request.ts'
import {
  isSettled,
  needsHaMaintenance,
  runGuestOperations,
  waitForNoGuest,
  type GuestOperation,
} from './guest-operations.ts'

/**
 * Waits until no guest on the node is being backed up or migrated, and returns the running guests. Without `goesDown`,
 * only packages are expected to be installed.
 */
export async function listGuestsToDrain(
  request: HostDowntimeRequest,
  node: string,
  goesDown = true,
): Promise<DrainedGuests> {
  const isBusy = (guest: PveClusterGuestSummary) =>
    !['', 'suspended'].includes(guest.lock) || !(doesHaLetRun(guest) || doesHaKeepStopped(guest))
  await waitForNoGuest(
    request,
    node,
    `guests on ${node} are locked, migrating or in an error state`,
    600,
    (guest) => guest.node === node && isBusy(guest),
  )
  await waitForKnownGuestStatus(request, node)
  const running = (await listGuestsOnNode(request.commands, node)).filter(({ isRunning }) => isRunning)
  if (goesDown) refuseStuckVms(running)
  const haGuests = running.filter(({ ha }) => ha !== '')
  // HA would restart these containers under the guests that use their storage, so quorate migrates them itself.
  const servers = haGuests.filter((guest) => doesHaLetRun(guest) && listMigrationDependants(request, guest).length > 0)
  const others = haGuests.filter((guest) => !servers.includes(guest))
  const unmovable = [...(await findUnmovableHaGuests(request, node, others)), ...servers]
  const ids = (isManaged: boolean) =>
    running.filter((guest) => (guest.ha !== '' && !unmovable.includes(guest)) === isManaged).map(({ vmid }) => vmid)
  if (ids(true).length > 0 && !(await hasHaMigrationLimit(request.commands, node))) {
    const next =
      'deploy  datacenter: { bandwidth: 50 }  in services/proxmox.yaml, using the MB/s that the link can spare, and run again'
    throw upkeepError(
      'quorum-at-risk',
      `HA would migrate the guests on ${node} at full speed, which can cause a loss of quorum`,
      next,
    )
  }
  await waitForReplication(request, node, [...ids(true), ...servers.map(({ vmid }) => vmid)])
  const resources = unmovable.map(formatHaResourceId)
  return { managed: ids(true), guests: ids(false), ...(resources.length === 0 ? {} : { unmovable: resources }) }
}

/**
 * Adds the guests that are running on the node now to those of an earlier list, which may have been moved or stopped
 * already. A guest that has joined or left HA changes its list.
 */
export function mergeDrainedGuests(
  earlier: DrainedGuests | undefined,
  found: DrainedGuests,
): Required<Pick<DrainedGuests, 'managed' | 'guests' | 'unmovable'>> {
  const unmovable = unique([...(earlier?.unmovable ?? []), ...(found.unmovable ?? [])])
  const notManaged = [...found.guests, ...unmovable.map(parseHaResourceVmid)]
  const haGuests = unique([...(earlier?.managed ?? []), ...found.managed])
  const managed = haGuests.filter((vmid) => !notManaged.includes(vmid))
  const all = new Set([...(earlier?.guests ?? []), ...found.guests, ...haGuests])
  return { managed, guests: [...all].filter((vmid) => !managed.includes(vmid)), unmovable }
}

/**
 * HA migrates a guest regardless of the state of its replicas. Without a healthy replica, the migration copies all
 * disks or fails.
 */
async function waitForReplication(
  request: HostDowntimeRequest,
  node: string,
  managed: readonly number[],
): Promise<void> {
  if (managed.length === 0) return
  await waitOrAbort(request, `the HA guests on ${node} cannot be migrated`, 600, async () => {
    const unhealthyJobs = (await listReplicationJobs(request.commands, node)).filter(
      (job) => managed.includes(job.vmid) && !job.isDisabled && !job.isBeingRemoved && !job.hasReplica,
    )
    const ids = unhealthyJobs.map(({ id }) => id).join(', ')
    return unhealthyJobs.length === 0
      ? null
      : `replication has failed or never run; see ${ids} in "pvesr status" on ${node}`
  })
}

/**
 * Must run before the packages are updated, because a node with HA guests is fenced if its VPN or corosync does not
 * come back.
 */
export async function enterHaMaintenance(
  request: HostDowntimeRequest,
  node: string,
  drained: DrainedGuests,
): Promise<void> {
  await runGuestOperations(request, planHaMaintenance(node, drained))
}

export function planHaMaintenance(node: string, drained: DrainedGuests): readonly GuestOperation[] {
  const { managed, unmovable = [] } = drained
  return [
    ...(unmovable.length === 0 ? [] : [releaseFromHa(node, unmovable)]),
    ...(needsHaMaintenance(drained) ? [evacuateHaGuests(node, managed)] : []),
  ]
}

export function releaseFromHa(node: string, ids: readonly string[]): GuestOperation {
  const vmids = ids.map(parseHaResourceVmid)
  const isStillManaged = (guest: PveClusterGuestSummary) =>
    vmids.includes(guest.vmid) && guest.ha !== '' && !doesHaKeepStopped(guest)
  return {
    kind: 'release-from-ha',
    subject: node,
    title: `make HA ignore ${ids.join(', ')}`,
    done: `made HA ignore ${ids.join(', ')}`,
    when: 'before-rollout',
    duration: typicalTime('haRequest'),
    async run(request) {
      for (const vmid of vmids) await new Cluster(request, node).setHaState(vmid, 'ignored')
    },
    verify: (request) =>
      waitForNoGuest(request, node, 'HA has not released guests that cannot migrate', 120, isStillManaged),
  }
}

function evacuateHaGuests(node: string, vmids: readonly number[]): GuestOperation {
  const problem = `HA has not migrated all guests off ${node} (run "ha-manager set ID --state stopped" for a guest that cannot run on another node)`
  // HA does not move a guest that has left it, or that it ignores because an earlier run has stopped it.
  const isStillOnNode = (guest: PveClusterGuestSummary) =>
    vmids.includes(guest.vmid) &&
    guest.ha !== '' &&
    !doesHaKeepStopped(guest) &&
    (guest.node === node || !isSettled(guest))
  const taskWatchers = new Map<number, () => Promise<string | null>>()
  const findFailure = async (guest: PveClusterGuestSummary) => {
    const error = guest.node === node ? await taskWatchers.get(guest.vmid)?.() : null
    // HA tries again, which succeeds once the replication job has ended.
    return error == null || lockedByReplication.test(error) ? describeHaError(guest) : error
  }
  return {
    kind: 'enter-ha-maintenance',
    subject: node,
    title: 'let HA migrate its guests to other nodes',
    done: 'let HA migrate its guests to other nodes',
    when: 'before-rollout',
    duration: addDurations([typicalTime('haRequest'), transferTime('migration', ...vmids.map(String))]),
    async run(request) {
      for (const guest of (await listClusterGuests(request.commands, node)).filter(isStillOnNode))
        if (guest.node === node) taskWatchers.set(guest.vmid, await watchMigrationTasks(request.commands, guest))
      if (vmids.length > 0) request.reportProgress(node, `HA is migrating ${vmids.join(', ')} to other nodes`)
      await new Cluster(request, node).enterHaMaintenance(node)
    },
    verify: (request) => waitForNoGuest(request, node, problem, migrationTimeoutSeconds, isStillOnNode, findFailure),
  }
}

/**
 * Runs before a reboot. Migrates each guest to a node that has enough memory, and its replica or its shared storage. The
 * other guests are shut down in their configured order, never by force.
 */
export async function drainNode(
  request: HostDowntimeRequest,
  node: string,
  { guests, unmovable = [], dependants = [] }: DrainedGuests,
  saveDependants: DependantsRecord['save'] = () => Promise.resolve(),
): Promise<void> {
  const isStillRunningHere = (guest: PveClusterGuestSummary) =>
    guest.node === node && !isStopped(guest) && guest.ha === '' && guests.includes(guest.vmid)
  await waitForKnownGuestStatus(request, node)
  const here = await listGuestsOnNode(request.commands, node)
  const running = here.filter(isStillRunningHere)
  // A storage server that has stopped meanwhile may have left its dependants running.
  const stopped = here.filter((guest) => isStopped(guest) && guests.includes(guest.vmid)).map(({ vmid }) => vmid)
  refuseStuckVms(running)
  const stayingVmids = new Set(running.map(({ vmid }) => vmid))
  const movable = listMigrationCandidates(request, running, unmovable)
  await runGuestOperations(request, [
    ...movable.map((guest) => migrateAway(guest, (hasMoved) => hasMoved && stayingVmids.delete(guest.vmid))),
    planDependantShutdown(node, () => [...stayingVmids, ...stopped], { recorded: dependants, save: saveDependants }),
    shutDownGuests(node, stayingVmids),
  ])
  await waitForNoGuest(request, node, `guests are still running on ${node}`, 60, isStillRunningHere)
}

/**
 * Of the guests that HA has released, only a storage server may migrate. Storage servers come first, because it depends
 * on them whether the guests on their storage can keep running.
 */
export function listMigrationCandidates(
  request: HostDowntimeRequest,
  guests: readonly PveClusterGuestSummary[],
  released: readonly string[],
): readonly PveClusterGuestSummary[] {
  const servers = listStorageUsers(request.target).filter(({ serves }) => serves !== undefined)
  const position = (guest: PveClusterGuestSummary) => {
    const index = servers.findIndex(({ vmid }) => vmid === guest.vmid)
    return index < 0 ? servers.length : index
  }
  return guests
    .filter(
      (guest) => !released.includes(formatHaResourceId(guest)) || listMigrationDependants(request, guest).length > 0,
    )
    .toSorted((a, b) => position(a) - position(b))
}

export function migrateAway(guest: PveClusterGuestSummary, onEnded: (hasMoved: boolean) => unknown): GuestOperation {
  return {
    kind: 'drain-guest',
    subject: String(guest.vmid),
    title: `migrate away from ${guest.node}, if another node can take it`,
    done: `migrated away from ${guest.node}`,
    when: 'before-rollout',
    duration: estimateMigration(String(guest.vmid), guest.type === 'lxc'),
    async run(request) {
      // The migrations before this one may have taken hours.
      const now = (await listGuestsOnNode(request.commands, guest.node)).find(({ vmid }) => vmid === guest.vmid)
      const to = now === undefined || isStopped(now) ? null : await findMigrationTarget(request, guest)
      if (to !== null) await migrateDrainedGuest(request, guest.node, guest, to)
      onEnded(now === undefined || to !== null)
      return to === null ? 'nothing-to-do' : { done: `migrated to ${to}` }
    },
  }
}

/** `vmids` is read when the operation runs, after the migrations. */
export function shutDownGuests(node: string, vmids: ReadonlySet<number>): GuestOperation {
  return {
    kind: 'shut-down-guests',
    subject: node,
    title: 'shut down the guests that cannot migrate',
    done: 'shut down the guests that cannot migrate',
    when: 'before-rollout',
    duration: typicalTime('stopGuests'),
    async run(request) {
      if (vmids.size === 0) return 'nothing-to-do'
      const found = await listGuestsOnNode(request.commands, node)
      // If a guest has joined HA meanwhile, a shutdown would tell HA to keep it stopped.
      const guests = [...vmids].flatMap((vmid) => found.filter((guest) => guest.vmid === vmid && guest.ha === ''))
      if (guests.length === 0) return 'nothing-to-do'
      request.reportProgress(node, `shutting down ${guests.map(({ vmid }) => vmid).join(', ')}`)
      return await new Cluster(request, node).shutDown(node, guests)
    },
  }
}

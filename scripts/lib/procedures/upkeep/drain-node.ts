/** Moves guests off a node before its update or maintenance. Every operation is idempotent. */
import { listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { addDurations, transferTime, typicalTime } from '../../rollout/typical-times.ts'
import { estimateMigration } from '../../hosts/operations/durations.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { hasHaMigrationLimit } from '../../proxmox/limits.ts'
import { isStopped, adviseOnHaltedVm } from '../../proxmox/guest-power.ts'
import { listClusterGuests, listGuestsOnNode, type GuestSummary } from '../../proxmox/guests.ts'
import {
  describeHaError,
  doesHaKeepStopped,
  doesHaLetRun,
  formatHaResourceId,
  parseHaResourceVmid,
} from '../../proxmox/ha-states.ts'
import { listReplicationJobs } from '../../proxmox/jobs.ts'
import { lockedByReplication, migrationTimeoutSeconds, watchMigrationTasks } from '../../proxmox/migrate-guest.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { waitOrAbort, upkeepError } from './health-gates.ts'
import {
  listMigrationDependants,
  planDependantShutdown,
  migrateDrainedGuest,
  type DependantsRecord,
} from './drain-dependants.ts'
import {
  listGuestsWithKnownStatus,
  isSettled,
  needsHaMaintenance,
  runGuestOperations,
  waitForNoGuest,
  toVmids,
  type GuestOperation,
  type GuestList,
  formatGuestNames,
} from './guest-operations.ts'
import { findMigrationTarget, findUnmovableHaGuests } from './migration-targets.ts'
import type { DrainedGuests } from './update-progress-record.ts'
import type { DowntimeRequest } from './request.ts'
import { isStuck } from '../../proxmox/run-state.ts'

/**
 * Waits until no guest on the node is being backed up or migrated, and returns the running guests. Without `goesDown`,
 * only packages are expected to be installed.
 */
export async function listGuestsToDrain(
  request: DowntimeRequest,
  node: string,
  goesDown = true,
): Promise<DrainedGuests> {
  const isBusy = (guest: GuestSummary) =>
    !['', 'suspended'].includes(guest.lock) || !(doesHaLetRun(guest) || doesHaKeepStopped(guest))
  const problem = `guests on ${node} are locked, migrating or in an error state`
  await waitForNoGuest(request, node, problem, 600, (guest) => guest.node === node && isBusy(guest))
  const running = (await listGuestsWithKnownStatus(request, node)).filter(({ isRunning }) => isRunning)
  if (goesDown) refuseStuckVms(running)
  const haGuests = running.filter(({ ha }) => ha !== '')
  // HA would restart these containers under the guests that use their storage, so quorate migrates them itself.
  const servers = haGuests.filter((guest) => doesHaLetRun(guest) && listMigrationDependants(request, guest).length > 0)
  const others = haGuests.filter((guest) => !servers.includes(guest))
  const unmovable = [...(await findUnmovableHaGuests(request, node, others)), ...servers]
  const managed = toVmids(haGuests.filter((guest) => !unmovable.includes(guest)))
  if (managed.length > 0 && !(await hasHaMigrationLimit(request.commands, node)))
    throw upkeepError(
      'quorum-at-risk',
      `HA would migrate the guests on ${node} at full speed, which can cause a loss of quorum`,
      'deploy  datacenter: { bandwidth: 50 }  in services/proxmox.yaml, using the MB/s that the link can spare, and run again',
    )
  await waitForReplication(request, node, [...managed, ...toVmids(servers)])
  const guests = toVmids(running).filter((vmid) => !managed.includes(vmid))
  return { managed, guests, ...(unmovable.length > 0 && { unmovable: unmovable.map(formatHaResourceId) }) }
}

/** The node would stop such a VM by force, and what it has not yet written would be lost. */
function refuseStuckVms(guests: GuestList): void {
  const vm = guests.find(isStuck)
  if (vm === undefined) return
  const what = `QEMU has halted VM ${vm.vmid} on ${vm.node} (${vm.runState}), so it can neither migrate nor shut down`
  throw upkeepError('guests-still-running', what, `fix the cause; then, ${adviseOnHaltedVm(vm)}; and run again`)
}

/**
 * HA migrates a guest regardless of the state of its replicas. Without a healthy replica, the migration copies all
 * disks or fails.
 */
async function waitForReplication(request: DowntimeRequest, node: string, vmids: readonly number[]): Promise<void> {
  if (vmids.length === 0) return
  await waitOrAbort(request, `the HA guests on ${node} cannot be migrated`, 600, async () => {
    const jobs = (await listReplicationJobs(request.commands, node)).filter(({ vmid }) => vmids.includes(vmid))
    const ids = jobs.filter((job) => !job.isDisabled && !job.isBeingRemoved && !job.hasReplica).map(({ id }) => id)
    if (ids.length === 0) return null
    return `replication has failed or never run; see ${ids.join(', ')} in "pvesr status" on ${node}`
  })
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
 * Must run before the packages are updated, because a node with HA guests is fenced if its VPN or corosync does not
 * come back.
 */
export function planHaMaintenance(
  node: string,
  drained: DrainedGuests,
  evacuationTitle?: string,
): readonly GuestOperation[] {
  if (!needsHaMaintenance(drained)) return []
  const evacuation = evacuateHaGuests(node, drained.managed, evacuationTitle)
  return drained.unmovable?.length ? [releaseFromHa(node, drained.unmovable), evacuation] : [evacuation]
}

export function releaseFromHa(node: string, ids: readonly string[]): GuestOperation {
  const vmids = ids.map(parseHaResourceVmid)
  const isStillManaged = (guest: GuestSummary) => vmids.includes(guest.vmid) && isManagedByHa(guest)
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

function isManagedByHa(guest: GuestSummary): boolean {
  return guest.ha !== '' && !doesHaKeepStopped(guest)
}

function evacuateHaGuests(node: string, vmids: readonly number[], title?: string): GuestOperation {
  const problem = `HA has not migrated all guests off ${node} (run "ha-manager set ID --state stopped" for a guest that cannot run on another node)`
  // HA does not move a guest that has left it, or that it ignores because an earlier run has stopped it.
  const isStillOnNode = (guest: GuestSummary) =>
    vmids.includes(guest.vmid) && isManagedByHa(guest) && (guest.node === node || !isSettled(guest))
  const taskWatchers = new Map<number, () => Promise<string | null>>()
  const findFailure = async (guest: GuestSummary) => {
    const error = guest.node === node ? await taskWatchers.get(guest.vmid)?.() : null
    // HA tries again, which succeeds once the replication job has ended.
    return error == null || lockedByReplication.test(error) ? describeHaError(guest) : error
  }
  const done = "put it into HA's maintenance mode"
  return {
    kind: 'enter-ha-maintenance',
    subject: node,
    title: title ?? 'let HA migrate its guests to other nodes',
    done,
    when: 'before-rollout',
    duration: addDurations([typicalTime('haRequest'), transferTime('migration', ...vmids.map(String))]),
    async run(request) {
      const all = await listClusterGuests(request.commands, node)
      const leaving = all.filter((guest) => isStillOnNode(guest) && guest.node === node)
      for (const guest of leaving) taskWatchers.set(guest.vmid, await watchMigrationTasks(request.commands, guest))
      if (vmids.length > 0) request.reportProgress(node, `HA is migrating ${vmids.join(', ')} to other nodes`)
      await new Cluster(request, node).enterHaMaintenance(node)
      return leaving.length === 0 ? {} : { done: `${done}, which migrated ${formatGuestNames(request, leaving)}` }
    },
    verify: (request) => waitForNoGuest(request, node, problem, migrationTimeoutSeconds, isStillOnNode, findFailure),
  }
}

/**
 * Runs before a reboot. Migrates each guest to a node that has enough memory, and its replica or its shared storage. The
 * other guests are shut down in their configured order, never by force.
 */
export async function drainNode(
  request: DowntimeRequest,
  node: string,
  { guests, unmovable = [], dependants = [] }: DrainedGuests,
  saveDependants: DependantsRecord['save'] = () => Promise.resolve(),
): Promise<void> {
  const isStillRunningHere = (guest: GuestSummary) =>
    guest.node === node && !isStopped(guest) && guest.ha === '' && guests.includes(guest.vmid)
  const here = await listGuestsWithKnownStatus(request, node)
  const running = here.filter(isStillRunningHere)
  // A storage server that has stopped meanwhile may have left its dependants running.
  const stopped = toVmids(here.filter((guest) => isStopped(guest) && guests.includes(guest.vmid)))
  refuseStuckVms(running)
  const migrating = listMigrationCandidates(request, running, unmovable)
  const drain = { migrating, staying: new Set(toVmids(running)), stopped, recorded: dependants, save: saveDependants }
  const { migrations, stopDependants, shutDown } = planDrain(node, drain)
  await runGuestOperations(request, [...migrations.values(), stopDependants, shutDown])
  await waitForNoGuest(request, node, `guests are still running on ${node}`, 60, isStillRunningHere)
}

/**
 * Of the guests that HA has released, only a storage server may migrate. Storage servers come first, because it depends
 * on them whether the guests on their storage can keep running.
 */
export function listMigrationCandidates(
  request: DowntimeRequest,
  guests: GuestList,
  released: readonly string[],
): GuestList {
  const servers = toVmids(listStorageUsers(request.target).filter(({ serves }) => serves !== undefined))
  const position = (vmid: number) => (servers.includes(vmid) ? servers.indexOf(vmid) : servers.length)
  const mayMigrate = (guest: GuestSummary) =>
    !released.includes(formatHaResourceId(guest)) || listMigrationDependants(request, guest).length > 0
  return guests.filter(mayMigrate).toSorted((a, b) => position(a.vmid) - position(b.vmid))
}

/** What becomes of the guests that HA does not move. */
export interface Drain extends DependantsRecord {
  /** In the order of their migrations. */
  readonly migrating: GuestList
  /** The VMIDs of the guests to shut down. Each migration removes its guest, or adds it if no node takes it. */
  readonly staying: Set<number>
  /** The VMIDs of the guests that are already stopped, but whose dependants may not be. */
  readonly stopped?: readonly number[]
}

/** The operations must run in this order. */
interface DrainPlan {
  /** By VMID. */
  readonly migrations: ReadonlyMap<number, GuestOperation>
  readonly stopDependants: GuestOperation
  readonly shutDown: GuestOperation
}

export function planDrain(node: string, drain: Drain): DrainPlan {
  const { migrating, staying, stopped = [] } = drain
  return {
    migrations: new Map(migrating.map((guest) => [guest.vmid, migrateAway(guest, staying)])),
    stopDependants: planDependantShutdown(node, () => [...staying, ...stopped], drain),
    shutDown: shutDownGuests(node, staying),
  }
}

function migrateAway(guest: GuestSummary, staying: Set<number>): GuestOperation {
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
      const effect = to === null ? 'nothing-to-do' : await migrateDrainedGuest(request, guest.node, guest, to)
      if (now === undefined || to !== null) staying.delete(guest.vmid)
      else staying.add(guest.vmid)
      return effect
    },
  }
}

/** `vmids` is read when the operation runs, after the migrations. */
function shutDownGuests(node: string, vmids: ReadonlySet<number>): GuestOperation {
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
      request.reportProgress(node, `shutting down ${toVmids(guests).join(', ')}`)
      await new Cluster(request, node).shutDown(node, guests)
      return { done: `shut down ${formatGuestNames(request, guests)}` }
    },
  }
}

/** Moves guests off a node before its update, and returns them afterwards. Every operation is idempotent. */
import { hasHaMigrationLimit } from '../proxmox/limits.ts'
import { listClusterGuests, findClusterGuestByVmid, type PveClusterGuestSummary } from '../proxmox/guests.ts'
import { listReplicationJobs } from '../proxmox/jobs.ts'
import { migrationTimeoutSeconds, migrateGuest } from '../proxmox/migrate-guest.ts'
import { requireCommandSuccess } from '../host/command-runner.ts'
import { pollUntilNoBlockerRemains } from '../host/wait-until-clear.ts'
import { pollUpdateConditionOrThrow, rollingUpdateAbortedError } from './health-gates.ts'
import { describeFailedGuestTasks, waitForKnownGuestStatus } from './guest-status.ts'
import { canReturnToNode, findMigrationTarget, findUnmovableHaGuests, isAvailableNode } from './migration-targets.ts'
import type { UnfinishedHostUpdate } from './upkeep-note.ts'
import type { RollingUpdateRequest } from './request.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

/** Waits until no guest on the node is being backed up or migrated, and returns the running guests. */
export async function listGuestsToDrain(
  request: RollingUpdateRequest,
  node: string,
): Promise<Pick<UnfinishedHostUpdate, 'guests' | 'managed' | 'unmovable'>> {
  const isBusy = ({ lock, ha }: PveClusterGuestSummary) =>
    !['', 'suspended'].includes(lock) || !['', 'started', 'stopped', 'disabled'].includes(ha)
  await waitUntilNoGuestMatches(
    request,
    node,
    `guests on ${node} are locked, migrating or in an error state`,
    600,
    (guest) => guest.node === node && isBusy(guest),
  )
  await waitForKnownGuestStatus(request, node)
  const running = (await listClusterGuests(request.commands, node)).filter(
    (guest) => guest.node === node && guest.isRunning,
  )
  const haGuests = running.filter(({ ha }) => ha !== '')
  const unmovable = await findUnmovableHaGuests(request, node, haGuests)
  const ids = (isManaged: boolean) =>
    running.filter((guest) => (guest.ha !== '' && !unmovable.includes(guest)) === isManaged).map(({ vmid }) => vmid)
  if (ids(true).length > 0 && !(await hasHaMigrationLimit(request.commands, node))) {
    const next =
      'deploy  datacenter: { bandwidth: 50 }  in services/proxmox.yaml, using the MB/s that the link can spare, and run again'
    throw rollingUpdateAbortedError(
      'quorum-at-risk',
      `HA would migrate the guests on ${node} at full speed, which can cause a loss of quorum`,
      next,
    )
  }
  await waitForReplication(request, node, ids(true))
  const resources = unmovable.map(({ type, vmid }) => `${type === 'lxc' ? 'ct' : 'vm'}:${vmid}`)
  return { managed: ids(true), guests: ids(false), ...(resources.length === 0 ? {} : { unmovable: resources }) }
}

/**
 * HA migrates a guest regardless of the state of its replicas. Without a healthy replica, the migration copies all
 * disks or fails.
 */
async function waitForReplication(
  request: RollingUpdateRequest,
  node: string,
  managed: readonly number[],
): Promise<void> {
  if (managed.length === 0) return
  await pollUpdateConditionOrThrow(request, `the HA guests on ${node} cannot be migrated`, 600, async () => {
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
  request: RollingUpdateRequest,
  node: string,
  { managed, unmovable = [] }: UnfinishedHostUpdate,
): Promise<void> {
  for (const id of unmovable) await runOnNode(request, node, 'ha-manager', 'set', id, '--state', 'ignored')
  if (unmovable.length > 0) {
    const isStillManaged = ({ vmid, ha }: PveClusterGuestSummary) =>
      ha !== '' && unmovable.some((id) => id.endsWith(`:${vmid}`))
    await waitUntilNoGuestMatches(request, node, 'HA has not released guests that cannot migrate', 120, isStillManaged)
  }
  if (managed.length + unmovable.length === 0) return
  if (managed.length > 0) request.reportProgress(node, `HA is migrating ${managed.join(', ')} to other nodes`)
  await runOnNode(request, node, 'ha-manager', 'crm-command', 'node-maintenance', 'enable', node)
  const what = `HA has not migrated all guests off ${node} (run "ha-manager set ID --state stopped" for a guest that cannot run on another node)`
  await waitUntilNoGuestMatches(
    request,
    node,
    what,
    migrationTimeoutSeconds,
    (guest) => managed.includes(guest.vmid) && shouldRun(guest) && (guest.node === node || !isSettled(guest)),
  )
}

/**
 * Runs before a reboot. Migrates each guest to a node that has enough memory, and its replica or its Ceph storage. The
 * other guests are shut down in their configured order, never by force.
 */
export async function drainNode(
  request: RollingUpdateRequest,
  node: string,
  { guests, unmovable = [] }: UnfinishedHostUpdate,
  hasCephStorage = false,
): Promise<void> {
  const isStillRunningHere = (guest: PveClusterGuestSummary) =>
    guest.node === node && guest.isRunning && guests.includes(guest.vmid)
  const toShutDown: number[] = []
  await waitForKnownGuestStatus(request, node)
  for (const guest of (await listClusterGuests(request.commands, node)).filter(isStillRunningHere)) {
    const isUnmovable = unmovable.some((id) => id.endsWith(`:${guest.vmid}`))
    const to = isUnmovable ? null : await findMigrationTarget(request, guest, hasCephStorage)
    if (to === null) toShutDown.push(guest.vmid)
    else await migrate(request, guest, to)
  }
  if (toShutDown.length > 0) {
    request.reportProgress(node, `shutting down ${toShutDown.join(', ')}`)
    await runOnNode(
      request,
      node,
      'pvesh',
      'create',
      `/nodes/${node}/stopall`,
      '--force-stop',
      '0',
      '--vms',
      toShutDown.join(','),
    )
  }
  await waitUntilNoGuestMatches(request, node, `guests are still running on ${node}`, 60, isStillRunningHere)
}

/** Starts the guests and migrates them back. At boot, Proxmox VE starts only the guests with "onboot". */
export async function returnGuestsToNode(
  request: RollingUpdateRequest,
  node: string,
  { guests, managed, unmovable = [] }: UnfinishedHostUpdate,
): Promise<void> {
  const { commands } = request
  const nodeGuests = (await listClusterGuests(commands, node)).filter(({ vmid }) => guests.includes(vmid))
  const stoppedVmids = nodeGuests.filter((guest) => guest.node === node && !guest.isRunning).map(({ vmid }) => vmid)
  if (stoppedVmids.length > 0)
    await runOnNode(
      request,
      node,
      'pvesh',
      'create',
      `/nodes/${node}/startall`,
      '--force',
      '1',
      '--vms',
      stoppedVmids.join(','),
    )
  for (const { vmid, node: from } of nodeGuests.filter((guest) => guest.node !== node)) {
    if (!isAvailableNode(request, from)) continue
    await waitForKnownGuestStatus(request, from)
    const guest = await findClusterGuestByVmid(commands, node, vmid)
    if (guest?.node === from && (await canReturnToNode(request, guest, node))) await migrate(request, guest, node)
  }
  if (managed.length + unmovable.length > 0) {
    await runOnNode(request, node, 'ha-manager', 'crm-command', 'node-maintenance', 'disable', node)
    // The command is only queued, and the HA managers run every ten seconds.
    await request.clock.sleep(30_000)
  }
  // HA would move these guests away if the node were still in maintenance mode.
  for (const id of unmovable) await runOnNode(request, node, 'ha-manager', 'set', id, '--state', 'started')
  const isNotRunningYet = (guest: PveClusterGuestSummary) =>
    [...guests, ...managed].includes(guest.vmid) && shouldRun(guest) && !isSettled(guest)
  await waitUntilNoGuestMatches(
    request,
    node,
    `guests of ${node} are not running again`,
    managed.length > 0 ? migrationTimeoutSeconds : 300,
    isNotRunningYet,
  )
  // A replication job that failed while the node was down is retried within half an hour.
  await pollUpdateConditionOrThrow(request, 'replication has not caught up', 2400, async () => {
    for (const source of Object.keys(request.lab.hosts).filter((host) => isAvailableNode(request, host))) {
      const jobs = await listReplicationJobs(commands, source)
      const job = jobs.find(({ target, isFailing, isDisabled }) => target === node && isFailing && !isDisabled)
      if (job !== undefined) return `see job ${job.id} in "pvesr status" on ${source}`
    }
    return null
  })
}

async function migrate(request: RollingUpdateRequest, guest: PveClusterGuestSummary, to: string): Promise<void> {
  request.reportProgress(guest.node, `migrating ${guest.vmid} to ${to}`)
  await migrateGuest(request, { guest, name: `guest ${guest.vmid}`, to })
}

function shouldRun({ ha }: PveClusterGuestSummary): boolean {
  return ha !== 'stopped' && ha !== 'disabled'
}

function isSettled({ isRunning, ha }: PveClusterGuestSummary): boolean {
  return isRunning && (ha === '' || ha === 'started')
}

/**
 * Checks the state of the guests, because stopall, startall and ha-manager exit with 0 even if a guest's task fails.
 */
async function waitUntilNoGuestMatches(
  request: RollingUpdateRequest,
  node: string,
  what: string,
  seconds: number,
  isBlocking: (guest: PveClusterGuestSummary) => boolean,
) {
  let found: readonly PveClusterGuestSummary[] = []
  const reason = await pollUntilNoBlockerRemains(
    request.clock,
    seconds * timeoutFactor(request.target),
    async () => {
      found = (await listClusterGuests(request.commands, node)).filter(isBlocking)
      return found.map(({ vmid }) => vmid).join(', ') || null
    },
    { problem: what },
  )
  if (reason !== null)
    throw rollingUpdateAbortedError(
      'guests-still-running',
      [`${what}: ${reason}`, ...(await describeFailedGuestTasks(request, found))].join('; '),
    )
}

async function runOnNode({ commands }: RollingUpdateRequest, node: string, ...args: readonly string[]): Promise<void> {
  requireCommandSuccess(node, args.join(' '), await commands.run(node, args))
}

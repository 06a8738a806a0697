/**
 * Migrates a guest off a drained node or back to it. A container restarts to migrate, so the guests that use its
 * storage are shut down meanwhile. The drained node records those, as it does for a deployment.
 */
import { listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { addDurations, typicalTime } from '../../rollout/typical-times.ts'
import { readStoppedDependants, type Dependant } from '../../proxmox/guests/dependants.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { listGuestsOnNode, doesHaKeepStopped, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { migrateGuest } from '../../proxmox/migrate-guest.ts'
import type { DeployEvent } from '../../hosts/event.ts'
import { startRecordedDependants, withDependantsStopped } from '../../engine/stopped-dependants.ts'
import { listMigrationDependants } from './drain-dependants.ts'
import { isSettled, waitForNoGuest, type GuestOperation } from './guest-operations.ts'
import type { HostDowntimeRequest } from './request.ts'
import { hostRunsProxmox } from './survey-updates.ts'

/** `node` is the drained node. */
export async function migrateDrainedGuest(
  request: HostDowntimeRequest,
  node: string,
  guest: PveClusterGuestSummary,
  to: string,
): Promise<void> {
  const migrate = () => {
    request.reportProgress(guest.node, `migrating ${guest.vmid} to ${to}`)
    return migrateGuest(request, { guest, name: `guest ${guest.vmid}`, to })
  }
  const server = listStorageUsers(request.target).find(({ vmid }) => vmid === guest.vmid)
  if (server === undefined || listMigrationDependants(request, guest).length === 0) return await migrate()
  await waitUntilListedAsRunning(
    request,
    node,
    await withDependantsStopped(toContext(request), node, server.name, migrate),
  )
}

/** Returns `migration` with the guests that it shuts down in its description. */
export function addDependantsToMigration(
  request: HostDowntimeRequest,
  guest: PveClusterGuestSummary,
  migration: GuestOperation,
): GuestOperation {
  const names = listMigrationDependants(request, guest)
  if (names.length === 0) return migration
  const title = `${migration.title}; the guests on its storage are shut down meanwhile: ${names.join(', ')}`
  const duration = addDurations([migration.duration, typicalTime('stopGuests'), typicalTime('startGuests')])
  return { ...migration, title, interrupts: names, duration }
}

/** Run this before anything else, because those guests would count as unhealthy, or as stopped on purpose. */
export async function planLeftDependantStart(
  request: HostDowntimeRequest,
  node: string,
): Promise<readonly GuestOperation[]> {
  const hasClients = listStorageUsers(request.target).some(({ uses }) => uses !== undefined)
  const leftStopped =
    hasClients && hostRunsProxmox(request, node) ? await readStoppedDependants(request.commands, node) : []
  const guests = `${leftStopped.map(({ name }) => name).join(', ')}, which an earlier run shut down for a migration`
  const operation: GuestOperation = {
    kind: 'start-left-dependants',
    subject: node,
    title: `start ${guests}`,
    done: `started ${guests}`,
    when: 'before-rollout',
    duration: typicalTime('startGuests'),
    run: async () => waitUntilListedAsRunning(request, node, await startRecordedDependants(toContext(request), node)),
  }
  return leftStopped.length === 0 || (await hasStoppedServer(request, node, leftStopped)) ? [] : [operation]
}

/**
 * If a deployment has left the dependants, the drain may have shut down their server since. Only the rest of this run
 * starts that server, so they stay recorded for the next deployment.
 */
async function hasStoppedServer(
  { commands, target }: HostDowntimeRequest,
  node: string,
  dependants: readonly Dependant[],
): Promise<boolean> {
  const needed = new Set(dependants.flatMap(({ storages }) => storages))
  const servers = listStorageUsers(target).filter(
    ({ vmid, serves = [] }) => serves.some((id) => needed.has(id)) && dependants.every((each) => each.vmid !== vmid),
  )
  for (const guest of await listGuestsOnNode(commands, node))
    if (servers.some(({ vmid }) => vmid === guest.vmid) && isStopped(await queryGuestPower(commands, guest)))
      return true
  return false
}

/** The following operations read the cluster's list, which can be ten seconds old. */
function waitUntilListedAsRunning(
  request: HostDowntimeRequest,
  node: string,
  started: readonly Dependant[],
): Promise<void> {
  const isLate = (guest: PveClusterGuestSummary) =>
    started.some(({ vmid, node: other }) => other === undefined && vmid === guest.vmid) &&
    !isSettled(guest) &&
    !doesHaKeepStopped(guest)
  return waitForNoGuest(request, node, 'guests are not running again', 120, isLate)
}

function toContext(request: HostDowntimeRequest): Parameters<typeof withDependantsStopped>[0] {
  const report = (event: DeployEvent) => {
    if (event.kind === 'guest') request.reportProgress(event.host, event.detail)
  }
  const { commands, target, without, clock } = request
  return { run: { target, without, commands, clock, report } }
}

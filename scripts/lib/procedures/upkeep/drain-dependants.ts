/** Stops the guests that lose a storage when a host goes down or a container migrates, and starts them again. */
import { findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { runsProxmox } from '../../../../renderers/renderer.ts'
import { typicalTime, addDurations } from '../../rollout/typical-times.ts'
import {
  listRunningDependants,
  mergeDependants,
  startDependants,
  stopDependants,
  readStoppedDependants,
  type Dependant,
} from '../../proxmox/guests/dependants.ts'
import { listGuestsOnNode, type GuestSummary } from '../../proxmox/guests.ts'
import { doesHaKeepStopped } from '../../proxmox/ha-states.ts'
import { addLiveStorageUsers } from '../../proxmox/storage-users.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { migrateGuest } from '../../proxmox/migrate-guest.ts'
import type { DeployEvent } from '../../hosts/event.ts'
import { startRecordedDependants, withDependantsStopped } from '../../engine/storage-dependants.ts'
import { isSettled, waitForNoGuest, toVmids, type GuestOperation } from './guest-operations.ts'
import { hostRunsProxmox, isAvailableNode, listAvailableNodes, type DowntimeRequest } from './request.ts'

/** Returns the request with the users of each storage as the nodes have them now. */
export async function refreshStorageUsers<Request extends DowntimeRequest>(request: Request): Promise<Request> {
  const { commands, target, without } = request
  return { ...request, target: await addLiveStorageUsers(commands, target, (node) => !without.includes(node)) }
}

/** Returns the guests that lose a storage while `guest` migrates. A VM keeps running, so it has none. */
export function listMigrationDependants(
  { target }: Pick<DowntimeRequest, 'target'>,
  { type, vmid }: Pick<GuestSummary, 'type' | 'vmid'>,
): readonly string[] {
  const server = type === 'lxc' ? listStorageUsers(target).find((guest) => guest.vmid === vmid) : undefined
  return server?.serves === undefined ? [] : findStorageDependants(target, [server.name]).map(({ name }) => name)
}

export interface DependantsRecord {
  /** Those that an earlier run may have stopped. */
  readonly recorded: readonly Dependant[]
  save(dependants: readonly Dependant[]): Promise<unknown>
}

/** Returns the recorded dependants and the running ones, in the order in which they start. */
export async function listDependantsToStop(
  request: DowntimeRequest,
  host: string,
  stayingVmids: readonly number[],
  recorded: readonly Dependant[],
): Promise<readonly Dependant[]> {
  const { lab, target, without } = request
  const guests = runsProxmox(lab.hosts[host])
    ? listStorageUsers(target).filter(
        ({ vmid, clusterNodes = [host] }) => stayingVmids.includes(vmid) && clusterNodes.includes(host),
      )
    : Object.values(lab.hosts).filter(({ guest }) => guest?.node === host)
  const servers = [host, ...guests.map(({ name }) => name)]
  const running = await listRunningDependants(request, findClusterNode(request, host), target, servers, without)
  return mergeDependants(target, recorded, running)
}

/** `staying` lists the VMIDs of the guests left on the node. It is called when the operation runs, after the migrations. */
export function planDependantShutdown(node: string, staying: () => number[], record: DependantsRecord): GuestOperation {
  return {
    kind: 'stop-dependants',
    subject: node,
    title: 'shut down the guests that lose a storage',
    done: 'shut down the guests that lose a storage',
    when: 'before-rollout',
    duration: typicalTime('stopGuests'),
    async run(request) {
      // Installing packages and migrating guests may have taken hours.
      const current = await refreshStorageUsers(request)
      const dependants = await listDependantsToStop(current, node, staying(), record.recorded)
      if (dependants.length === 0) return 'nothing-to-do'
      await record.save(dependants)
      await stopDependants(request, findClusterNode(request, node), dependants)
      return { done: `shut down ${joinNames(dependants)}` }
    },
  }
}

export function planDependantStart(node: string, dependants: readonly Dependant[]): GuestOperation {
  return {
    kind: 'start-dependants',
    subject: node,
    title: `start ${joinNames(dependants)} once the storages are active`,
    done: `started ${joinNames(dependants)}`,
    when: 'after-rollout',
    duration: typicalTime('startGuests'),
    run: (request) => startDependants(request, findClusterNode(request, node), dependants),
  }
}

/** The server may be a guest, or a node without Proxmox VE. */
function findClusterNode(request: DowntimeRequest, host: string): string {
  return isAvailableNode(request, host) ? host : (listAvailableNodes(request)[0] ?? host)
}

function joinNames(dependants: readonly Dependant[]): string {
  return dependants.map(({ name }) => name).join(', ')
}

/**
 * Migrates a guest off the drained `node` or back to it. A container restarts to migrate, so the guests that use its
 * storage are shut down meanwhile. The drained node records those, as it does for a deployment.
 */
export async function migrateDrainedGuest(
  request: DowntimeRequest,
  node: string,
  guest: GuestSummary,
  to: string,
): Promise<{ readonly done: string }> {
  const migrate = () => {
    request.reportProgress(guest.node, `migrating ${guest.vmid} to ${to}`)
    return migrateGuest(request, { guest, name: `guest ${guest.vmid}`, to })
  }
  const server = listStorageUsers(request.target).find(({ vmid }) => vmid === guest.vmid)
  const restart = guest.type === 'lxc' && guest.isRunning ? ', with a restart' : ''
  const done = `migrated ${to === node ? 'back ' : ''}to ${to}${restart}`
  if (server === undefined || listMigrationDependants(request, guest).length === 0) {
    await migrate()
    return { done }
  }

  const started = await withDependantsStopped(toContext(request), node, server.name, migrate)
  await waitUntilListed(request, node, started)
  return { done: started.length === 0 ? done : `${done}; shut down ${joinNames(started)} meanwhile` }
}

/** Returns `migration` with the guests that it shuts down in its description. */
export function addDependantsToMigration(
  request: DowntimeRequest,
  guest: GuestSummary,
  migration: GuestOperation,
): GuestOperation {
  const names = listMigrationDependants(request, guest)
  if (names.length === 0) return migration
  const title = `${migration.title}; the guests on its storage are shut down meanwhile: ${names.join(', ')}`
  const duration = addDurations([migration.duration, typicalTime('stopGuests'), typicalTime('startGuests')])
  return { ...migration, title, interrupts: names, duration }
}

/** Run this before anything else, because those guests would count as unhealthy, or as stopped on purpose. */
export async function planLeftDependantStart(request: DowntimeRequest, node: string): Promise<GuestOperation[]> {
  const hasClients = listStorageUsers(request.target).some(({ uses }) => uses !== undefined)
  if (!hasClients || !hostRunsProxmox(request, node)) return []
  const leftStopped = await readStoppedDependants(request.commands, node)
  if (leftStopped.length === 0 || (await hasStoppedServer(request, node, leftStopped))) return []
  const guests = `${joinNames(leftStopped)}, which an earlier run shut down for a migration`
  const operation: GuestOperation = {
    kind: 'start-left-dependants',
    subject: node,
    title: `start ${guests}`,
    done: `started ${guests}`,
    when: 'before-rollout',
    duration: typicalTime('startGuests'),
    run: async () => waitUntilListed(request, node, await startRecordedDependants(toContext(request), node)),
  }
  return [operation]
}

/**
 * If a deployment has left the dependants, the drain may have shut down their server since. Only the rest of this run
 * starts that server, so they stay recorded for the next deployment.
 */
async function hasStoppedServer(request: DowntimeRequest, node: string, left: readonly Dependant[]): Promise<boolean> {
  const needed = new Set(left.flatMap(({ storages }) => storages))
  const servers = listStorageUsers(request.target).filter(({ serves = [] }) => serves.some((id) => needed.has(id)))
  const vmids = toVmids(servers).filter((vmid) => left.every((each) => each.vmid !== vmid))
  for (const guest of await listGuestsOnNode(request.commands, node))
    if (vmids.includes(guest.vmid) && isStopped(await queryGuestPower(request.commands, guest))) return true
  return false
}

/** The following operations read the cluster's list, which can be ten seconds old. */
function waitUntilListed(request: DowntimeRequest, node: string, started: readonly Dependant[]): Promise<void> {
  const vmids = toVmids(started.filter((dependant) => dependant.node === undefined))
  const isLate = (guest: GuestSummary) => vmids.includes(guest.vmid) && !isSettled(guest) && !doesHaKeepStopped(guest)
  return waitForNoGuest(request, node, 'guests are not running again', 120, isLate)
}

function toContext(request: DowntimeRequest): Parameters<typeof withDependantsStopped>[0] {
  const report = (event: DeployEvent) => {
    if (event.kind === 'guest') request.reportProgress(event.host, event.detail)
  }
  const { commands, target, without, clock } = request
  return { run: { target, without, commands, clock, report } }
}

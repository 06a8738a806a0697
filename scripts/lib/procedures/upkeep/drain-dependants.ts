/** Stops the guests that lose a storage when a host goes down, and starts them again. */
import { findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { runsProxmox } from '../../../../renderers/renderer.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import {
  listRunningDependants,
  mergeDependants,
  startDependants,
  stopDependants,
  type Dependant,
} from '../../proxmox/guests/dependants.ts'
import type { PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { addLiveStorageUsers } from '../../proxmox/storage-users.ts'
import type { GuestOperation } from './guest-operations.ts'
import type { HostDowntimeRequest } from './request.ts'

/** Returns the request with the users of each storage as the nodes have them now. */
export async function refreshStorageUsers<Request extends HostDowntimeRequest>(request: Request): Promise<Request> {
  const { commands, target, without } = request
  return { ...request, target: await addLiveStorageUsers(commands, target, (node) => !without.includes(node)) }
}

/** Returns the guests that lose a storage while `guest` migrates. A VM keeps running, so it has none. */
export function listMigrationDependants(
  { target }: Pick<HostDowntimeRequest, 'target'>,
  { type, vmid }: Pick<PveClusterGuestSummary, 'type' | 'vmid'>,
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
  request: HostDowntimeRequest,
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

/** `listStayingVmids` is called when the operation runs, after the migrations. */
export function planDependantShutdown(
  node: string,
  listStayingVmids: () => readonly number[],
  record: DependantsRecord,
): GuestOperation {
  return {
    kind: 'stop-dependants',
    subject: node,
    title: 'shut down the guests that lose a storage',
    done: 'shut down the guests that lose a storage',
    when: 'before-rollout',
    duration: typicalTime('stopGuests'),
    async run(request) {
      // Installing packages and migrating guests may have taken hours.
      const dependants = await listDependantsToStop(
        await refreshStorageUsers(request),
        node,
        listStayingVmids(),
        record.recorded,
      )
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
function findClusterNode({ lab, without }: HostDowntimeRequest, host: string): string {
  return (
    [host, ...Object.keys(lab.hosts)].find((name) => runsProxmox(lab.hosts[name]) && !without.includes(name)) ?? host
  )
}

function joinNames(dependants: readonly Dependant[]): string {
  return dependants.map(({ name }) => name).join(', ')
}

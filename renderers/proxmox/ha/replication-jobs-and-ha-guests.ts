/**
 * Derives the candidate nodes, HA resources and replication jobs of the guests that enable failover with `survives`.
 */
import { serviceDefinition, type Host, type Lab } from '../../renderer.ts'
import type { PveHaDefinition } from '../definition-types.ts'
import { resolveGuestHardwareSpec, type GuestWithCreateOptions } from '../guests/guest-spec.ts'
import { selectGuestsByNameOrTag, type VmOrContainerHost } from '../guests/select-guests.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'
import { findUplinkNetwork } from '../../shared/network/guest-networks.ts'
import { diskKind, mountKind } from '../../shared/guests/disks.ts'
import { listGuestItems } from '../../shared/guests/keys.ts'
import { unique } from '../../shared/collections.ts'

export interface HaGuest {
  readonly host: VmOrContainerHost
  readonly lossMinutes: number
  /** The replication rate limit in MB/s. */
  readonly rate: number
  /** The storage of the guest's disks, or null if the lab does not specify it. */
  readonly storage: string | null
  /** `storage` and the storages of the additional disks, without duplicates. */
  readonly storages: readonly string[]
  /** The nodes that can run the guest, sorted. They have its storages and all its networks. */
  readonly nodes: readonly string[]
  /** True if the disks are on shared storage that all those nodes can access. */
  readonly isShared: boolean
}

/**
 * The replication interval must be shorter than the allowed data loss. The transfer itself and the wait for other
 * guests' jobs also add to that loss.
 */
const replicationIntervalsMinutes = [1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30] as const
/** Kept low, because corosync traffic may share the link. */
export const defaultReplicationRateMBps = 10

export function listHaGuests(lab: Lab): readonly HaGuest[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  if (service === null) return []
  return selectGuestsByNameOrTag(lab, Object.keys(lab.hosts)).flatMap((host) => {
    const { lossMinutes } = host.guest
    if (lossMinutes === undefined) return []
    const storage = diskStorageId(lab, host, service)
    const storages = listDiskStorages(host, storage)
    const definitions = storages.map((id) => service.storage?.[id])
    const placement = findGuestHaPlacementRule(host.name, service.ha)
    const nodes = proxmoxNodes(lab).filter(
      ({ name }) =>
        definitions.every((definition) => (definition?.nodes ?? [name]).includes(name)) &&
        (placement?.only !== true || Object.hasOwn(placement.nodes, name)) &&
        Object.keys(host.addresses).every((network) => findUplinkNetwork(lab, lab.hosts[name]!, network) !== null),
    )
    const names = nodes.map(({ name }) => name).toSorted()
    const rate = service.datacenter?.bandwidth ?? defaultReplicationRateMBps
    return [
      {
        host,
        lossMinutes,
        rate,
        storage,
        storages,
        nodes: names,
        isShared: storage !== null && definitions.every((each) => each !== undefined && isSharedStorage(each)),
      },
    ]
  })
}

/**
 * Returns the definition from services/proxmox.yaml, extended by HA resources and placements for the guests that set
 * `survives` in their own file.
 */
export function addHaGuestsToPveDefinition(lab: Lab, service: ProxmoxService): ProxmoxService {
  const eligible = listHaGuests(lab).filter(({ nodes }) => nodes.length > 0)
  if (eligible.length === 0) return service
  const { resources = {}, placement = {} } = service.ha ?? {}
  const addedResources = eligible.map(({ host }) => [host.name, resources[host.name] ?? {}] as const)
  // The placement is strict, because HA could otherwise choose a node without a replica, where the guest fails to start
  // (pve-ha-manager 5.2.0, Manager.pm). All nodes have equal priority, so that the guest stays where it was started.
  const addedPlacements = eligible
    .filter(({ host }) => findGuestHaPlacementRule(host.name, service.ha) === undefined)
    .map(({ host, nodes }) => {
      const equalPriorities = Object.fromEntries(nodes.map((name) => [name, 0]))
      return [`survives-${host.name}`, { guests: [host.name], nodes: equalPriorities, only: true }] as const
    })
  const ha = {
    resources: { ...resources, ...Object.fromEntries(addedResources) },
    placement: { ...placement, ...Object.fromEntries(addedPlacements) },
  }
  return { ...service, ha }
}

/**
 * Returns a guest's replication jobs as nodes, rate in MB/s and schedule: "pve1,pve2 rate=10 schedule=…". The guest's
 * own node is included, because replication reverses direction when the guest moves. Null if the guest is not
 * replicated.
 */
export function formatGuestReplicationJobs({ nodes, isShared, lossMinutes, rate }: HaGuest): string | null {
  if (isShared || nodes.length < 2) return null
  const interval = replicationIntervalsMinutes.findLast((minutes) => minutes <= lossMinutes / 2) ?? 1
  return `${nodes.join(',')} rate=${rate} schedule=*/${interval}`
}

export function findGuestHaPlacementRule(guest: string, ha: PveHaDefinition | undefined) {
  return Object.values(ha?.placement ?? {}).find(({ guests }) => guests.includes(guest))
}

/** Returns the storages of all the guest's disks. `first` is that of its first disk, if known. */
export function listDiskStorages({ guest }: Pick<Host, 'guest'>, first: string | null): readonly string[] {
  const additional = listGuestItems(guest?.create ?? {}, [diskKind, mountKind]).flatMap(({ storage }) => storage ?? [])
  return unique([...(first === null ? [] : [first]), ...additional])
}

function diskStorageId(lab: Lab, host: VmOrContainerHost, { ha }: ProxmoxService): string | null {
  const configured = ha?.resources[host.name]?.storage
  if (configured !== undefined) return configured
  return host.guest.create === undefined ? null : resolveGuestHardwareSpec(lab, host as GuestWithCreateOptions).storage
}

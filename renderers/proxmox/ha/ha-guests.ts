/** Derives the HA resources, placements, anti-affinity rules and replication jobs of the lab's guests. */
import type { Host, Lab } from '../../renderer.ts'
import {
  selectGuestsByNameOrTag,
  proxmoxService,
  listLabGuests,
  proxmoxNodeNames,
  type PveHaDefinition,
  type HaNodePlacementRule,
  type VmOrContainerHost,
} from '../definition.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'
import { findUplinkNetwork } from '../../shared/network/attachments.ts'
import { diskKind, mountKind } from '../../shared/guests/disks.ts'
import { listGuestItems } from '../../shared/guests/keys.ts'
import { unique, mapValues, filterValues } from '../../shared/collections.ts'
import { createPveSection, type PveConfigSection } from '../config-format.ts'
import { hasCreateOptions } from '../guests/guest-spec.ts'
import { resolveGuestStorage } from '../../shared/guests/storage-servers.ts'

/** A guest that enables failover with `survives`. */
export interface HaGuest {
  readonly host: VmOrContainerHost
  readonly lossMinutes: number
  /** The storage of the guest's disks, or null if the lab does not specify it. */
  readonly storage: string | null
  /** `storage` and the storages of the additional disks, without duplicates. */
  readonly storages: readonly string[]
  /** The nodes that can run the guest, sorted. They have its storages and all its networks. */
  readonly nodes: readonly string[]
  /**
   * The replication jobs as nodes, rate in MB/s and schedule: "pve1,pve2 rate=10 schedule=…". The guest's own node is
   * included, because replication reverses direction when the guest moves. Null if the guest is not replicated.
   */
  readonly replication: string | null
}

/**
 * The replication interval must be shorter than the allowed data loss. The transfer itself and the wait for other
 * guests' jobs also add to that loss.
 */
const replicationIntervalsMinutes = [1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30] as const
/** Kept low, because corosync traffic may share the link. */
export const defaultReplicationRateMBps = 10

export function listHaGuests(lab: Lab): readonly HaGuest[] {
  const service = proxmoxService(lab)
  if (service === null) return []
  return listLabGuests(lab).flatMap((host) => {
    const { lossMinutes } = host.guest
    if (lossMinutes === undefined) return []
    const storage = diskStorageId(lab, host, service)
    const storages = listDiskStorages(host, storage)
    const definitions = storages.map((id) => service.storage?.[id])
    const placement = findHaPlacement(host.name, service.ha)
    const canRunOn = (name: string) =>
      definitions.every((definition) => (definition?.nodes ?? [name]).includes(name)) &&
      (placement?.only !== true || Object.hasOwn(placement.nodes, name)) &&
      Object.keys(host.addresses).every((network) => findUplinkNetwork(lab, lab.hosts[name]!, network) !== null)
    const nodes = proxmoxNodeNames(lab).filter(canRunOn).toSorted()
    const isShared = storage !== null && definitions.every((each) => each !== undefined && isSharedStorage(each))
    const rate = service.datacenter?.bandwidth ?? defaultReplicationRateMBps
    const interval = replicationIntervalsMinutes.findLast((minutes) => minutes <= lossMinutes / 2) ?? 1
    const replication = isShared || nodes.length < 2 ? null : `${nodes.join(',')} rate=${rate} schedule=*/${interval}`
    return { host, lossMinutes, storage, storages, nodes, replication }
  })
}

/** Keyed by guest name. */
export function findReplicatedGuests(lab: Lab): ReadonlyMap<string, HaGuest> {
  const replicated = listHaGuests(lab).filter(({ replication }) => replication !== null)
  return new Map(replicated.map((guest) => [guest.host.name, guest]))
}

/**
 * Returns "ha" from services/proxmox.yaml, extended by HA resources and placements for the guests that set
 * `survives` in their own file.
 */
export function resolveHaDefinition(lab: Lab): PveHaDefinition | undefined {
  const ha = proxmoxService(lab)?.ha
  const eligible = listHaGuests(lab).filter(({ nodes }) => nodes.length > 0)
  if (eligible.length === 0) return ha
  const resources = { ...ha?.resources }
  const placement = { ...ha?.placement }
  for (const { host, nodes } of eligible) {
    resources[host.name] = ha?.resources[host.name] ?? {}
    if (findHaPlacement(host.name, ha) !== undefined) continue
    // The placement is strict, because HA could otherwise choose a node without a replica, where the guest fails to start
    // (pve-ha-manager 5.2.0, Manager.pm). All nodes have equal priority, so that the guest stays where it was started.
    const equalPriorities = Object.fromEntries(nodes.map((name) => [name, 0]))
    placement[`survives-${host.name}`] = { guests: [host.name], nodes: equalPriorities, only: true }
  }
  return { resources, placement }
}

export function findHaPlacement(guest: string, ha: PveHaDefinition | undefined): HaNodePlacementRule | undefined {
  return Object.values(ha?.placement ?? {}).find(({ guests }) => guests.includes(guest))
}

/** Returns the storages of all the guest's disks. `first` is that of its first disk, if known. */
export function listDiskStorages({ guest }: Pick<Host, 'guest'>, first: string | null): readonly string[] {
  const additional = listGuestItems(guest?.create ?? {}, [diskKind, mountKind]).flatMap(({ storage }) => storage ?? [])
  return unique([...(first === null ? [] : [first]), ...additional])
}

function diskStorageId(lab: Lab, host: VmOrContainerHost, { ha }: ProxmoxService): string | null {
  return ha?.resources[host.name]?.storage ?? (hasCreateOptions(host) ? resolveGuestStorage(lab, host) : null)
}

export function antiAffinityVmids(lab: Lab): Readonly<Record<string, readonly number[]>> {
  const rules = proxmoxService(lab)?.antiAffinity ?? {}
  return mapValues(rules, (names) => selectGuestsByNameOrTag(lab, names).map(({ guest }) => guest.vmid))
}

/**
 * Returns the rules that HA enforces, with only their HA guests. Proxmox VE 8 has no such rules, and 9 rejects a rule
 * with fewer than two resources (pve-ha-manager 5.2.0, Rules/ResourceAffinity.pm).
 */
export function listHaAntiAffinityRules(lab: Lab, ha: PveHaDefinition): Record<string, readonly string[]> {
  const service = proxmoxService(lab)
  if (service === null || service.version === 8) return {}
  const rules = mapValues(service.antiAffinity ?? {}, (names) => {
    const all = selectGuestsByNameOrTag(lab, names).map((host) => host.name)
    return all.filter((guest) => Object.hasOwn(ha.resources, guest))
  })
  return filterValues(rules, (guests) => guests.length > 1)
}

export type PveHaConfigSections = {
  readonly resources: readonly PveConfigSection[]
  /** HA groups on Proxmox VE 8, and HA rules on 9. */
  readonly placement: readonly PveConfigSection[]
  readonly version: ProxmoxService['version']
}

export function buildPveHaConfigSections(lab: Lab, { version }: ProxmoxService): PveHaConfigSections | null {
  const ha = resolveHaDefinition(lab)
  if (ha === undefined) return null
  const placements = Object.entries(ha.placement ?? {})
  const resources = Object.entries(ha.resources).map(([name, { state, restarts, relocations }]) => {
    const [type = '', id = ''] = haResourceId(lab, name).split(':')
    const group = version === 8 ? placements.find(([, { guests }]) => guests.includes(name))?.[0] : null
    return createPveSection(type, id, { group, max_relocate: relocations, max_restart: restarts, state })
  })
  const formatIds = (guests: readonly string[]) => {
    const ids = guests.map((guest) => haResourceId(lab, guest))
    return ids.toSorted().join(',')
  }
  const placement = placements.map(([name, rule]) => {
    const nodes = formatNodePriorities(rule.nodes)
    if (version === 8) return createPveSection('group', name, { nodes, restricted: rule.only })
    return createPveSection('node-affinity', name, { nodes, resources: formatIds(rule.guests), strict: rule.only })
  })
  for (const [name, guests] of Object.entries(listHaAntiAffinityRules(lab, ha)))
    placement.push(createPveSection('resource-affinity', name, { affinity: 'negative', resources: formatIds(guests) }))
  return { version, resources, placement }
}

/** A node without a priority has the lowest one (pve-ha-manager, NodeAffinity.pm). */
function formatNodePriorities(nodes: HaNodePlacementRule['nodes']): string {
  return Object.entries(nodes)
    .map(([name, priority]) => (priority === 0 ? name : `${name}:${priority}`))
    .join(',')
}

/** Returns an ID such as "vm:106" or "ct:107". */
export function haResourceId(lab: Lab, name: string): string {
  const guest = lab.hosts[name]?.guest
  return `${guest?.type === 'vm' ? 'vm' : 'ct'}:${guest?.vmid}`
}

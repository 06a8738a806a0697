/** Models where guests can run after a failure, and what their disks depend on. */
import {
  clusterFilesystemId,
  hostLabPath,
  serviceLabPath,
  type FailoverPolicy,
  type Lab,
  type FailoverGuest,
  type PerHost,
  type Id,
} from '../../renderer.ts'
import { listGuestsWithCreateOptions, resolveGuestHardwareSpec, isCreatedOnProxmox } from '../guests/guest-spec.ts'
import { resolveGuestStorage } from '../../shared/guests/storage-servers.ts'
import { isSharedStorage } from '../storage.ts'
import { unique, filterValues } from '../../shared/collections.ts'
import { proxmoxNodeNames, proxmoxService, type HaNodePlacementRule, type PveStorageDefinition } from '../definition.ts'
import {
  listHaAntiAffinityRules,
  haResourceId,
  findHaPlacement,
  listDiskStorages,
  listHaGuests,
  resolveHaDefinition,
} from './ha-guests.ts'

/** The memory that Proxmox VE needs without any guests (pve-docs, "System Requirements"). */
export const proxmoxReservedMemoryMiB = 2048

/**
 * Models what HA does when a node fails. The default scheduler counts guests and ignores memory (pve-ha-manager,
 * Manager.pm select_service_node; Usage/Basic.pm). The watchdog resets a node that runs an HA guest and loses quorum.
 * This model matched Proxmox's own simulator (pve-ha-manager 5.2.0) for 34 of 34 guests in 15 random clusters.
 */
export function haFailoverPolicy(lab: Lab): FailoverPolicy | null {
  const ha = resolveHaDefinition(lab)
  if (ha === undefined) return null
  const nodes = proxmoxNodeNames(lab)
  const started = Object.keys(filterValues(ha.resources, ({ state = 'started' }) => state === 'started'))
  // The HA manager processes guests in order of resource ID.
  const ordered = started.toSorted((a, b) => (haResourceId(lab, a) < haResourceId(lab, b) ? -1 : 1))
  const haGuestsByName = new Map(listHaGuests(lab).map((haGuest) => [haGuest.host.name, haGuest]))
  const antiAffinity = Object.values(listHaAntiAffinityRules(lab, ha))
  const guests = ordered.map((guest): FailoverGuest => {
    const keptApart = antiAffinity.filter((names) => names.includes(guest)).flat()
    const base: FailoverGuest = {
      guest,
      ranks: rankNodes(nodes, findHaPlacement(guest, ha)),
      disks: findNodesWithDisks(lab, guest, nodes),
      at: serviceLabPath('proxmox', 'ha', 'resources', guest),
      disksAt: serviceLabPath('proxmox', 'ha', 'resources', guest, 'storage'),
      ...(keptApart.length > 0 && { apartFrom: keptApart.filter((name) => name !== guest) }),
      ...(findHaPlacement(guest, proxmoxService(lab)?.ha)?.only === true && { hasListedNodes: true }),
    }
    const haGuest = haGuestsByName.get(guest)
    if (haGuest === undefined) return base
    const at = hostLabPath(haGuest.host, 'survives')
    if (haGuest.replication === null) return { ...base, at }
    return { ...base, disks: haGuest.nodes, lossMinutes: haGuest.lossMinutes, at, disksAt: at }
  })
  const needs = Object.fromEntries(nodes.map((name) => [name, clusterFilesystemId(name)]))
  return { guests, needs, ownMemoryMiB: proxmoxReservedMemoryMiB, guestMemoryMiB: listDefaultMemory(lab) }
}

/** Nodes that the placement does not list come last, or are excluded if it has `only: true`. */
function rankNodes(nodes: readonly string[], rule: HaNodePlacementRule | undefined): FailoverGuest['ranks'] {
  if (rule === undefined) return [nodes]
  const priorities = unique(Object.values(rule.nodes)).toSorted((a, b) => b - a)
  const listed = priorities.map((priority) => Object.keys(rule.nodes).filter((name) => rule.nodes[name] === priority))
  const others = nodes.filter((name) => !Object.hasOwn(rule.nodes, name))
  return rule.only === true || others.length === 0 ? listed : [...listed, others]
}

/** Null if the lab does not define all the guest's storages. */
function findNodesWithDisks(lab: Lab, guest: string, nodes: readonly string[]): readonly string[] | null {
  const first = findFirstStorage(lab, guest)
  if (first === null) return null
  const host = lab.hosts[guest]!
  const storages = listDiskStorages(host, first).map((id) => proxmoxService(lab)?.storage?.[id])
  if (!storages.every((each) => each !== undefined)) return null
  const home = host.guest?.node
  return nodes.filter((node) =>
    storages.every((each) => (isSharedStorage(each) ? (each.nodes ?? nodes).includes(node) : node === home)),
  )
}

function findFirstStorage(lab: Lab, guest: string): string | null {
  const host = lab.hosts[guest]
  const created = host !== undefined && isCreatedOnProxmox(lab, host) ? resolveGuestStorage(lab, host) : null
  return proxmoxService(lab)?.ha?.resources[guest]?.storage ?? created
}

/** A guest's own node, followed by the others that HA may start it on and that have its disks. */
export function listPossibleNodes(home: string, ha: FailoverGuest | undefined): readonly string[] {
  const others = ha?.ranks.flat().filter((node) => ha.disks?.includes(node) !== false) ?? []
  return unique([home, ...others])
}

/** A clone has the memory of its template, and an existing guest its own. */
export function listDefaultMemory(lab: Lab): PerHost<number> {
  const guests = listGuestsWithCreateOptions(lab).filter(
    ({ memoryMiB, guest: { create } }) => (memoryMiB ?? create.clone) === undefined && create.existing !== true,
  )
  return Object.fromEntries(guests.map((guest) => [guest.name, resolveGuestHardwareSpec(lab, guest).memoryMiB]))
}

/** Returns Ceph's groups for each guest with a disk in a pool of the nodes' own cluster. */
export function listCephGroupsByGuest(lab: Lab): PerHost<readonly Id[]> {
  const pools = Object.keys(filterValues(proxmoxService(lab)?.storage ?? {}, isLocalCephPool))
  if (pools.length === 0) return {}
  const guests = Object.values(lab.hosts).filter((host) =>
    listDiskStorages(host, findFirstStorage(lab, host.name)).some((id) => pools.includes(id)),
  )
  return Object.fromEntries(guests.map(({ name }) => [name, ['ceph.monitors', 'ceph.data']]))
}

/** A pool of a cluster elsewhere lists that cluster's monitors. An `existing` pool is assumed to be local. */
function isLocalCephPool({ rbd, existing }: PveStorageDefinition): boolean {
  return existing === 'rbd' || (rbd !== undefined && !('monitors' in rbd))
}

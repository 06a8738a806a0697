import {
  clusterFilesystemId,
  hostLabPath,
  serviceDefinition,
  serviceLabPath,
  type FailoverPolicy,
  type Lab,
  type FailoverGuest,
  type PerHost,
} from '../../renderer.ts'
import type { PveHaDefinition } from '../definition-types.ts'
import { listGuestsWithCreateOptions, resolveGuestHardwareSpec } from '../guests/guest-spec.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'
import { unique } from '../../shared/collections.ts'
import { listHaAntiAffinityRules } from './anti-affinity.ts'
import { haResourceId } from './ha-settings.ts'
import {
  formatGuestReplicationJobs,
  findGuestHaPlacementRule,
  listDiskStorages,
  listHaGuests,
  addHaGuestsToPveDefinition,
  type HaGuest,
} from './replication-jobs-and-ha-guests.ts'

/** The memory that Proxmox VE needs without any guests (pve-docs, "System Requirements"). */
export const proxmoxReservedMemoryMiB = 2048

/**
 * Models what HA does when a node fails. The default scheduler counts guests and ignores memory (pve-ha-manager,
 * Manager.pm select_service_node; Usage/Basic.pm). The watchdog resets a node that runs an HA guest and loses quorum.
 * This model matched Proxmox's own simulator (pve-ha-manager 5.2.0) for 34 of 34 guests in 15 random clusters.
 */
export function haFailoverPolicy(lab: Lab): FailoverPolicy | null {
  const definition = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  const service = definition === null ? null : addHaGuestsToPveDefinition(lab, definition)
  if (service?.ha === undefined) return null
  const nodes = proxmoxNodes(lab).map(({ name }) => name)
  const started = Object.entries(service.ha.resources).filter(([, { state = 'started' }]) => state === 'started')
  // The HA manager processes guests in order of resource ID.
  const ordered = started
    .map(([name]) => name)
    .toSorted((a, b) => (haResourceId(lab, a) < haResourceId(lab, b) ? -1 : 1))
  const storageByGuest = new Map(
    listGuestsWithCreateOptions(lab).map((guest) => [guest.name, resolveGuestHardwareSpec(lab, guest).storage]),
  )
  const haGuestsByName = new Map(listHaGuests(lab).map((haGuest) => [haGuest.host.name, haGuest]))
  const antiAffinity = listHaAntiAffinityRules(lab, service.ha.resources)
  return {
    guests: ordered.map((guest) => {
      const antiAffinityGuests = antiAffinity.flatMap(({ guests }) => (guests.includes(guest) ? guests : []))
      const base: FailoverGuest = {
        ...failoverGuest(lab, guest, nodes, service, storageByGuest.get(guest)),
        ...(antiAffinityGuests.length === 0 ? {} : { apartFrom: antiAffinityGuests.filter((name) => name !== guest) }),
        ...(findGuestHaPlacementRule(guest, definition?.ha)?.only === true ? { hasListedNodes: true } : {}),
      }
      const haGuest = haGuestsByName.get(guest)
      return haGuest === undefined ? base : withReplication(base, haGuest)
    }),
    needs: Object.fromEntries(nodes.map((name) => [name, clusterFilesystemId(name)])),
    ownMemoryMiB: proxmoxReservedMemoryMiB,
    guestMemoryMiB: listDefaultMemory(lab),
  }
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

function failoverGuest(
  lab: Lab,
  guest: string,
  nodes: readonly string[],
  { ha, storage = {} }: Pick<ProxmoxService, 'ha' | 'storage'>,
  defaultStorage: string | undefined,
): FailoverGuest {
  const at = serviceLabPath('proxmox', 'ha', 'resources', guest)
  const id = ha?.resources[guest]?.storage ?? defaultStorage
  const storages = id === undefined ? [undefined] : listDiskStorages(lab.hosts[guest]!, id).map((each) => storage[each])
  const home = lab.hosts[guest]?.guest?.node ?? ''
  const hasDisks = (node: string) =>
    storages.every((each) => (isSharedStorage(each!) ? (each!.nodes ?? nodes).includes(node) : node === home))
  return {
    guest,
    ranks: rankNodes(guest, nodes, ha?.placement),
    disks: storages.includes(undefined) ? null : nodes.filter(hasDisks),
    at,
    disksAt: { ...at, path: [...at.path, 'storage'] },
  }
}

/** Adds the replica nodes and the maximum data loss of a guest that sets `survives`. */
function withReplication(base: FailoverGuest, haGuest: HaGuest): FailoverGuest {
  const at = hostLabPath(haGuest.host, 'survives')
  if (formatGuestReplicationJobs(haGuest) === null) return { ...base, at }
  return { ...base, disks: haGuest.nodes, lossMinutes: haGuest.lossMinutes, at, disksAt: at }
}

/** Nodes that the placement does not list come last, or are excluded if it has `only: true`. */
function rankNodes(
  guest: string,
  nodes: readonly string[],
  placement: PveHaDefinition['placement'] = {},
): FailoverGuest['ranks'] {
  const rule = Object.values(placement).find(({ guests }) => guests.includes(guest))
  if (rule === undefined) return [nodes]
  const priorities = unique(Object.values(rule.nodes)).toSorted((a, b) => b - a)
  const listed = priorities.map((priority) => Object.keys(rule.nodes).filter((name) => rule.nodes[name] === priority))
  const others = nodes.filter((name) => !Object.hasOwn(rule.nodes, name))
  return rule.only === true || others.length === 0 ? listed : [...listed, others]
}

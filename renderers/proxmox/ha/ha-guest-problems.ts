/** Reports guests that set `survives` but could not fail over to another node. */
import {
  warningFinding,
  hostLabPath,
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { proxmoxReservedMemoryMiB } from './failover.ts'
import { selectGuests } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { storageType } from '../storage.ts'
import { replicationJobs, findHaPlacement, haGuests, type HaGuest } from './replication-jobs-and-ha-guests.ts'

const secondGuestHint = 'or run a second guest beside it, for what copies its data itself (DNS, LDAP, etcd, a database)'

export function haGuestProblems(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  if (service === null) {
    return selectGuests(lab, Object.keys(lab.hosts)).flatMap((host) => {
      if (host.guest.lossMinutes === undefined) return []
      const message = `${host.name} is to be started on another node by Proxmox VE, which the lab does not run as a service`
      const help = 'add services/proxmox.yaml with the line  version: 9'
      return [keyErrorFinding('survives-without-service', hostLabPath(host, 'survives'), message, help)]
    })
  }
  const all = haGuests(lab)
  const errors = all.flatMap((haGuest) => failoverProblems(haGuest, service))
  return errors.length > 0 ? errors : [...all.slice(0, 1).map(() => watchdogWarning(all)), ...memoryWarnings(lab, all)]
}

function failoverProblems(haGuest: HaGuest, { ha, storage = {} }: ProxmoxService): readonly Finding[] {
  const { host, nodes, isShared } = haGuest
  const at = hostLabPath(host, 'survives')
  const placement = findHaPlacement(host.name, ha)
  if (placement !== undefined && placement.only !== true) {
    const message = `HA may start ${host.name} on any node, also where there is no copy of its disks`
    return [
      errorFinding('survives-anywhere', at, message, 'add  only: true  to its placement in services/proxmox.yaml'),
    ]
  }
  const diskStorage = haGuest.storage === null ? undefined : storage[haGuest.storage]
  if (haGuest.storage !== null && diskStorage === undefined) {
    const message = `the disks of ${host.name} are on "${haGuest.storage}", which is not in services/proxmox.yaml, so quorate cannot tell whether they need replication`
    const help = `add it under "storage" with its type, for example  ${haGuest.storage}: { existing: zfspool, content: [images, rootdir] }`
    return [errorFinding('survives-on-unknown-storage', at, message, help)]
  }
  const isAvailableElsewhere = isShared || diskStorage === undefined || storageType(diskStorage) === 'zfspool'
  if (!isAvailableElsewhere) {
    const message = `the disks of ${host.name} are on "${haGuest.storage}", and Proxmox VE copies disks to other nodes only from ZFS to ZFS`
    const help = `put them on a storage with  zfspool:  or on one that all nodes share, ${secondGuestHint}`
    return [errorFinding('survives-without-copies', at, message, help)]
  }
  if (nodes.length > 1) return []
  const message = `${nodes.length === 0 ? 'no node' : `only ${nodes[0]}`} has the storage and all networks of ${host.name}, so no other can start it`
  return [
    errorFinding(
      'survives-nowhere',
      at,
      message,
      `give another node the same storage and networks, ${secondGuestHint}`,
    ),
  ]
}

/**
 * HA ignores memory, and its choice of node depends on where guests currently run. Every candidate node therefore needs
 * enough free memory.
 */
function memoryWarnings(lab: Lab, all: readonly HaGuest[]): readonly Finding[] {
  const used = new Map<string, number>()
  for (const { guest, memoryMiB = 0 } of Object.values(lab.hosts))
    if (guest !== null) used.set(guest.node, (used.get(guest.node) ?? 0) + memoryMiB)
  return all.flatMap(({ host, nodes }) => {
    const freeMemory = (node: string) =>
      (lab.hosts[node]?.memoryMiB ?? Infinity) - proxmoxReservedMemoryMiB - (used.get(node) ?? 0)
    const full = nodes.filter((node) => node !== host.guest.node && freeMemory(node) < (host.memoryMiB ?? 0))
    if (full.length === 0) return []
    const message = `HA may start ${host.name} on ${full.join(', ')}, where there is not enough memory left for it`
    const help = 'make room there, or name the other nodes in a placement with  only: true  in services/proxmox.yaml'
    return [warningFinding('survives-without-memory', hostLabPath(host, 'survives'), message, help)]
  })
}

/** watchdog-mux stops feeding the watchdog after 60 s, and the kernel resets the node 10 s later (pve-ha-manager). */
function watchdogWarning(all: readonly HaGuest[]): Finding {
  const names = all.map(({ host }) => host.name).join(', ')
  const replicated = all.filter((haGuest) => replicationJobs(haGuest) !== null)
  const replicationNote =
    replicated.length === 0 ? '' : ' The first copies may take hours, and until then a dead node takes them along.'
  const message = `HA looks after ${names}, which turns on the watchdog: a node that runs ${all.length === 1 ? 'it' : 'one of them'} and has no quorum for a minute is reset, with all its guests`
  const help = `give corosync two links that do not fail together. The first deployment needs 14 days in which it lost no node, or --accept-outage watchdog.${replicationNote}`
  return warningFinding('survives-by-watchdog', hostLabPath(all[0]!.host, 'survives'), message, help)
}

/** Reports guests that set `survives` but could not fail over to another node. */
import {
  warningFinding,
  hostLabPath,
  errorFinding,
  keyErrorFinding,
  listGuestNodeTies,
  serviceDefinition,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { cdromKind } from '../../shared/guests/devices.ts'
import { listGuestItems } from '../../shared/guests/keys.ts'
import { proxmoxReservedMemoryMiB, listDefaultMemory } from './failover.ts'
import { selectGuestsByNameOrTag } from '../guests/select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage, pveStorageType } from '../storage.ts'
import { findGuestHaPlacementRule, listHaGuests, type HaGuest } from './replication-jobs-and-ha-guests.ts'
import { findWatchdogRisk } from './watchdog-problems.ts'

const secondGuestHint = 'or run a second guest if the application replicates its own data (DNS, LDAP, etcd, a database)'

export function validateGuestsCanFailOver(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<ProxmoxService>(lab, 'proxmox')
  if (service === null) {
    return selectGuestsByNameOrTag(lab, Object.keys(lab.hosts)).flatMap((host) => {
      if (host.guest.lossMinutes === undefined) return []
      const message = `${host.name} has "survives", which requires the proxmox service for HA`
      const help = 'add services/proxmox.yaml with the line  version: 9'
      return [keyErrorFinding('survives-without-service', hostLabPath(host, 'survives'), message, help)]
    })
  }
  const all = listHaGuests(lab)
  const errors = all.flatMap((haGuest) => failoverProblems(haGuest, service))
  return errors.length > 0
    ? errors
    : [
        ...all
          .slice(0, 1)
          .flatMap(({ host }) => findWatchdogRisk(lab, 'survives-by-watchdog', hostLabPath(host, 'survives'))),
        ...memoryWarnings(lab, all),
        ...all.flatMap((each) => [...mappingWarnings(each, service), ...isoWarnings(each, service)]),
      ]
}

function failoverProblems(haGuest: HaGuest, { ha, storage = {} }: ProxmoxService): readonly Finding[] {
  const { host, nodes } = haGuest
  const at = hostLabPath(host, 'survives')
  const placement = findGuestHaPlacementRule(host.name, ha)
  if (placement !== undefined && placement.only !== true) {
    const message = `HA may start ${host.name} on any node, including nodes that do not have its disks`
    return [
      errorFinding('survives-anywhere', at, message, 'add  only: true  to its placement in services/proxmox.yaml'),
    ]
  }
  const tie = listGuestNodeTies(host).find(({ isMapped }) => !isMapped)
  if (tie !== undefined) {
    const message = `${host.name} cannot fail over, because ${tie.what} ties it to ${host.guest.node}`
    return [errorFinding('survives-tied-to-node', at, message, `${tie.help}, or remove "survives"`)]
  }
  for (const id of haGuest.storages) {
    const diskStorage = storage[id]
    const disks = id === haGuest.storage ? 'the disks' : 'additional disks'
    if (diskStorage === undefined) {
      const message = `${disks} of ${host.name} are on "${id}", which is not in services/proxmox.yaml, so quorate cannot tell whether they need replication`
      const help = `add it under "storage" with its type, for example  ${id}: { existing: zfspool, content: [images, rootdir] }`
      return [errorFinding('survives-on-unknown-storage', at, message, help)]
    }
    if (!isSharedStorage(diskStorage) && pveStorageType(diskStorage) !== 'zfspool') {
      const message = `${disks} of ${host.name} are on "${id}", but Proxmox VE can only replicate disks on ZFS`
      const help = `move them to a  zfspool:  storage or to shared storage, ${secondGuestHint}`
      return [errorFinding('survives-without-copies', at, message, help)]
    }
  }
  if (nodes.length > 1) return []
  const message = `${nodes.length === 0 ? 'no node' : `only ${nodes[0]}`} has the storage and all the networks that ${host.name} needs, so failover is impossible`
  return [
    errorFinding(
      'survives-nowhere',
      at,
      message,
      `give another node the same storage and networks, ${secondGuestHint}`,
    ),
  ]
}

function isoWarnings({ host }: HaGuest, { storage = {} }: ProxmoxService): readonly Finding[] {
  return listGuestItems(host.guest.create ?? {}, [cdromKind]).flatMap(({ storage: id, path = [] }) => {
    const found = storage[id ?? '']
    if (id === undefined || (found !== undefined && isSharedStorage(found))) return []
    const message = `${host.name} cannot migrate with this ISO, and starts only on nodes that have the file`
    return [
      warningFinding('survives-with-iso', hostLabPath(host, ...path), message, 'write none, or use a shared storage'),
    ]
  })
}

/** The mapping is not in the lab, so only the administrator knows which nodes have the device. */
function mappingWarnings({ host, nodes }: HaGuest, { ha }: ProxmoxService): readonly Finding[] {
  const [tie] = listGuestNodeTies(host)
  if (tie === undefined || findGuestHaPlacementRule(host.name, ha) !== undefined) return []
  const message = `HA may start ${host.name} on any of ${nodes.join(', ')}, but it starts only on nodes that have ${tie.what}`
  return [warningFinding('survives-with-mapping', hostLabPath(host, 'survives'), message, tie.help)]
}

/**
 * HA ignores memory, and its choice of node depends on where guests currently run. Every candidate node therefore needs
 * enough free memory.
 */
function memoryWarnings(lab: Lab, all: readonly HaGuest[]): readonly Finding[] {
  if (all.length === 0) return []
  const [used, defaults] = [new Map<string, number>(), new Map(Object.entries(listDefaultMemory(lab)))]
  for (const { name, guest, memoryMiB = defaults.get(name) ?? 0 } of Object.values(lab.hosts))
    if (guest !== null) used.set(guest.node, (used.get(guest.node) ?? 0) + memoryMiB)
  return all.flatMap(({ host, nodes }) => {
    const freeMemory = (node: string) =>
      (lab.hosts[node]?.memoryMiB ?? Infinity) - proxmoxReservedMemoryMiB - (used.get(node) ?? 0)
    const full = nodes.filter(
      (node) => node !== host.guest.node && freeMemory(node) < (host.memoryMiB ?? defaults.get(host.name) ?? 0),
    )
    if (full.length === 0) return []
    const message = `HA may start ${host.name} on ${full.join(', ')}, where there is not enough free memory for it`
    const help =
      'free up memory there, or list the other nodes in a placement with  only: true  in services/proxmox.yaml'
    return [warningFinding('survives-without-memory', hostLabPath(host, 'survives'), message, help)]
  })
}

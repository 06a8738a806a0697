/** Guests that are to live on when their node dies, and could not. */
import { doubt, hostPlace, mistake, mistakenKey, serviceOf, type Finding, type Lab } from '../../renderer.ts'
import { ownMemoryMiB } from './failover.ts'
import { guestsOf } from '../guests/guests-of.ts'
import type { ProxmoxService } from '../schema.ts'
import { storageType } from '../storage.ts'
import { copiesOf, placementOf, survivors, type Survivor } from './survivors.ts'

const second = 'or run a second guest beside it, for what copies its data itself (DNS, LDAP, etcd, a database)'

export function survivorProblems(lab: Lab): readonly Finding[] {
  const service = serviceOf<ProxmoxService>(lab, 'proxmox')
  if (service === null) {
    return guestsOf(lab, Object.keys(lab.hosts)).flatMap((host) => {
      if (host.guest.lossMinutes === undefined) return []
      const message = `${host.name} is to be started on another node by Proxmox VE, which the lab does not run as a service`
      const help = 'add services/proxmox.yaml with the line  version: 9'
      return [mistakenKey('survives-without-service', hostPlace(host, 'survives'), message, help)]
    })
  }
  const all = survivors(lab)
  const found = all.flatMap((survivor) => problemOf(survivor, service))
  return found.length > 0 ? found : [...all.slice(0, 1).map(() => watchdog(all)), ...lackOfMemory(lab, all)]
}

function problemOf(survivor: Survivor, { ha, storage = {} }: ProxmoxService): readonly Finding[] {
  const { host, nodes, isShared } = survivor
  const at = hostPlace(host, 'survives')
  const placed = placementOf(host.name, ha)
  if (placed !== undefined && placed.only !== true) {
    const message = `HA may start ${host.name} on any node, also where there is no copy of its disks`
    return [mistake('survives-anywhere', at, message, 'add  only: true  to its placement in services/proxmox.yaml')]
  }
  const where = survivor.storage === null ? undefined : storage[survivor.storage]
  if (survivor.storage !== null && where === undefined) {
    const message = `the disks of ${host.name} are on "${survivor.storage}", which is not in services/proxmox.yaml, so quorate cannot tell whether they need replication`
    const help = `add it under "storage" with its type, for example  ${survivor.storage}: { existing: zfspool, content: [images, rootdir] }`
    return [mistake('survives-on-unknown-storage', at, message, help)]
  }
  const isCopied = isShared || where === undefined || storageType(where) === 'zfspool'
  if (!isCopied) {
    const message = `the disks of ${host.name} are on "${survivor.storage}", and Proxmox VE copies disks to other nodes only from ZFS to ZFS`
    const help = `put them on a storage with  zfspool:  or on one that all nodes share, ${second}`
    return [mistake('survives-without-copies', at, message, help)]
  }
  if (nodes.length > 1) return []
  const message = `${nodes.length === 0 ? 'no node' : `only ${nodes[0]}`} has the storage and all networks of ${host.name}, so no other can start it`
  return [mistake('survives-nowhere', at, message, `give another node the same storage and networks, ${second}`)]
}

/** HA does not look at memory, and which node it takes depends on where guests have moved: so each that it may take needs the room. */
function lackOfMemory(lab: Lab, all: readonly Survivor[]): readonly Finding[] {
  const used = new Map<string, number>()
  for (const { guest, memoryMiB = 0 } of Object.values(lab.hosts))
    if (guest !== null) used.set(guest.node, (used.get(guest.node) ?? 0) + memoryMiB)
  return all.flatMap(({ host, nodes }) => {
    const left = (node: string) => (lab.hosts[node]?.memoryMiB ?? Infinity) - ownMemoryMiB - (used.get(node) ?? 0)
    const full = nodes.filter((node) => node !== host.guest.node && left(node) < (host.memoryMiB ?? 0))
    if (full.length === 0) return []
    const message = `HA may start ${host.name} on ${full.join(', ')}, where there is not enough memory left for it`
    const help = 'make room there, or name the other nodes in a placement with  only: true  in services/proxmox.yaml'
    return [doubt('survives-without-memory', hostPlace(host, 'survives'), message, help)]
  })
}

/** watchdog-mux stops feeding after 60 s, and the kernel's watchdog waits 10 s more (pve-ha-manager). */
function watchdog(all: readonly Survivor[]): Finding {
  const names = all.map(({ host }) => host.name).join(', ')
  const copied = all.filter((survivor) => copiesOf(survivor) !== null)
  const more =
    copied.length === 0 ? '' : ' The first copies may take hours, and until then a dead node takes them along.'
  const message = `HA looks after ${names}, which turns on the watchdog: a node that runs ${all.length === 1 ? 'it' : 'one of them'} and has no quorum for a minute is reset, with all its guests`
  const help = `give corosync two links that do not fail together. The first deployment needs 14 days in which it lost no node, or --accept-outage watchdog.${more}`
  return doubt('survives-by-watchdog', hostPlace(all[0]!.host, 'survives'), message, help)
}

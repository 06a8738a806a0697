/** Validates HA resources, placements and anti-affinity rules, and whether guests with `survives` can fail over. */
import { hostLabPath, listGuestNodeTies, setDifference, type Lab, type Host } from '../../renderer.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import type { ProxmoxService } from '../schema.ts'
import {
  selectGuestsByNameOrTag,
  listLabGuests,
  proxmoxNodeNames,
  listGuestNamesAndTags,
  proxmoxService,
  type PveHaDefinition,
  type VmOrContainerHost,
} from '../definition.ts'
import { inflect } from '../../shared/words.ts'
import { unique } from '../../shared/collections.ts'
import { cdromKind } from '../../shared/guests/devices.ts'
import { listGuestItems } from '../../shared/guests/keys.ts'
import { isSharedStorage, pveStorageType } from '../storage.ts'
import { collectFindings, type Reporter } from '../../shared/model/findings.ts'
import { checkWatchdog } from './watchdog.ts'
import { resolveHaDefinition, findHaPlacement, listHaGuests, type HaGuest } from './ha-guests.ts'
import { proxmoxReservedMemoryMiB, listDefaultMemory } from './failover.ts'

export function checkHaDefinition(report: Reporter, { ha, storage = {} }: ProxmoxService, lab: Lab): void {
  if (ha === undefined) return
  const guests = listLabGuests(lab).map(({ name }) => name)
  for (const name of setDifference(Object.keys(ha.resources), guests)) {
    const help = formatDidYouMean(name, guests, 'guest')
    report.at('resources', name).keyError('unknown-guest', `there is no guest "${name}"`, help)
  }
  for (const [name, { storage: id }] of Object.entries(ha.resources)) {
    if (id === undefined || Object.hasOwn(storage, id)) continue
    const help = formatDidYouMean(id, Object.keys(storage), 'storage in services/proxmox.yaml')
    report.at('resources', name, 'storage').error('unknown-storage', `there is no storage "${id}"`, help)
  }
  checkPlacements(report.at('placement'), ha, proxmoxNodeNames(lab))
  checkWatchdog(report.at('resources'), lab, 'ha-arms-watchdog')
}

function checkPlacements(report: Reporter, ha: PveHaDefinition, nodeNames: readonly string[]): void {
  const placementByGuest = new Map<string, string>()
  for (const [placement, { guests, nodes }] of Object.entries(ha.placement ?? {})) {
    for (const [index, name] of guests.entries()) {
      const item = report.at(placement, 'guests', index)
      if (!Object.hasOwn(ha.resources, name)) {
        const help = formatDidYouMean(name, Object.keys(ha.resources), 'guest under "resources"')
        item.error('placed-without-ha', `"${name}" is not an HA resource, so it cannot have a placement`, help)
      } else if (placementByGuest.has(name)) {
        const message = `${name} is already in the placement "${placementByGuest.get(name)}", and Proxmox VE uses only one placement per guest`
        item.error('placed-twice', message, 'list the guest in only one of the two placements')
      }
      placementByGuest.set(name, placement)
    }
    for (const name of setDifference(Object.keys(nodes), nodeNames)) {
      const help = formatDidYouMean(name, nodeNames, 'node')
      report.at(placement, 'nodes', name).keyError('unknown-node', `there is no Proxmox VE node "${name}"`, help)
    }
  }
}

/**
 * Reports anti-affinity rules that cannot hold. If HA finds a rule infeasible, it ignores that rule and the placements
 * of all its guests (pve-ha-manager 5.2.0, Rules.pm).
 */
export function checkAntiAffinity(report: Reporter, { antiAffinity, version }: ProxmoxService, lab: Lab): void {
  if (antiAffinity === undefined) return
  const ha = resolveHaDefinition(lab)
  const known = listGuestNamesAndTags(lab)
  for (const [rule, names] of Object.entries(antiAffinity)) {
    const unknown = [...names.entries()].filter(([, name]) => !known.includes(name))
    for (const [index, name] of unknown) {
      const help = formatDidYouMean(name, known, 'guest')
      report.at(rule, index).error('unknown-guest', `there is no guest and no tag "${name}"`, help)
    }
    if (unknown.length > 0) continue
    const guests = selectGuestsByNameOrTag(lab, names)
    const errors = collectFindings(report.at(rule).location, (item) => checkHomeNodes(item, rule, guests, lab))
    report.add(errors)
    if (errors.length === 0 && ha !== undefined) checkRuleUnderHa(report.at(rule), rule, guests, ha, version)
  }
}

type Guests = readonly VmOrContainerHost[]

function checkHomeNodes(report: Reporter, rule: string, guests: Guests, lab: Lab): void {
  const nodes = proxmoxNodeNames(lab)
  if (guests.length > nodes.length) {
    const message = `the rule "${rule}" keeps ${guests.length} guests apart, but the lab has only ${nodes.length} Proxmox VE ${inflect(nodes, 'node')}`
    return report.error('anti-affinity-too-few-nodes', message, 'remove guests from the rule, or add nodes')
  }
  const free = nodes.find((node) => guests.every(({ guest }) => guest.node !== node))
  for (const host of guests) {
    const first = guests.find(({ guest }) => guest.node === host.guest.node)!
    if (first === host) continue
    const message = `${first.name} and ${host.name} are both on ${host.guest.node}, but the rule "${rule}" keeps them apart`
    report.error('anti-affinity-same-node', message, `write  node: ${free}  in guests/${host.name}.yaml`)
  }
}

function checkRuleUnderHa(report: Reporter, rule: string, guests: Guests, ha: PveHaDefinition, version: number): void {
  const names = guests.map(({ name }) => name)
  const managed = names.filter((name) => Object.hasOwn(ha.resources, name))
  if (managed.length === 0 || names.length < 2) return
  // HA gets no rule for a single guest.
  const isEnforced = managed.length > 1
  const placed = isEnforced ? managed.filter((guest) => findHaPlacement(guest, ha) !== undefined) : []
  const priorities = (guest: string) => findHaPlacement(guest, ha)!.nodes
  const ranked = placed.find((guest) => new Set(Object.values(priorities(guest))).size > 1)
  const allowed = unique(placed.flatMap((guest) => Object.keys(priorities(guest))))
  if (version === 8) {
    const message = `Proxmox VE 8 has no anti-affinity, so HA may start ${managed.join(', ')} next to another guest of the rule "${rule}"`
    const help = 'upgrade to Proxmox VE 9, or give each guest a placement with its own nodes and  only: true'
    report.warning('anti-affinity-on-version-8', message, help)
  } else if (isEnforced && Object.hasOwn(ha.placement ?? {}, rule)) {
    const message = `a placement is also called "${rule}", but each HA rule needs its own name`
    report.keyError('anti-affinity-name-taken', message, 'rename one of them')
  } else if (ranked !== undefined) {
    const message = `the placement of ${ranked} has different priorities, which Proxmox VE does not allow together with anti-affinity`
    report.error('anti-affinity-with-priorities', message, 'give all its nodes the same priority')
  } else if (allowed.length < placed.length) {
    const message = `${placed.join(', ')} cannot be kept apart, because they are placed only on ${allowed.join(', ')}`
    report.error('anti-affinity-too-few-nodes', message, 'allow more nodes in their placements')
  } else if (managed.length < names.length) {
    const others = setDifference(names, managed).join(', ')
    const message = `HA may start ${managed.join(', ')} next to ${others}, because HA keeps only its own guests apart`
    report.warning('anti-affinity-without-ha', message, `add "survives" to ${others}`)
  }
}

const secondGuestHint = 'or run a second guest if the application replicates its own data (DNS, LDAP, etcd, a database)'

export function checkGuestsCanFailOver(report: Reporter, lab: Lab): void {
  const service = proxmoxService(lab)
  if (service === null) {
    for (const host of listLabGuests(lab)) {
      if (host.guest.lossMinutes === undefined) continue
      const message = `${host.name} has "survives", which requires the proxmox service for HA`
      const help = 'add services/proxmox.yaml with the line  version: 9'
      report.about(hostLabPath(host, 'survives')).keyError('survives-without-service', message, help)
    }
    return
  }
  const all = listHaGuests(lab)
  if (all[0] === undefined) return
  const errors = all.flatMap((guest) =>
    collectFindings(hostLabPath(guest.host, 'survives'), (item) => checkFailover(item, guest, service)),
  )
  if (errors.length > 0) return report.add(errors)
  checkWatchdog(report.about(hostLabPath(all[0].host, 'survives')), lab, 'survives-by-watchdog')
  checkMemory(report, lab, all)
  for (const guest of all) {
    checkMapping(report.about(hostLabPath(guest.host, 'survives')), guest, service)
    checkIsos(report.about(hostLabPath(guest.host)), guest, service)
  }
}

function checkFailover(report: Reporter, haGuest: HaGuest, { ha, storage = {} }: ProxmoxService): void {
  const { host, nodes } = haGuest
  const placement = findHaPlacement(host.name, ha)
  if (placement !== undefined && placement.only !== true) {
    const message = `HA may start ${host.name} on any node, including nodes that do not have its disks`
    return report.error('survives-anywhere', message, 'add  only: true  to its placement in services/proxmox.yaml')
  }
  const tie = listGuestNodeTies(host).find(({ isMapped }) => !isMapped)
  if (tie !== undefined) {
    const message = `${host.name} cannot fail over, because ${tie.what} ties it to ${host.guest.node}`
    return report.error('survives-tied-to-node', message, `${tie.help}, or remove "survives"`)
  }
  for (const id of haGuest.storages) {
    const diskStorage = storage[id]
    const disks = id === haGuest.storage ? 'the disks' : 'additional disks'
    if (diskStorage === undefined) {
      const message = `${disks} of ${host.name} are on "${id}", which is not in services/proxmox.yaml, so quorate cannot tell whether they need replication`
      const help = `add it under "storage" with its type, for example  ${id}: { existing: zfspool, content: [images, rootdir] }`
      return report.error('survives-on-unknown-storage', message, help)
    }
    if (!isSharedStorage(diskStorage) && pveStorageType(diskStorage) !== 'zfspool') {
      const message = `${disks} of ${host.name} are on "${id}", but Proxmox VE can only replicate disks on ZFS`
      const help = `move them to a  zfspool:  storage or to shared storage, ${secondGuestHint}`
      return report.error('survives-without-copies', message, help)
    }
  }
  if (nodes.length > 1) return
  const message = `${nodes.length === 0 ? 'no node' : `only ${nodes[0]}`} has the storage and all the networks that ${host.name} needs, so failover is impossible`
  report.error('survives-nowhere', message, `give another node the same storage and networks, ${secondGuestHint}`)
}

function checkIsos(report: Reporter, { host }: HaGuest, { storage = {} }: ProxmoxService): void {
  for (const { storage: id, path = [] } of listGuestItems(host.guest.create ?? {}, [cdromKind])) {
    if (id === undefined || (storage[id] !== undefined && isSharedStorage(storage[id]))) continue
    const message = `${host.name} cannot migrate with this ISO, and starts only on nodes that have the file`
    report.at(...path).warning('survives-with-iso', message, 'write none, or use a shared storage')
  }
}

/** The mapping is not in the lab, so only the administrator knows which nodes have the device. */
function checkMapping(report: Reporter, { host, nodes }: HaGuest, { ha }: ProxmoxService): void {
  const [tie] = listGuestNodeTies(host)
  if (tie === undefined || findHaPlacement(host.name, ha) !== undefined) return
  const message = `HA may start ${host.name} on any of ${nodes.join(', ')}, but it starts only on nodes that have ${tie.what}`
  report.warning('survives-with-mapping', message, tie.help)
}

/**
 * HA ignores memory, and its choice of node depends on where guests currently run. Every candidate node therefore needs
 * enough free memory.
 */
function checkMemory(report: Reporter, lab: Lab, all: readonly HaGuest[]): void {
  const defaults = new Map(Object.entries(listDefaultMemory(lab)))
  const memory = (host: Host) => host.memoryMiB ?? defaults.get(host.name) ?? 0
  const used = new Map<string, number>()
  for (const host of listLabGuests(lab)) used.set(host.guest.node, (used.get(host.guest.node) ?? 0) + memory(host))
  const freeMemory = (node: string) =>
    (lab.hosts[node]?.memoryMiB ?? Infinity) - proxmoxReservedMemoryMiB - (used.get(node) ?? 0)
  for (const { host, nodes } of all) {
    const full = nodes.filter((node) => node !== host.guest.node && freeMemory(node) < memory(host))
    if (full.length === 0) continue
    const message = `HA may start ${host.name} on ${full.join(', ')}, where there is not enough free memory for it`
    const help =
      'free up memory there, or list the other nodes in a placement with  only: true  in services/proxmox.yaml'
    report.about(hostLabPath(host, 'survives')).warning('survives-without-memory', message, help)
  }
}

/** Which guests need which, and the order in which they are created, restored and started. */
import {
  errorFinding,
  hostLabPath,
  serviceDefinition,
  runsProxmox,
  type Finding,
  type Host,
  type Lab,
  type GuestCreateOptions,
} from '../../renderer.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import { findStorageServers, listHostIps, listUsedStorages } from '../../shared/guests/storage-servers.ts'
import { unique, omitUndefined, unlessEmpty } from '../../shared/collections.ts'
import { findBackupSchedule, isBackedUpByDefault } from '../../shared/model/backups.ts'
import type { OrderedGuest } from '../../shared/model/ordered-guest.ts'
import { maxBackupAgeHours } from '../health-and-rescue.ts'
import { findStorageDefinition, listLabGuests, proxmoxService } from '../definition.ts'
import { acceptableErrorFinding, type Reporter } from '../../shared/model/findings.ts'
import { listGuestsWithCreateOptions } from './guest-spec.ts'

export interface GuestDependencies {
  /** The guests that each guest needs directly. A dependency that would close a cycle is left out. */
  readonly needs: ReadonlyMap<string, readonly string[]>
  /** The guest or node that serves each storage, by storage ID. */
  readonly servers: ReadonlyMap<string, string>
  /** For each guest, the storages that it uses and another host of the lab serves, with their servers. */
  readonly storageServersByGuest: ReadonlyMap<string, Readonly<Record<string, string>>>
  readonly findings: readonly Finding[]
}

/**
 * Finds the guests that each guest needs: those under its "after", and the servers of its storages. This is what the lab
 * says. A command that is connected asks the nodes; see bundle/guests/storage-dependants.ts.
 */
export function findGuestDependencies(lab: Lab): GuestDependencies {
  const guests = listLabGuests(lab)
  const needs = new Map(guests.map(({ name }) => [name, [] as string[]]))
  const findings: Finding[] = []
  /** Returns the cycle in words instead, if there would be one. */
  const addDependency = (guest: string, needed: string): string | null => {
    if (!needs.has(needed)) return null
    const path = findPath(needs, needed, guest)
    if (path === null) needs.get(guest)?.push(needed)
    return path && [guest, ...path].join(' → ')
  }
  for (const host of guests)
    for (const [index, name] of (host.guest.after ?? []).entries()) {
      const at = hostLabPath(host, 'after', index)
      const cycle = addDependency(host.name, name)
      if (!needs.has(name)) {
        const help = formatDidYouMean(name, [...needs.keys()], 'guest')
        findings.push(errorFinding('unknown-guest', at, `there is no guest "${name}"`, help))
      } else if (cycle !== null) {
        const message = `these guests wait for each other: ${cycle}`
        findings.push(errorFinding('dependency-cycle', at, message, `remove "${name}" from "after"`))
      }
    }
  const servers = findStorageServers(lab)
  const storageServersByGuest = new Map<string, Readonly<Record<string, string>>>()
  for (const host of servers.size === 0 ? [] : listGuestsWithCreateOptions(lab))
    for (const storage of listUsedStorages(lab, host)) {
      const server = servers.get(storage)
      if (server === undefined) continue
      if (server !== host.name)
        storageServersByGuest.set(host.name, { ...storageServersByGuest.get(host.name), [storage]: server })
      const cycle = addDependency(host.name, server)
      if (cycle === null) continue
      const message = `${host.name} uses the storage "${storage}", which ${server} serves, so these guests wait for each other: ${cycle}`
      const alternative = server === host.name ? '' : ', or check "after" of these guests'
      const help = `use a storage that ${server} does not serve${alternative}`
      findings.push(acceptableErrorFinding('storage-cycle', hostLabPath(host, 'create'), message, help))
    }
  return { needs, servers, storageServersByGuest, findings }
}

export function findStorageNodes(lab: Lab): Readonly<Record<string, string>> {
  return Object.fromEntries([...findStorageServers(lab)].filter(([, server]) => lab.hosts[server]?.kind === 'node'))
}

/** Returns a shortest chain of dependencies, with both ends. */
function findPath(needs: GuestDependencies['needs'], from: string, to: string): readonly string[] | null {
  const paths = new Map([[from, [from]]])
  for (const [guest, path] of paths)
    for (const next of needs.get(guest) ?? []) if (!paths.has(next)) paths.set(next, [...path, next])
  return paths.get(to) ?? null
}

/** Routers come first, then DNS servers, storage servers and the rest by name. Each follows the guests that it needs. */
export function orderGuests(lab: Lab): readonly OrderedGuest[] {
  const { needs, servers, storageServersByGuest } = findGuestDependencies(lab)
  const guests = listLabGuests(lab).filter(({ guest }) => runsProxmox(lab.hosts[guest.node]))
  const byName = new Map(guests.map((host) => [host.name, host]))
  const roles = findNetworkRoles(lab, guests)
  const ordered = new Map<string, OrderedGuest>()
  const visit = (name: string): readonly string[] => {
    const host = byName.get(name)
    if (host === undefined) return []
    if (ordered.has(name)) return [...(ordered.get(name)?.after ?? []), name]
    const after = unique((needs.get(name) ?? []).flatMap(visit))
    const { vmid, type, node } = host.guest
    const guest = omitUndefined({
      name,
      vmid,
      tool: type === 'vm' ? 'qm' : 'pct',
      node,
      addresses: listHostIps(host),
      after: unlessEmpty(after),
      serves: unlessEmpty([...servers.keys()].filter((id) => servers.get(id) === name)),
      uses: storageServersByGuest.get(name),
      role: roles.get(name),
      backup: describeBackupJob(lab, host),
      isBackupOff: host.guest.backup === false || undefined,
    })
    ordered.set(name, guest)
    return [...after, name]
  }
  for (const name of [...roles.keys(), ...servers.values(), ...byName.keys()]) visit(name)
  return [...ordered.values()]
}

function describeBackupJob(lab: Lab, host: Host): OrderedGuest['backup'] {
  const schedule = findBackupSchedule(lab, host)
  if (schedule === null) return undefined

  const { storage, interval } = schedule
  const isUnlessServer = findStorageDefinition(lab, storage)?.existing !== undefined && isBackedUpByDefault(lab, host)
  return { storage, maxAgeHours: maxBackupAgeHours[interval], ...(isUnlessServer && { isUnlessServer }) }
}

function findNetworkRoles(lab: Lab, guests: readonly Host[]): ReadonlyMap<string, 'router' | 'dns'> {
  const withAddress = (addresses: ReadonlySet<string>) =>
    guests.filter((host) => listHostIps(host).some((ip) => addresses.has(ip))).map(({ name }) => name)
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  const routers = withAddress(new Set(attachments.flatMap(({ gateways }) => gateways)))
  const dnsServers = [
    ...Object.keys(serviceDefinition<{ readonly servers?: object }>(lab, 'dnsmasq')?.servers ?? {}),
    ...withAddress(new Set(serviceDefinition<{ readonly servers?: readonly string[] }>(lab, 'resolver')?.servers)),
  ]
  return new Map([...routers, ...dnsServers].map((name) => [name, routers.includes(name) ? 'router' : 'dns']))
}

interface StartingGuest extends OrderedGuest {
  readonly create: GuestCreateOptions | undefined
  /** Infinity if it has none. */
  readonly order: number
  /** Both only on its own node. */
  readonly needs: StartingGuest[]
  readonly dependants: StartingGuest[]
}

/** Proxmox VE continues as soon as a guest is on, which is long before its shares are. */
const serverStartSeconds = { qm: 60, pct: 20 }

/**
 * Compares Proxmox VE's start order with the guests' dependencies. A node starts its guests by rising "order", and stops
 * them by falling "order". Guests with the same number, or with none, do not wait for each other, and HA's guests are
 * left out (pve-manager 9.2.11, API2/Nodes.pm).
 */
export function checkStartOrder(report: Reporter, lab: Lab): void {
  for (const [guest, order] of chooseOrders(listStartingGuests(lab))) {
    const { name, node, tool, serves, dependants, create } = guest
    const staysOff = create?.boot === false && dependants.some((each) => each.create?.boot !== false)
    if (order === guest.order && !staysOff) continue
    const lines = staysOff ? ['boot: true'] : []
    if (order !== guest.order) lines.push(`order: ${order}`)
    if (serves !== undefined && dependants.length > 0 && create?.startDelay === undefined)
      lines.push(`startDelay: ${serverStartSeconds[tool]}`)
    const message = `when ${node} reboots, ${describeStartProblem(guest, order, staysOff)}`
    const help =
      create === undefined
        ? `add  create: { existing: true, ${lines.join(', ')} }  to guests/${name}.yaml. quorate then manages its hardware too, including any defaults from guest-defaults.yaml, so set those to null in guests/${name}.yaml, and review "quorate plan"`
        : `write  ${lines.join('  and  ')}  under "create" in guests/${name}.yaml`
    const at = hostLabPath(lab.hosts[name]!, create === undefined ? 'vmid' : 'create')
    report.about(at).warning('start-order', message, help)
  }
}

function describeStartProblem(guest: StartingGuest, newOrder: number, staysOff: boolean): string {
  const { name, order, needs, dependants } = guest
  const names = (guests: readonly OrderedGuest[]) => guests.map((each) => each.name).join(', ')
  if (staysOff) return `Proxmox VE does not start ${name}, which is needed by ${names(dependants)}`
  const [side, others, relation] =
    newOrder < order ? ['before', dependants, 'the guests that need it'] : ['after', needs, 'the guests that it needs']
  const misplaced = others.filter((each) => (side === 'before' ? each.order <= order : each.order >= order))
  return misplaced.length === 0
    ? `${name} must still start ${side} ${names(others)} once the other guests are in order`
    : `Proxmox VE's start order does not put ${name} ${side} ${relation}: ${names(misplaced)}`
}

/** Each follows the guests that it needs. */
function listStartingGuests(lab: Lab): readonly StartingGuest[] {
  const resources = proxmoxService(lab)?.ha?.resources ?? {}
  const guests = new Map<string, StartingGuest>()
  for (const guest of orderGuests(lab)) {
    const { name, node, after = [] } = guest
    const { create, lossMinutes } = lab.hosts[name]!.guest!
    if (lossMinutes !== undefined || (Object.hasOwn(resources, name) && resources[name]?.state !== 'ignored')) continue
    const needs = after.flatMap((each) => guests.get(each) ?? []).filter((each) => each.node === node)
    const starting = { ...guest, create, order: create?.order ?? Infinity, needs, dependants: [] }
    for (const needed of needs) needed.dependants.push(starting)
    guests.set(name, starting)
  }
  return [...guests.values()]
}

/** Moves the needed guests forward. A dependant gets a new number only if there is no room below its own. */
function chooseOrders(guests: readonly StartingGuest[]): ReadonlyMap<StartingGuest, number> {
  const orders = new Map<StartingGuest, number>()
  const earliest = ({ needs }: StartingGuest) => Math.max(0, ...needs.map((each) => orders.get(each)! + 1))
  for (const guest of guests) {
    const needsNumber = guest.order === Infinity && guest.dependants.length > 0
    orders.set(guest, needsNumber ? Math.max(1, earliest(guest)) : guest.order)
  }
  for (const guest of guests.toReversed()) {
    const latest = Math.min(...guest.dependants.map((each) => orders.get(each)! - 1))
    orders.set(guest, Math.min(orders.get(guest)!, latest))
  }
  for (const guest of guests) orders.set(guest, Math.max(orders.get(guest)!, earliest(guest)))
  return orders
}

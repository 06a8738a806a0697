/** Warnings that explain why a single failure takes a group down, and where in the lab to fix that. */
import {
  warningFinding,
  hostLabPath,
  labFile,
  networkLabPath,
  listNodes,
  runsProxmox,
  serviceLabPath,
  listGuestNodeTies,
  type Finding,
  type Group,
  type Host,
  type Id,
  type Json,
  type Lab,
  type LabPath,
} from '../../../renderers/renderer.ts'
import { findUplinkNetwork } from '../../../renderers/shared/network/attachments.ts'
import { sumBy } from '../../../renderers/shared/collections.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { failureScenarioDisplayName, type FailureScenario } from './failure-scenario.ts'
import type { LostStorage } from './simulate-failure.ts'

const rule = 'single-point-of-failure'

/** What HA can do in the lab. */
export interface HaAvailability {
  /** The guests that HA already manages. */
  readonly guests: ReadonlySet<string>
  /** The nodes that can fail without the cluster losing quorum. */
  readonly expendableNodes: ReadonlySet<string>
}

/** `group` must be a group that `failure` alone takes down. */
export function singlePointOfFailureWarning(
  lab: Lab,
  failure: FailureScenario,
  group: Group,
  ha: HaAvailability,
): Finding {
  const hosts = group.members.flatMap(({ host }) => lab.hosts[host] ?? [])
  const [first] = hosts
  if (first !== undefined && group.id === `guest@${first.name}`) return loneGuestWarning(lab, first, ha)
  const isService = Object.hasOwn(lab.services, group.id.split('.')[0] ?? '')
  const warn = (message: string, help: string) =>
    warningFinding(rule, isService ? groupLabPath(lab, group.id) : workKeyPath(first), message, help)
  if (group.noFailover !== undefined)
    return warn(
      `${group.id} stops if the host that its clients use fails, because no other takes over`,
      group.noFailover.help,
    )
  const failed = failureScenarioDisplayName(failure)
  const size = sumBy(group.members, ({ votes }) => (group.kind === 'quorum' ? votes : 1))
  // A group's own suggestions are for a group that cannot spare any member.
  const canSpareMember = size > group.minimum
  const ownHelp = canSpareMember ? undefined : group.waysOut?.join('; ')
  if (group.kind === 'quorum') {
    const help = `give ${group.id} at least three members with one vote each, on different nodes`
    return warn(`${group.id} loses quorum if ${failed} fails`, ownHelp ?? help)
  }
  if (group.external !== undefined && ownHelp !== undefined)
    return warn(`${group.id} falls below its minimum if ${failed} fails`, ownHelp)
  if (hosts.length === 1 && first !== undefined) {
    const help = isService
      ? `give ${group.id} a second host, on another node`
      : `set up a second guest on another node, with  work: ${first.guest?.work}`
    return warn(`only ${first.name} provides ${group.id}`, help)
  }
  if (!canSpareMember) {
    const help = `add a host to ${group.id}, and put all its hosts on different nodes`
    return warn(`${group.id} needs all of its ${size} hosts`, help)
  }
  const guest = hosts.findLast((host) => host.guest !== null)
  if (guest !== undefined && new Set(hosts.map(physicalNode)).size === 1) {
    const message = `${hosts.map(({ name }) => name).join(' and ')}, which provide ${group.id}, are on the same node`
    const help =
      group.minimum === 1 ? `move ${guest.name} to another node` : `put the hosts of ${group.id} on different nodes`
    return warningFinding(rule, hostLabPath(guest, 'node'), message, help)
  }
  return warn(`without ${failed}, too few hosts are left for ${group.id}`, `add hosts that do not depend on ${failed}`)
}

export function storageServerWarning(lab: Lab, { guest, storage, server }: LostStorage): Finding {
  const message = `${guest} stops if ${server} fails, because ${server} serves its storage "${storage}"`
  const help = `use a storage that does not depend on ${server}, such as replicated ZFS or Ceph`
  return warningFinding(rule, hostLabPath(lab.hosts[guest]!, 'create'), message, help)
}

function loneGuestWarning(lab: Lab, host: Host, ha: HaAvailability): Finding {
  const { name, guest } = host
  const hasHa = ha.guests.has(name)
  const message = `${name} ${hasHa ? 'can fail by itself, which HA does not prevent' : `runs only on ${guest?.node}`}, and no other guest in the lab does the same work`
  const secondGuest = 'set up a second guest on another node, and give the two a value of their own, such as  work: web'
  const help =
    !hasHa && ha.expendableNodes.has(physicalNode(host)) && hasFailoverTarget(lab, host)
      ? `if its disks are on ZFS or shared storage, add  survives: { node: 15m }  so that it outlasts its node; or ${secondGuest}`
      : secondGuest
  return warningFinding(rule, hostLabPath(host, 'node'), message, help)
}

function hasFailoverTarget(lab: Lab, host: Host): boolean {
  if (!listGuestNodeTies(host).every(({ isMapped }) => isMapped)) return false
  const networks = Object.keys(host.addresses)
  const others = listNodes(lab).filter((node) => node.name !== physicalNode(host) && runsProxmox(node))
  return others.some((node) => networks.every((network) => findUplinkNetwork(lab, node, network) !== null))
}

export function singleNodeLabWarning(node: Host): Finding {
  const message = `${node.name} is the only node, so everything stops if it fails`
  const help = 'add two nodes, or one node and a quorum device; until then, keep backups on another machine'
  return warningFinding(rule, hostLabPath(node), message, help)
}

/** `groups` are the groups that go down if the whole network fails. */
export function nonRedundantNetworkWarnings(network: string, groups: readonly Group[]): readonly Finding[] {
  if (groups.length === 0) return []
  const names = groups.map(({ id }) => id)
  const shown = names.length > 3 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ')
  const message = `${shown} ${inflect(names, 'depends', 'depend')} on a single network, "${network}"`
  const help =
    'add a second network on other NICs, if the service supports one, as corosync does with "links"; otherwise only redundant switches and a bond reduce this risk'
  return [warningFinding(rule, networkLabPath(network), message, help)]
}

function physicalNode({ name, guest }: Host): string {
  return guest?.node ?? name
}

/** Returns the location to report for guests that belong to no service: the `work` key in the first guest's file. */
function workKeyPath(first: Host | undefined): LabPath {
  return first === undefined ? { file: labFile, path: [] } : hostLabPath(first, 'work')
}

/**
 * Where the group is defined. For "keepalived.services" that is the key "services" in services/keepalived.yaml, if it
 * exists.
 */
function groupLabPath({ services }: Lab, group: Id): LabPath {
  const [service = '', ...name] = group.split('.')
  return serviceLabPath(service, ...(findKeyPath(services[service] ?? null, name.join('.')) ?? []))
}

/** The path to the key called `name`, including that key. */
function findKeyPath(value: Json, name: string): readonly string[] | null {
  if (value === null || typeof value !== 'object' || Array.isArray(value)) return null
  if (Object.hasOwn(value, name)) return [name]
  for (const [key, inner] of Object.entries(value as Readonly<Record<string, Json>>)) {
    const path = findKeyPath(inner, name)
    if (path !== null) return [key, ...path]
  }
  return null
}

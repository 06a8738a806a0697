/** Warnings that explain why a single failure takes a group down, and where in the lab to fix that. */
import {
  warningFinding,
  hostLabPath,
  labFile,
  networkLabPath,
  listNodes,
  runsProxmox,
  serviceLabPath,
  type Finding,
  type Group,
  type Host,
  type Id,
  type Json,
  type Lab,
  type LabPath,
  listGuestNodeTies,
} from '../../../renderers/renderer.ts'
import { failureScenarioDisplayName, type FailureScenario } from './failure-case.ts'

const rule = 'single-point-of-failure'

/** `group` must be a group that `failure` alone takes down. */
export function singlePointOfFailureWarning(lab: Lab, failure: FailureScenario, group: Group): Finding {
  const hosts = group.members.flatMap(({ host }) => lab.hosts[host] ?? [])
  const [first] = hosts
  const service = Object.hasOwn(lab.services, group.id.split('.')[0] ?? '')
    ? groupLabPath(lab, group.id)
    : workKeyPath(first)
  if (first !== undefined && group.id === `guest@${first.name}`) {
    return loneGuestWarning(lab, first)
  }
  if (group.kind === 'quorum') {
    const help = group.waysOut?.join('; ') ?? 'add a vote: another node, or a quorum device'
    return warningFinding(
      rule,
      service,
      `${group.id} loses quorum if ${failureScenarioDisplayName(failure)} ${failure.kind !== 'line' && failure.network === null && failure.carrier === null && failure.hosts.length > 1 ? 'fail' : 'fails'}`,
      help,
    )
  }
  if (group.external !== undefined && group.waysOut !== undefined) {
    const message = `${group.id} falls below its minimum if ${failureScenarioDisplayName(failure)} fails`
    return warningFinding(rule, service, message, group.waysOut.join('; '))
  }
  if (hosts.length === 1 && first !== undefined) {
    const message = `only ${first.name} provides ${group.id}`
    return warningFinding(rule, service, message, 'run the service on another node as well')
  }
  const guest = hosts.findLast((host) => host.guest !== null)
  const nodes = new Set(hosts.map(physicalNode))
  if (guest !== undefined && nodes.size === 1) {
    const message = `${hosts.map(({ name }) => name).join(' and ')}, which provide ${group.id}, are on the same node`
    return warningFinding(rule, hostLabPath(guest, 'node'), message, `move ${guest.name} to another node`)
  }
  const message = `without ${failureScenarioDisplayName(failure)}, too few hosts are left for ${group.id}`
  return warningFinding(
    rule,
    service,
    message,
    `add hosts that do not depend on ${failureScenarioDisplayName(failure)}`,
  )
}

function loneGuestWarning(lab: Lab, host: Host): Finding {
  const { name, guest } = host
  const hasHa = guest?.lossMinutes !== undefined
  const message = `${name} ${hasHa ? 'can fail by itself, which HA does not prevent' : `runs only on ${guest?.node}`}, and no other guest in the lab does the same work`
  const secondGuest = 'set up a second guest on another node, and give the two a value of their own, such as  work: web'
  const canFailOver =
    !hasHa &&
    listGuestNodeTies(host).every(({ isMapped }) => isMapped) &&
    listNodes(lab).filter((node) => runsProxmox(node)).length > 1
  const help = canFailOver
    ? `if its disks are on ZFS or shared storage, add  survives: { node: 15m }  so that it outlasts its node; or ${secondGuest}`
    : secondGuest
  return warningFinding(rule, hostLabPath(host, 'node'), message, help)
}

export function singleNodeLabWarning(node: Host): Finding {
  const message = `${node.name} is the only node, so everything stops if it fails`
  return warningFinding(rule, hostLabPath(node), message, 'add nodes, or keep backups on another machine')
}

/** `groups` are the groups that go down if the whole network fails. */
export function nonRedundantNetworkWarnings(network: string, groups: readonly Group[]): readonly Finding[] {
  if (groups.length === 0) return []
  const names = groups.map(({ id }) => id)
  const shown = names.length > 3 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ')
  const message = `${shown} depend${names.length === 1 ? 's' : ''} on a single network, "${network}"`
  const help =
    'add a second network, if the service supports one, as corosync does with "links"; otherwise only redundant switches and a bond reduce this risk'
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

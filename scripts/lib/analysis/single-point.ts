/** Why one failure brings a group down, and the place in the lab where that can be fixed. */
import {
  doubt,
  hostPlace,
  labFile,
  networkPlace,
  nodesIn,
  runsProxmox,
  servicePlace,
  type Finding,
  type Group,
  type Host,
  type Id,
  type Json,
  type Lab,
  type Place,
} from '../../../renderers/renderer.ts'
import { failureName, type FailureCase } from './failure-case.ts'

const rule = 'single-point-of-failure'

/** `group`: one that falls when only this fails. */
export function singlePoint(lab: Lab, failure: FailureCase, group: Group): Finding {
  const hosts = group.members.flatMap(({ host }) => lab.hosts[host] ?? [])
  const [first] = hosts
  const service = Object.hasOwn(lab.services, group.id.split('.')[0] ?? '') ? placeOf(lab, group.id) : workPlace(first)
  if (first !== undefined && group.id === `guest@${first.name}`) {
    const message = `${first.name} runs on ${first.guest?.node ?? ''} only, and the lab names no other guest that does the same work`
    const second = 'set up a second guest on another node, and give both the same word:  work: desktop'
    const canFailOver =
      first.guest?.lossMinutes === undefined && nodesIn(lab).filter((node) => runsProxmox(node)).length > 1
    const help = canFailOver ? `add  survives: { node: 15m }  so that another node starts it; or ${second}` : second
    return doubt(rule, hostPlace(first, 'node'), message, help)
  }
  if (group.kind === 'quorum') {
    const help = group.waysOut?.join('; ') ?? 'add a vote: another node, or a quorum device'
    return doubt(rule, service, `${group.id} loses its quorum without the votes of ${failureName(failure)}`, help)
  }
  if (hosts.length === 1 && first !== undefined) {
    const message = `only ${first.name} provides ${group.id}`
    return doubt(rule, service, message, 'set it up on another node as well')
  }
  const guest = hosts.findLast((host) => host.guest !== null)
  const homes = new Set(hosts.map(homeOf))
  if (guest !== undefined && homes.size === 1) {
    const message = `${hosts.map(({ name }) => name).join(' and ')}, which provide ${group.id}, are on the same node`
    return doubt(rule, hostPlace(guest, 'node'), message, `move ${guest.name} to another node`)
  }
  const message = `without ${failureName(failure)}, too few hosts are left for ${group.id}`
  return doubt(rule, service, message, `add hosts that do not depend on ${failureName(failure)}`)
}

export function onlyNode(node: Host): Finding {
  const message = `${node.name} is the only node, so everything stops with it`
  return doubt(rule, hostPlace(node), message, 'add nodes, or keep backups on another machine')
}

/** Of a network that fails as a whole: `groups` fall with it. */
export function onlyWay(network: string, groups: readonly Group[]): readonly Finding[] {
  if (groups.length === 0) return []
  const names = groups.map(({ id }) => id)
  const shown = names.length > 3 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ')
  const message = `${shown} depend${names.length === 1 ? 's' : ''} only on the network "${network}"`
  return [doubt(rule, networkPlace(network), message, 'add a second network for them, where the service can use one')]
}

function homeOf({ name, guest }: Host): string {
  return guest?.node ?? name
}

/** Of guests that no service tells of: where the first says what it does. */
function workPlace(first: Host | undefined): Place {
  return first === undefined ? { file: labFile, path: [] } : hostPlace(first, 'work')
}

/** Where the group is defined: of "keepalived.services", the place below which services/keepalived.yaml speaks of "services", if there is one. */
function placeOf({ services }: Lab, group: Id): Place {
  const [service = '', ...name] = group.split('.')
  return servicePlace(service, ...(wayTo(services[service] ?? null, name.join('.')) ?? []))
}

/** The keys that lead to one of that name, that included. */
function wayTo(value: Json, name: string): readonly string[] | null {
  if (value === null || typeof value !== 'object' || Array.isArray(value)) return null
  if (Object.hasOwn(value, name)) return [name]
  for (const [key, inner] of Object.entries(value as Readonly<Record<string, Json>>)) {
    const way = wayTo(inner, name)
    if (way !== null) return [key, ...way]
  }
  return null
}

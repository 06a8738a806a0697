import {
  anywhere,
  builtinGroups,
  doubt,
  hostsOf,
  isMeant,
  mistake,
  mistakenKey,
  serviceOf,
  servicePlace,
  type Finding,
  type Lab,
  type Place,
} from '../renderer.ts'
import { remedyForName } from '../shared/nearest.ts'
import { subnetOf } from '../shared/network/subnet.ts'
import { unknownMembers } from '../shared/unknown-name.ts'
import { portsOf, type AskedFlow } from './definition.ts'
import { sourceOf } from './sources.ts'
import type { FirewallService } from './schema.ts'

/** Words that stand for nothing or for two things, flows that let nothing in, and a way in that would hang on what it is needed to fix. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<FirewallService>(lab, 'firewall')
  if (service === null) return []
  return [
    ...unknownMembers(lab, service.hosts, servicePlace('firewall', 'hosts')),
    ...sources(lab, service.management ?? [], servicePlace('firewall', 'management')),
    ...lockedOut(lab, service),
    ...Object.entries(service.flows ?? {}).flatMap(([name, flow]) => ofFlow(lab, service, name, flow)),
  ]
}

function ofFlow(lab: Lab, service: FirewallService, name: string, flow: AskedFlow): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => servicePlace('firewall', 'flows', name, ...path)
  const { tcp, udp, protocols } = flow
  return [
    ...sources(lab, flow.from, at('from')),
    ...unknownMembers(lab, flow.to, at('to')),
    ...unguarded(lab, service, flow, at('to')),
    ...((tcp ?? udp ?? protocols)
      ? []
      : [mistakenKey('flow-of-nothing', at(), `"${name}" allows nothing`, 'add "tcp:" or "udp:" with ports')]),
    ...(['tcp', 'udp'] as const).flatMap((protocol) => ranges(flow[protocol] ?? [], at(protocol))),
  ]
}

function sources(lab: Lab, words: readonly string[], at: Place): readonly Finding[] {
  return words.flatMap((word, index) => {
    const place = { ...at, path: [...at.path, index] }
    if (Object.hasOwn(lab.networks, word) && hostsOf(lab, [word]).length > 0) {
      const message = `"${word}" is the name of a network and of hosts`
      return [mistake('source-is-two', place, message, 'name the hosts one by one, or the subnet of the network')]
    }
    if (sourceOf(lab, word) !== null) return []
    const hosts = Object.values(lab.hosts)
    const names = [...hosts.map(({ name }) => name), ...hosts.flatMap(({ tags }) => tags)]
    const known = [anywhere, ...Object.keys(lab.networks), ...builtinGroups, ...names]
    const message = `"${word}" is not a network, host, group, address or subnet`
    return [mistake('unknown-source', place, message, remedyForName(word, known, 'source'))]
  })
}

/** What lets somebody in on a host without a firewall lets nobody in: everybody is in already. */
function unguarded(lab: Lab, { hosts }: FirewallService, { to }: AskedFlow, at: Place): readonly Finding[] {
  return to.flatMap((word, index) => {
    const meant = hostsOf(lab, [word])
    if (meant.length === 0 || meant.some((host) => isMeant(host, hosts))) return []
    const message = `"${word}" has no firewall, so it accepts every connection anyway`
    return [doubt('flow-to-unguarded', { ...at, path: [...at.path, index] }, message, `add "${word}" to "hosts:"`)]
  })
}

function ranges(asked: readonly (number | string)[], at: Place): readonly Finding[] {
  return asked.flatMap((one, index) => {
    const ports = portsOf(one)
    if (typeof ports === 'number' || (ports[0] < ports[1] && ports[1] <= 65_535)) return []
    const help = 'write FIRST-LAST, both from 1 to 65535'
    return [mistake('not-a-range', { ...at, path: [...at.path, index] }, `${one} is not a range of ports`, help)]
  })
}

/** Whoever comes by a VPN only cannot fix it; and the nodes of rented servers have no other door (a wrong file on one host is enough). */
function lockedOut(lab: Lab, { management }: FirewallService): readonly Finding[] {
  if (management === undefined || management.some((word) => comesByItself(lab, word))) return []
  const message = `SSH would be allowed only from ${management.join(', ')}, which can be reached only while the nodes' own services work`
  const help = 'add an address or a network from which quorate connects when no VPN works'
  return [mistake('management-carried', servicePlace('firewall', 'management'), message, help)]
}

/** Whether something of the source is outside of all networks that the hosts carry. What is unknown is a mistake already. */
function comesByItself(lab: Lab, word: string): boolean {
  const from = sourceOf(lab, word)?.from
  if (from === undefined || from === null) return true
  const carried = Object.values(lab.networks).filter(({ carrier }) => carrier !== 'physical')
  const subnets = carried.flatMap((network) => network.subnets)
  return from.some((source) => subnetOf(source, subnets) === null)
}

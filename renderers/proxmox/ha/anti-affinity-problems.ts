/**
 * Reports anti-affinity rules that cannot hold. If HA finds a rule infeasible, it ignores that rule and the placements
 * of all its guests (pve-ha-manager 5.2.0, Rules.pm).
 */
import {
  errorFinding,
  keyErrorFinding,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Lab,
} from '../../renderer.ts'
import { formatDidYouMeanHelp } from '../../shared/did-you-mean.ts'
import type { PveHaDefinition } from '../definition-types.ts'
import { selectGuestsByNameOrTag, type VmOrContainerHost } from '../guests/select-guests.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { inflect } from '../../shared/words.ts'
import { unique } from '../../shared/collections.ts'
import { addHaGuestsToPveDefinition, findGuestHaPlacementRule } from './replication-jobs-and-ha-guests.ts'

export function validateAntiAffinity(lab: Lab, service: ProxmoxService): readonly Finding[] {
  if (service.antiAffinity === undefined) return []
  const { ha } = addHaGuestsToPveDefinition(lab, service)
  const known = Object.values(lab.hosts).flatMap(({ name, tags, guest }) => (guest === null ? [] : [name, ...tags]))
  return Object.entries(service.antiAffinity).flatMap(([rule, names]) => {
    const unknown = names.flatMap((name, index) => {
      if (known.includes(name)) return []
      const at = serviceLabPath('proxmox', 'antiAffinity', rule, index)
      const help = formatDidYouMeanHelp(name, known, 'guest')
      return [errorFinding('unknown-guest', at, `there is no guest and no tag "${name}"`, help)]
    })
    if (unknown.length > 0) return unknown
    const guests = selectGuestsByNameOrTag(lab, names)
    const errors = homeNodeErrors(lab, rule, guests)
    return errors.length > 0 || ha === undefined ? errors : haProblems(rule, guests, ha, service.version)
  })
}

function homeNodeErrors(lab: Lab, rule: string, guests: readonly VmOrContainerHost[]): readonly Finding[] {
  const at = serviceLabPath('proxmox', 'antiAffinity', rule)
  const nodes = proxmoxNodes(lab).map(({ name }) => name)
  if (guests.length > nodes.length) {
    const message = `the rule "${rule}" keeps ${guests.length} guests apart, but the lab has only ${nodes.length} Proxmox VE ${inflect(nodes, 'node')}`
    return [errorFinding('anti-affinity-too-few-nodes', at, message, 'remove guests from the rule, or add nodes')]
  }
  const free = nodes.find((node) => guests.every(({ guest }) => guest.node !== node))
  return guests.flatMap((host) => {
    const first = guests.find(({ guest }) => guest.node === host.guest.node)!
    if (first === host) return []
    const message = `${first.name} and ${host.name} are both on ${host.guest.node}, but the rule "${rule}" keeps them apart`
    return [errorFinding('anti-affinity-same-node', at, message, `write  node: ${free}  in guests/${host.name}.yaml`)]
  })
}

function haProblems(
  rule: string,
  guests: readonly VmOrContainerHost[],
  ha: PveHaDefinition,
  version: ProxmoxService['version'],
): readonly Finding[] {
  const at = serviceLabPath('proxmox', 'antiAffinity', rule)
  const names = guests.map(({ name }) => name)
  const managed = names.filter((name) => Object.hasOwn(ha.resources, name))
  if (managed.length === 0 || names.length < 2) return []
  if (version === 8) {
    const message = `Proxmox VE 8 has no anti-affinity, so HA may start ${managed.join(', ')} next to another guest of the rule "${rule}"`
    const help = 'upgrade to Proxmox VE 9, or give each guest a placement with its own nodes and  only: true'
    return [warningFinding('anti-affinity-on-version-8', at, message, help)]
  }
  const errors = managed.length < 2 ? [] : placementErrors(rule, managed, ha)
  if (errors.length > 0 || managed.length === names.length) return errors
  const others = names.filter((name) => !managed.includes(name)).join(', ')
  const message = `HA may start ${managed.join(', ')} next to ${others}, because HA keeps only its own guests apart`
  return [warningFinding('anti-affinity-without-ha', at, message, `add "survives" to ${others}`)]
}

function placementErrors(rule: string, guests: readonly string[], ha: PveHaDefinition): readonly Finding[] {
  const at = serviceLabPath('proxmox', 'antiAffinity', rule)
  if (Object.hasOwn(ha.placement ?? {}, rule)) {
    const message = `a placement is also called "${rule}", but each HA rule needs its own name`
    return [keyErrorFinding('anti-affinity-name-taken', at, message, 'rename one of them')]
  }
  const placed = guests.flatMap((guest) => {
    const nodes = findGuestHaPlacementRule(guest, ha)?.nodes
    return nodes === undefined ? [] : [{ guest, nodes }]
  })
  const ranked = placed.find(({ nodes }) => new Set(Object.values(nodes)).size > 1)
  if (ranked !== undefined) {
    const message = `the placement of ${ranked.guest} has different priorities, which Proxmox VE does not allow together with anti-affinity`
    return [errorFinding('anti-affinity-with-priorities', at, message, 'give all its nodes the same priority')]
  }
  const allowed = unique(placed.flatMap(({ nodes }) => Object.keys(nodes)))
  if (allowed.length >= placed.length) return []
  const message = `${placed.map(({ guest }) => guest).join(', ')} cannot be kept apart, because they are placed only on ${allowed.join(', ')}`
  return [errorFinding('anti-affinity-too-few-nodes', at, message, 'allow more nodes in their placements')]
}

import { doubt, mistake, mistakenKey, servicePlace, type Finding, type Lab } from '../../renderer.ts'
import { remedyForName } from '../../shared/nearest.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'

export function haProblems(lab: Lab, { ha, storage = {} }: ProxmoxService): readonly Finding[] {
  if (ha === undefined) return []
  const guests = Object.values(lab.hosts).flatMap(({ name, guest }) => (guest === null ? [] : [name]))
  const known = proxmoxNodes(lab).map(({ name }) => name)
  const resources = Object.keys(ha.resources)
  const strangers = resources
    .filter((name) => !guests.includes(name))
    .map((name) => {
      const at = servicePlace('proxmox', 'ha', 'resources', name)
      return mistakenKey('unknown-guest', at, `there is no guest "${name}"`, remedyForName(name, guests, 'guest'))
    })
  const homeless = Object.entries(ha.resources).flatMap(([name, { storage: id }]) => {
    if (id === undefined || Object.hasOwn(storage, id)) return []
    const at = servicePlace('proxmox', 'ha', 'resources', name, 'storage')
    const help = remedyForName(id, Object.keys(storage), 'storage above')
    return [mistake('unknown-storage', at, `there is no storage "${id}"`, help)]
  })
  const placed = new Map<string, string>()
  const placement = Object.entries(ha.placement ?? {}).flatMap(([place, { guests: own, nodes }]) => [
    ...own.flatMap((name, index) => {
      const at = servicePlace('proxmox', 'ha', 'placement', place, 'guests', index)
      if (!resources.includes(name)) {
        const message = `HA does not manage "${name}", so it cannot be placed`
        return [mistake('placed-without-ha', at, message, remedyForName(name, resources, 'guest under "resources"'))]
      }
      const other = placed.get(name)
      placed.set(name, place)
      if (other === undefined) return []
      const message = `"${other}" already places ${name}, and Proxmox VE uses only one of the two`
      return [mistake('placed-twice', at, message, 'name it in one of the two')]
    }),
    ...Object.keys(nodes)
      .filter((name) => !known.includes(name))
      .map((name) => {
        const at = servicePlace('proxmox', 'ha', 'placement', place, 'nodes', name)
        return mistakenKey('unknown-node', at, `no node "${name}" runs Proxmox VE`, remedyForName(name, known, 'node'))
      }),
  ])
  return [...strangers, ...homeless, ...placement, watchdog(resources)]
}

/** watchdog-mux stops feeding after 60 s, and the kernel's watchdog waits 10 s more (pve-ha-manager). */
function watchdog(resources: readonly string[]): Finding {
  const message = `HA manages ${resources.join(', ')}, which turns on the watchdog: a node that runs ${resources.length === 1 ? 'it' : 'one of them'} and has no quorum for a minute is reset, with all its guests`
  const help = 'give corosync two links that do not fail together; without "ha" no node is ever reset'
  return doubt('ha-arms-watchdog', servicePlace('proxmox', 'ha', 'resources'), message, help)
}

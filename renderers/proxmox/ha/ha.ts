import type { Lab } from '../../renderer.ts'
import type { Ha, Placement } from '../definition.ts'
import { flag, section, type Section } from '../section.ts'
import type { ProxmoxService } from '../schema.ts'

export type HaSettings = {
  readonly resources: readonly Section[]
  /** Groups of Proxmox VE 8, rules of 9. */
  readonly placement: readonly Section[]
  readonly version: ProxmoxService['version']
}

export function haSettings(
  lab: Lab,
  { resources, placement = {} }: Ha,
  version: ProxmoxService['version'],
): HaSettings {
  const places = Object.entries(placement)
  const groupOf = (name: string) => places.find(([, { guests }]) => guests.includes(name))?.[0] ?? null
  return {
    version,
    resources: Object.entries(resources).map(([name, { state = null, restarts, relocations }]) => {
      const [type = '', id = ''] = resourceId(lab, name).split(':')
      return section(type, id, {
        group: version === 8 ? groupOf(name) : null,
        max_relocate: relocations ?? null,
        max_restart: restarts ?? null,
        state,
      })
    }),
    placement: places.map(([name, each]) => (version === 8 ? group(name, each) : rule(lab, name, each))),
  }
}

function group(name: string, { nodes, only }: Placement): Section {
  return section('group', name, { nodes: priorities(nodes), restricted: flag(only) })
}

function rule(lab: Lab, name: string, { guests, nodes, only }: Placement): Section {
  const resources = guests.map((guest) => resourceId(lab, guest)).toSorted()
  return section('node-affinity', name, {
    nodes: priorities(nodes),
    resources: resources.join(','),
    strict: flag(only),
  })
}

/** No priority is the lowest (pve-ha-manager, NodeAffinity.pm). */
function priorities(nodes: Placement['nodes']): string {
  return Object.entries(nodes)
    .map(([name, priority]) => (priority === 0 ? name : `${name}:${priority}`))
    .join(',')
}

/** "vm:106", "ct:107". */
export function resourceId(lab: Lab, name: string): string {
  const guest = lab.hosts[name]?.guest
  return `${guest?.type === 'vm' ? 'vm' : 'ct'}:${guest?.vmid}`
}

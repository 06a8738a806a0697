import type { Lab } from '../../renderer.ts'
import type { PveHaDefinition, HaNodePlacementRule } from '../definition-types.ts'
import { booleanToPveFlag, createPveConfigSection, type PveConfigSection } from '../config-section.ts'
import { listHaAntiAffinityRules } from './anti-affinity.ts'
import type { ProxmoxService } from '../schema.ts'

export type PveHaConfigSections = {
  readonly resources: readonly PveConfigSection[]
  /** HA groups on Proxmox VE 8, and HA rules on 9. */
  readonly placement: readonly PveConfigSection[]
  readonly version: ProxmoxService['version']
}

export function buildPveHaConfigSections(
  lab: Lab,
  { resources, placement = {} }: PveHaDefinition,
  version: ProxmoxService['version'],
): PveHaConfigSections {
  const placements = Object.entries(placement)
  const findGroupName = (name: string) => placements.find(([, { guests }]) => guests.includes(name))?.[0] ?? null
  return {
    version,
    resources: Object.entries(resources).map(([name, { state = null, restarts, relocations }]) => {
      const [type = '', id = ''] = haResourceId(lab, name).split(':')
      return createPveConfigSection(type, id, {
        group: version === 8 ? findGroupName(name) : null,
        max_relocate: relocations ?? null,
        max_restart: restarts ?? null,
        state,
      })
    }),
    placement: [
      ...placements.map(([name, definition]) =>
        version === 8 ? groupSection(name, definition) : ruleSection(lab, name, definition),
      ),
      ...listHaAntiAffinityRules(lab, resources).map(({ name, guests }) => antiAffinitySection(lab, name, guests)),
    ],
  }
}

function antiAffinitySection(lab: Lab, name: string, guests: readonly string[]): PveConfigSection {
  const resources = guests.map((guest) => haResourceId(lab, guest)).toSorted()
  return createPveConfigSection('resource-affinity', name, { affinity: 'negative', resources: resources.join(',') })
}

function groupSection(name: string, { nodes, only }: HaNodePlacementRule): PveConfigSection {
  return createPveConfigSection('group', name, {
    nodes: formatNodePriorities(nodes),
    restricted: booleanToPveFlag(only),
  })
}

function ruleSection(lab: Lab, name: string, { guests, nodes, only }: HaNodePlacementRule): PveConfigSection {
  const resources = guests.map((guest) => haResourceId(lab, guest)).toSorted()
  return createPveConfigSection('node-affinity', name, {
    nodes: formatNodePriorities(nodes),
    resources: resources.join(','),
    strict: booleanToPveFlag(only),
  })
}

/** A node without a priority has the lowest one (pve-ha-manager, NodeAffinity.pm). */
function formatNodePriorities(nodes: HaNodePlacementRule['nodes']): string {
  return Object.entries(nodes)
    .map(([name, priority]) => (priority === 0 ? name : `${name}:${priority}`))
    .join(',')
}

/** Returns an ID such as "vm:106" or "ct:107". */
export function haResourceId(lab: Lab, name: string): string {
  const guest = lab.hosts[name]?.guest
  return `${guest?.type === 'vm' ? 'vm' : 'ct'}:${guest?.vmid}`
}

/** Imports HA resources and their placement and anti-affinity from ha/*.cfg. */
import type { Lab } from '../../renderer.ts'
import {
  findGuestNameByVmid,
  type PveHaDefinition,
  type HaNodePlacementRule,
  type PveHaResource,
} from '../definition.ts'
import { parsePveSections, type PveSection } from '../../shared/formats/parse-pve-sections.ts'
import { splitCommaList, sectionEntry, type ImportableEntry, type PveConfigFile } from './importable-entry.ts'

type Sections = readonly PveSection[]

/**
 * Imports all or nothing, because resources and placements refer to each other. `placementFiles` are the groups of
 * Proxmox VE 8 and the rules of 9.
 */
export function importPveHaConfig(
  resourceFile: PveConfigFile,
  placementFiles: readonly PveConfigFile[],
  lab: Lab,
): readonly ImportableEntry[] {
  const resources = parsePveSections(resourceFile.text)
  if (resources[0] === undefined) return []
  const rules = placementFiles.flatMap(({ text }) => parsePveSections(text))
  const placements = rules.filter(({ type }) => type !== 'resource-affinity')
  const ha = toHaDefinition(resources, placements, lab)
  const entry: ImportableEntry = {
    path: resourceFile.path,
    line: resources[0].line,
    description: 'the HA configuration',
    sections: [...resources, ...placements],
    addToService: (service) => ha && { ...service, ha },
  }
  return [entry, ...placementFiles.flatMap((file) => importAntiAffinityRules(file, lab))]
}

/** A positive rule, or one with a guest outside the lab, stays unmanaged. */
function importAntiAffinityRules({ path, text }: PveConfigFile, lab: Lab): readonly ImportableEntry[] {
  const rules = parsePveSections(text).filter(({ type }) => type === 'resource-affinity')
  return rules.map((rule) =>
    sectionEntry(path, 'HA rule', rule, (service) => {
      const ids = splitCommaList(rule.value('resources'))
      const guests = findGuestNames(lab, ids)
      if (rule.value('affinity') !== 'negative' || guests.length < ids.length) return null
      return { ...service, antiAffinity: { ...service.antiAffinity, [rule.id]: guests } }
    }),
  )
}

function findGuestNames(lab: Lab, resourceIds: readonly string[]): readonly string[] {
  return resourceIds.flatMap((id) => findGuestNameByVmid(lab, id.replace(/^(vm|ct):/, '')) ?? [])
}

function toHaDefinition(resourceSections: Sections, placementSections: Sections, lab: Lab): PveHaDefinition | null {
  const resources: Record<string, PveHaResource> = {}
  for (const section of resourceSections) {
    const name = findGuestNameByVmid(lab, section.id)
    if (name === null) return null
    resources[name] = toHaResource(section)
  }
  const placement = placementSections.map(({ type, id, value, isSet }) => {
    const members = resourceSections.filter((each) => each.value('group') === id).map((each) => each.id)
    const guests = findGuestNames(lab, type === 'group' ? members : splitCommaList(value('resources')))
    const only = isSet('restricted') || isSet('strict')
    return [id, { guests, nodes: parseNodePriorities(value('nodes')), ...(only && { only }) }] as const
  })
  return { resources, ...(placement.length > 0 && { placement: Object.fromEntries(placement) }) }
}

/** Parses nodes such as "pve1:2,pve2:1,pve3". A node without a number has the lowest priority. */
function parseNodePriorities(list: string): HaNodePlacementRule['nodes'] {
  const nodes = splitCommaList(list).map((node) => node.split(':'))
  return Object.fromEntries(nodes.map(([name = '', priority = '0']) => [name, Number(priority)]))
}

function toHaResource({ value }: PveSection): PveHaResource {
  const state = value('state')
  return {
    ...(['', 'started', 'enabled'].includes(state) ? {} : { state: state as NonNullable<PveHaResource['state']> }),
    ...(value('max_restart') === '' ? {} : { restarts: Number(value('max_restart')) }),
    ...(value('max_relocate') === '' ? {} : { relocations: Number(value('max_relocate')) }),
  }
}

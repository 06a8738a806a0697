/** Imports HA resources and their placement and anti-affinity from ha/*.cfg. */
import type { Lab } from '../../renderer.ts'
import type { PveHaDefinition, HaNodePlacementRule, PveHaResource } from '../definition-types.ts'
import { splitCommaList } from './compare-entries.ts'
import { parsePveSections, type PveConfigFileSection } from '../../shared/formats/parse-pve-sections.ts'
import { findGuestNameByVmid } from './read-users.ts'
import type { ImportablePveConfigEntry, PveConfigFile } from './importable-entry.ts'

/**
 * Imports all or nothing, because resources and placements refer to each other. `placementFiles` are the groups of
 * Proxmox VE 8 and the rules of 9.
 */
export function importPveHaConfig(
  resources: PveConfigFile,
  placementFiles: readonly PveConfigFile[],
  lab: Lab,
): readonly ImportablePveConfigEntry[] {
  const resourceSections = parsePveSections(resources.text)
  const [first] = resourceSections
  if (first === undefined) return []
  const placementSections = placementFiles
    .flatMap(({ text }) => parsePveSections(text))
    .filter(({ type }) => type !== 'resource-affinity')
  const entry: ImportablePveConfigEntry = {
    path: resources.path,
    line: first.line,
    description: 'the HA configuration',
    sections: [...resourceSections, ...placementSections],
    addToService: (service) => {
      const ha = toHaDefinition(resourceSections, placementSections, lab)
      return ha === null ? null : { ...service, ha }
    },
  }
  return [entry, ...placementFiles.flatMap((file) => importAntiAffinityRules(file, lab))]
}

/** A positive rule, or one with a guest outside the lab, stays unmanaged. */
function importAntiAffinityRules({ path, text }: PveConfigFile, lab: Lab): readonly ImportablePveConfigEntry[] {
  const rules = parsePveSections(text).filter(({ type }) => type === 'resource-affinity')
  return rules.map((section) => ({
    path,
    line: section.line,
    description: `the HA rule "${section.id}"`,
    sections: [section],
    addToService: (service) => {
      const ids = splitCommaList(section.value('resources'))
      const guests = ids.flatMap((id) => findGuestNameByVmid(lab, id.replace(/^(vm|ct):/, '')) ?? [])
      if (section.value('affinity') !== 'negative' || guests.length < ids.length) return null
      return { ...service, antiAffinity: { ...service.antiAffinity, [section.id]: guests } }
    },
  }))
}

function toHaDefinition(
  resourceSections: readonly PveConfigFileSection[],
  placementSections: readonly PveConfigFileSection[],
  lab: Lab,
): PveHaDefinition | null {
  const named = resourceSections.map((section) => ({ section, name: findGuestNameByVmid(lab, section.id) }))
  const resources = named.flatMap(({ section, name }) =>
    name === null ? [] : [[name, toHaResource(section)] as const],
  )
  if (resources.length < named.length) return null
  const placement = placementSections.map((placementSection) => {
    const groupGuests = named
      .filter(({ section }) => section.value('group') === placementSection.id)
      .map(({ name }) => name)
    const ruleGuests = splitCommaList(placementSection.value('resources')).map((id) =>
      findGuestNameByVmid(lab, id.replace(/^(vm|ct):/, '')),
    )
    return [
      placementSection.id,
      toHaPlacement(placementSection, placementSection.type === 'group' ? groupGuests : ruleGuests),
    ] as const
  })
  return {
    resources: Object.fromEntries(resources),
    ...(placement.length === 0 ? {} : { placement: Object.fromEntries(placement) }),
  }
}

function toHaResource({ value }: PveConfigFileSection): PveHaResource {
  const state = value('state')
  return {
    ...(['', 'started', 'enabled'].includes(state) ? {} : { state: state as NonNullable<PveHaResource['state']> }),
    ...(value('max_restart') === '' ? {} : { restarts: Number(value('max_restart')) }),
    ...(value('max_relocate') === '' ? {} : { relocations: Number(value('max_relocate')) }),
  }
}

/** Parses nodes such as "pve1:2,pve2:1,pve3". A node without a number has the lowest priority. */
function toHaPlacement(
  { value, isSet }: PveConfigFileSection,
  guests: readonly (string | null)[],
): HaNodePlacementRule {
  const nodes = splitCommaList(value('nodes')).map((node) => {
    const [name = '', priority = '0'] = node.split(':')
    return [name, Number(priority)] as const
  })
  return {
    guests: guests.flatMap((guest) => guest ?? []),
    nodes: Object.fromEntries(nodes),
    ...(isSet('restricted') || isSet('strict') ? { only: true } : {}),
  }
}

/** Imports HA resources and their placement and anti-affinity from ha/*.cfg. */
import type { Lab } from '../../renderer.ts'
import { findGuestNameByVmid, type HaNodePlacementRule, type PveHaResource } from '../definition.ts'
import type { ProxmoxService } from '../schema.ts'
import { parsePveSections, type PveSection } from '../../shared/formats/parse-pve-sections.ts'
import { splitCommaList, sectionEntry, type ImportableEntry, type PveConfigFile } from './importable-entry.ts'

type Sections = readonly PveSection[]

/** Returns the resources before their rules. `placementFiles` are the groups of Proxmox VE 8 and the rules of 9. */
export function importPveHaConfig(
  resourceFile: PveConfigFile,
  placementFiles: readonly PveConfigFile[],
  lab: Lab,
): readonly ImportableEntry[] {
  const resources = parsePveSections(resourceFile.text)
  if (resources.length === 0) return []

  const rules = placementFiles.flatMap(({ path, text }) => parsePveSections(text).map((rule) => ({ path, rule })))
  const placements = rules.filter(({ rule }) => rule.type !== 'resource-affinity')
  const affinities = rules.filter(({ rule }) => rule.type === 'resource-affinity')
  return [
    ...resources.map((resource) => readResource(resourceFile.path, resource, lab)),
    ...placements.map(({ path, rule }) => readPlacement(path, rule, resources, lab)),
    ...affinities.map(({ path, rule }) => readAntiAffinity(path, rule, lab)),
  ]
}

function readResource(path: string, section: PveSection, lab: Lab): ImportableEntry {
  const entry = sectionEntry(path, 'HA resource', section, (service) => {
    const name = findGuestNameByVmid(lab, section.id)
    if (name === null) return 'its guest is not in the lab'
    return { ...service, ha: { ...service.ha, resources: { ...service.ha?.resources, [name]: toHaResource(section) } } }
  })
  return { ...entry, optionalKeys: ['restarts', 'relocations'] }
}

/** A rule keeps the guests that the lab does not have. */
function readPlacement(path: string, rule: PveSection, resources: Sections, lab: Lab): ImportableEntry {
  const { type, id, value, isSet } = rule
  const isGroup = type === 'group'
  const members = resources.filter((each) => each.value('group') === id).map((each) => each.id)
  const known = (isGroup ? members : splitCommaList(value('resources'))).filter((each) => findGuest(lab, each) !== null)
  const guests = known.flatMap((each) => findGuest(lab, each) ?? [])
  const only = isSet('restricted') || isSet('strict')
  const placement = { guests, nodes: parseNodePriorities(value('nodes')), ...(only && { only }) }

  const addToService = ({ ha, ...service }: ProxmoxService) => {
    if (ha === undefined || guests.length === 0) return 'none of its guests is an HA resource in the lab'
    return { ...service, ha: { ...ha, placement: { ...ha.placement, [id]: placement } } }
  }
  const properties = rule.properties.map((line) => line.replace(/^resources .*/, `resources ${known.join(',')}`))
  return sectionEntry(path, isGroup ? 'HA group' : 'HA rule', { ...rule, properties }, addToService)
}

function readAntiAffinity(path: string, rule: PveSection, lab: Lab): ImportableEntry {
  return sectionEntry(path, 'HA rule', rule, (service) => {
    if (rule.value('affinity') !== 'negative') return 'the lab has no rules that keep guests together'
    const ids = splitCommaList(rule.value('resources'))
    const outside = ids.find((id) => findGuest(lab, id) === null)
    if (outside !== undefined) return `its guest ${outside} is not in the lab`
    const guests = ids.flatMap((id) => findGuest(lab, id) ?? [])
    return { ...service, antiAffinity: { ...service.antiAffinity, [rule.id]: guests } }
  })
}

function findGuest(lab: Lab, resourceId: string): string | null {
  return findGuestNameByVmid(lab, resourceId.replace(/^(vm|ct):/, ''))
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

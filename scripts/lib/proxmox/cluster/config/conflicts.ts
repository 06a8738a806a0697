/**
 * Finds entries of the lab that conflict with unmanaged entries. The API would reject them, and Proxmox VE's file
 * parsers ignore one or both. Pure.
 */
import { parsePveSectionsById, splitPveListValue } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import { parseUserCfgRecords, type PveConfigFiles, type PveConfigChange } from './config-files.ts'
import type { PveConfigProblem } from './config-files.ts'

type ManagedEntries = PveConfigChange['managedEntries']

export function findPveConfigConflicts(config: PveConfigFiles, managed: ManagedEntries): readonly PveConfigProblem[] {
  return [
    ...findRuleConflicts(config, managed),
    ...findAntiAffinityConflicts(config, managed),
    ...findPoolConflicts(config, managed),
    ...findDefaultRealmConflicts(config, managed),
    ...findMissingGroups(config),
  ]
}

/** Source: pve-ha-manager 5.2.0, Rules/NodeAffinity.pm. */
function findRuleConflicts(
  config: PveConfigFiles,
  { 'ha/rules.cfg': managed = [] }: ManagedEntries,
): readonly PveConfigProblem[] {
  const rules = [...parsePveSectionsById(config['ha/rules.cfg']).values()].filter(
    ({ type, isSet }) => type === 'node-affinity' && !isSet('disable'),
  )
  const others = rules.filter(({ id }) => !managed.includes(id))
  return rules
    .filter(({ id }) => managed.includes(id))
    .flatMap((rule) =>
      others.flatMap((other) => {
        const commonResources = rule.list('resources').filter((resource) => other.list('resources').includes(resource))
        if (commonResources.length === 0) return []
        const what = `${commonResources.join(', ')} is already in the HA rule "${other.id}", and Proxmox VE would ignore both that rule and the lab's "${rule.id}"`
        return [
          { what, fix: `remove ${commonResources.join(', ')} from "${other.id}" (Datacenter, HA, Affinity Rules)` },
        ]
      }),
    )
}

/** Source: pve-ha-manager 5.2.0, Rules.pm and Rules/ResourceAffinity.pm. */
function findAntiAffinityConflicts(
  config: PveConfigFiles,
  { 'ha/rules.cfg': managed = [] }: ManagedEntries,
): readonly PveConfigProblem[] {
  const rules = [...parsePveSectionsById(config['ha/rules.cfg']).values()].filter(({ isSet }) => !isSet('disable'))
  const others = rules.filter(({ id }) => !managed.includes(id))
  return rules
    .filter(({ id, get }) => managed.includes(id) && get('affinity') === 'negative')
    .flatMap((rule) =>
      others.flatMap(({ id, get, list }) => {
        const commonResources = rule.list('resources').filter((resource) => list('resources').includes(resource))
        const priorities = new Set(list('nodes').map((node) => Number(node.split(':')[1] ?? 0)))
        const isConflict =
          get('affinity') === 'positive'
            ? commonResources.length > 1
            : commonResources.length > 0 && priorities.size > 1
        if (!isConflict) return []
        const reason = priorities.size > 1 ? 'has different node priorities for' : 'keeps together'
        const what = `the HA rule "${id}" ${reason} ${commonResources.join(', ')}, so Proxmox VE would ignore both that rule and the lab's "${rule.id}"`
        return [{ what, fix: `remove ${commonResources.join(', ')} from "${id}" (Datacenter, HA, Affinity Rules)` }]
      }),
    )
}

/** Source: pve-access-control 9.1.1, AccessControl.pm parse_user_config. */
function findPoolConflicts(
  config: PveConfigFiles,
  { 'user.cfg': managed = [] }: ManagedEntries,
): readonly PveConfigProblem[] {
  const members = parseUserCfgRecords(config['user.cfg'], 'pool').flatMap(([pool = '', , vmids = '']) =>
    splitPveListValue(vmids).map((vmid) => ({ pool, vmid })),
  )
  return members
    .filter(({ pool, vmid }) => managed.includes(`pool ${pool} ${vmid}`))
    .flatMap(({ pool, vmid }) => {
      const other = members.find((each) => each.vmid === vmid && each.pool !== pool)?.pool
      if (other === undefined) return []
      const what = `guest ${vmid} is already in the pool "${other}" and cannot also be in "${pool}"`
      return [{ what, fix: `remove it from "${other}" (Datacenter, Permissions, Pools), or from "${pool}" in the lab` }]
    })
}

/** Source: pve-access-control 9.1.1, Auth/Plugin.pm parse_config. */
function findDefaultRealmConflicts(
  config: PveConfigFiles,
  { 'domains.cfg': managed = [] }: ManagedEntries,
): readonly PveConfigProblem[] {
  const defaults = [...parsePveSectionsById(config['domains.cfg']).values()].filter(({ isSet }) => isSet('default'))
  const labRealm = defaults.find(({ id }) => managed.includes(id))
  const other = defaults.find(({ id }) => !managed.includes(id))
  if (labRealm === undefined || other === undefined) return []
  const what = `the realm "${other.id}" is already the default, so "${labRealm.id}" cannot also be the default`
  return [
    {
      what,
      fix: `clear Default for "${other.id}" (Datacenter, Permissions, Realms), or remove "default" from the lab`,
    },
  ]
}

/** Proxmox VE 8 refuses to delete an HA group that is in use. */
function findMissingGroups(config: PveConfigFiles): readonly PveConfigProblem[] {
  const groups = parsePveSectionsById(config['ha/groups.cfg'])
  return [...parsePveSectionsById(config['ha/resources.cfg']).values()].flatMap(({ id, type, get }) => {
    const group = get('group')
    if (group === undefined || groups.has(group)) return []
    const what = `the HA group "${group}" would not exist, but ${type}:${id} uses it`
    return [{ what, fix: `keep the placement "${group}" in the lab, or remove ${type}:${id} from the group` }]
  })
}

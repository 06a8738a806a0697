/** Finds the entries of the merged files that Proxmox VE would reject or ignore, before any file is written. */
import { parsePveSectionsById, type PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'
import type { Session } from '../../../hosts/session.ts'
import { runPveConfigParsersOnNode } from '../../../hosts/client/proxmox-config.ts'
import {
  pveConfigFileNames,
  type PveConfigFiles,
  type PveConfigChange,
  type PveConfigProblem,
  type PveConfigCheckResult,
} from './config-files.ts'
import { listPoolMembers } from './backup-coverage.ts'

type ManagedEntries = PveConfigChange['managedEntries']

/** The API would reject a lab's entry that conflicts with an unmanaged one, and the file parsers ignore one or both. */
export function findPveConfigConflicts(config: PveConfigFiles, managed: ManagedEntries): readonly PveConfigProblem[] {
  return [
    ...findRuleConflicts(config, managed['ha/rules.cfg']),
    ...findPoolConflicts(config, managed['user.cfg']),
    ...findDefaultRealmConflicts(config, managed['domains.cfg']),
    ...findMissingGroups(config),
  ]
}

/** Source: pve-ha-manager 5.2.0, Rules.pm, Rules/NodeAffinity.pm and Rules/ResourceAffinity.pm. */
function findRuleConflicts(config: PveConfigFiles, managed: readonly string[] = []): PveConfigProblem[] {
  const rules = [...parsePveSectionsById(config['ha/rules.cfg']).values()].filter(({ isSet }) => !isSet('disable'))
  const others = rules.filter(({ id }) => !managed.includes(id))
  const overlaps: RuleOverlap[] = []
  for (const rule of rules.filter(({ id }) => managed.includes(id))) {
    for (const other of others) {
      const common = rule.list('resources').filter((resource) => other.list('resources').includes(resource))
      if (common.length > 0) overlaps.push({ rule, other, common })
    }
  }
  return [...findNodeAffinityConflicts(overlaps), ...findAntiAffinityConflicts(overlaps)]
}

/** A rule of the lab, an unmanaged rule, and the resources that are in both. */
interface RuleOverlap {
  readonly rule: PveSection
  readonly other: PveSection
  readonly common: readonly string[]
}

function findNodeAffinityConflicts(overlaps: readonly RuleOverlap[]): PveConfigProblem[] {
  const problems: PveConfigProblem[] = []
  for (const overlap of overlaps) {
    const { rule, other, common } = overlap
    if (rule.type !== 'node-affinity' || other.type !== 'node-affinity') continue
    const { effect, fix } = describeOverlap(overlap)
    problems.push({ what: `${common.join(', ')} is already in the HA rule "${other.id}", and ${effect}`, fix })
  }
  return problems
}

function findAntiAffinityConflicts(overlaps: readonly RuleOverlap[]): PveConfigProblem[] {
  const problems: PveConfigProblem[] = []
  for (const overlap of overlaps) {
    const { rule, other, common } = overlap
    if (rule.get('affinity') !== 'negative') continue
    const hasPriorities = new Set(other.list('nodes').map((node) => Number(node.split(':')[1] ?? 0))).size > 1
    const isConflict = other.get('affinity') === 'positive' ? common.length > 1 : hasPriorities
    if (!isConflict) continue
    const reason = hasPriorities ? 'has different node priorities for' : 'keeps together'
    const { effect, fix } = describeOverlap(overlap)
    problems.push({ what: `the HA rule "${other.id}" ${reason} ${common.join(', ')}, so ${effect}`, fix })
  }
  return problems
}

function describeOverlap({ rule, other, common }: RuleOverlap): { readonly effect: string; readonly fix: string } {
  return {
    effect: `Proxmox VE would ignore both that rule and the lab's "${rule.id}"`,
    fix: `remove ${common.join(', ')} from "${other.id}" (Datacenter, HA, Affinity Rules)`,
  }
}

/** Source: pve-access-control 9.1.1, AccessControl.pm parse_user_config. */
function findPoolConflicts(config: PveConfigFiles, managed: readonly string[] = []): PveConfigProblem[] {
  const members = listPoolMembers(config)
  return members.flatMap(([vmid, pool]) => {
    if (!managed.includes(`pool ${pool} ${vmid}`)) return []
    const [, other] = members.find(([member, name]) => member === vmid && name !== pool) ?? []
    if (other === undefined) return []
    const what = `guest ${vmid} is already in the pool "${other}" and cannot also be in "${pool}"`
    return [{ what, fix: `remove it from "${other}" (Datacenter, Permissions, Pools), or from "${pool}" in the lab` }]
  })
}

/** Source: pve-access-control 9.1.1, Auth/Plugin.pm parse_config. */
function findDefaultRealmConflicts(config: PveConfigFiles, managed: readonly string[] = []): PveConfigProblem[] {
  const defaults = [...parsePveSectionsById(config['domains.cfg']).values()].filter(({ isSet }) => isSet('default'))
  const labRealm = defaults.find(({ id }) => managed.includes(id))
  const other = defaults.find(({ id }) => !managed.includes(id))
  if (labRealm === undefined || other === undefined) return []
  const what = `the realm "${other.id}" is already the default, so "${labRealm.id}" cannot also be the default`
  const fix = `clear Default for "${other.id}" (Datacenter, Permissions, Realms), or remove "default" from the lab`
  return [{ what, fix }]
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

/**
 * Parser messages that match this pattern are only warnings. A missing user may appear later through a realm sync. A
 * missing role or group is normal, because the API itself deletes them without checking the permissions that use them.
 */
const harmlessMessage = /^user config - ignore invalid (?:group member|acl )/

/**
 * Runs Proxmox VE's own parsers and HA rule checks. `nodes` are the nodes of the cluster. Returns null if the node lacks
 * Proxmox VE's Perl modules, as test doubles do.
 */
export async function checkWithPveParsers(
  session: Session,
  { node, before, after }: PveConfigChange,
  nodes: readonly string[],
): Promise<PveConfigCheckResult | null> {
  const changed = pveConfigFileNames.filter((name) => before[name] !== after[name])
  const files = changed.map((name) => ({ name, before: before[name], after: after[name] }))
  const messages = await runPveConfigParsersOnNode(session, node, { nodes, files })
  if (messages === null) return null
  const objections: PveConfigProblem[] = []
  const warnings: string[] = []
  const fix = 'correct the entry in services/proxmox.yaml, or the conflicting entry in the web interface'
  for (const { file, message } of messages) {
    // The parser quotes lines that it does not understand, and these may hold the client secret of any realm.
    const text = truncateOutput(message.trim().replace(/(client-key\s)[^]*/, '$1<not shown>'), 300)
    if (harmlessMessage.test(text)) warnings.push(`Proxmox VE warns about ${file}: ${text}`)
    else objections.push({ what: `Proxmox VE would not accept /etc/pve/${file}: ${text}`, fix })
  }
  return { objections, warnings }
}

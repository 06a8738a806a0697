/** Reads the HA rules that say where a guest may run, and checks a migration against anti-affinity rules. Pure. */
import {
  parsePveSections,
  parsePveSectionsById,
  type PveSection,
} from '../../../../../renderers/shared/formats/parse-pve-sections.ts'

/** Returns the enabled HA rules that name the guest, followed by its HA group. `files` are those of /etc/pve. */
export function listHaRulesOfGuest(files: ReadonlyMap<string, string>, vmid: number): readonly PveSection[] {
  const sections = (path: string) => parsePveSections(files.get(path) ?? '')
  const resource = sections('ha/resources.cfg').find(({ id }) => id === String(vmid))
  const enabled = sections('ha/rules.cfg').filter(({ isSet }) => !isSet('disable'))
  const rules = enabled.filter(({ list }) => list('resources').some((id) => id.endsWith(`:${vmid}`)))
  return [...rules, ...sections('ha/groups.cfg').filter(({ id }) => id === resource?.get('group'))]
}

/** VMIDs by rule name. */
type AntiAffinityRules = Readonly<Record<string, readonly number[]>>

/** Returns the enabled negative rules of ha/rules.cfg, including those that the lab does not manage. */
export function parseAntiAffinityRules(rulesCfg: string): AntiAffinityRules {
  const rules: Record<string, number[]> = {}
  for (const { id, get, isSet, list } of parsePveSectionsById(rulesCfg).values())
    if (get('affinity') === 'negative' && !isSet('disable'))
      rules[id] = list('resources').map((resource) => Number(resource.split(':').at(-1)))
  return rules
}

/** Returns the names of the rules that the guest would violate on `node`. */
export function findViolatedAntiAffinityRules(
  rules: AntiAffinityRules,
  placement: readonly { readonly vmid: number; readonly node: string }[],
  vmid: number,
  node: string,
): readonly string[] {
  const neighbours = placement.filter((guest) => guest.node === node && guest.vmid !== vmid)
  const ownRules = Object.entries(rules).filter(([, vmids]) => vmids.includes(vmid))
  return ownRules.filter(([, vmids]) => neighbours.some((guest) => vmids.includes(guest.vmid))).map(([name]) => name)
}

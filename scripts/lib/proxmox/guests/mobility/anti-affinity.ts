/** Checks a migration against the rules that keep guests on different nodes. Pure. */
import { parsePveSectionsById } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'

/** VMIDs by rule name. */
type AntiAffinityRules = Readonly<Record<string, readonly number[]>>

/** Returns the enabled negative rules of ha/rules.cfg, including those that the lab does not manage. */
export function parseAntiAffinityRules(rulesCfg: string): AntiAffinityRules {
  const rules = [...parsePveSectionsById(rulesCfg).values()].filter(
    ({ get, isSet }) => get('affinity') === 'negative' && !isSet('disable'),
  )
  return Object.fromEntries(
    rules.map(({ id, list }) => [id, list('resources').map((resource) => Number(resource.split(':').at(-1)))]),
  )
}

/** Returns the names of the rules that the guest would violate on `node`. */
export function findViolatedAntiAffinityRules(
  rules: AntiAffinityRules,
  placement: readonly { readonly vmid: number; readonly node: string }[],
  vmid: number,
  node: string,
): readonly string[] {
  const neighbours = placement.filter((guest) => guest.node === node && guest.vmid !== vmid)
  return Object.entries(rules)
    .filter(([, vmids]) => vmids.includes(vmid) && neighbours.some((guest) => vmids.includes(guest.vmid)))
    .map(([name]) => name)
}

/** What the commands need to know of services/power.yaml, services/ups.yaml and the program that they deploy. */
import { isHostSelected, listNodes, serviceDefinition, type Lab } from './lab.ts'

/** The folder on each node with the program that shuts the lab down and starts it. */
export const powerFolder = '/etc/quorate/power'

/** Returns the other nodes that learn of a power failure only from this one. */
export function listUpsDependants(lab: Lab, node: string): readonly string[] {
  const ups = serviceDefinition<{ readonly host?: string; readonly feeds: readonly string[] }>(lab, 'ups')
  if (ups?.host !== node) return []
  return listNodes(lab).flatMap((each) => (each.name !== node && isHostSelected(each, ups.feeds) ? [each.name] : []))
}

/** Returns how the node is switched on from outside. Its own entry precedes those of its tags, and those the rest. */
export function findSwitchOnText(lab: Lab, node: string): string | undefined {
  const host = lab.hosts[node]
  const texts = serviceDefinition<{ readonly switchOn: Readonly<Record<string, string>> }>(lab, 'power')?.switchOn ?? {}
  if (host === undefined) return undefined
  const key = [node, ...host.tags, 'nodes', 'all'].find((each) => Object.hasOwn(texts, each))
  return key === undefined ? undefined : texts[key]
}

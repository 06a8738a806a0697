/** What `quorate shutdown` needs to know of services/power.yaml and of the program that it deploys. */
import { serviceDefinition, type Lab } from './lab.ts'

/** The folder on each node with the program that shuts the lab down and starts it. */
export const powerFolder = '/etc/quorate/power'

/** Returns how the node is switched on from outside. Its own entry precedes those of its tags, and those the rest. */
export function findSwitchOnText(lab: Lab, node: string): string | undefined {
  const host = lab.hosts[node]
  const texts = serviceDefinition<{ readonly switchOn: Readonly<Record<string, string>> }>(lab, 'power')?.switchOn ?? {}
  if (host === undefined) return undefined
  const key = [node, ...host.tags, 'nodes', 'all'].find((each) => Object.hasOwn(texts, each))
  return key === undefined ? undefined : texts[key]
}

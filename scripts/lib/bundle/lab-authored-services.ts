/** Tells the commands and scripts that the lab's author wrote from quorate's own. No preview may run the former. */
import { unique } from '../../../renderers/shared/collections.ts'
import { loadBuiltInRenderers } from '../definition/load-renderers.ts'
import type { LabRendering } from './rendering.ts'

/**
 * Returns "custom", and the services that the repository's own renderers add. Such a renderer may name a group freely, so
 * its groups count as services too.
 */
export async function listLabAuthoredServices(...renderings: readonly LabRendering[]): Promise<readonly string[]> {
  const builtIn = new Set((await loadBuiltInRenderers()).map(({ service }) => service))
  const bundles = renderings.flatMap(({ hosts }) => Object.values(hosts))
  const used = unique(bundles.flatMap(({ services }) => Object.keys(services)))
  const added = used.filter((service) => !builtIn.has(service))
  if (added.length === 0) return ['custom']

  const groups = unique(bundles.flatMap((bundle) => bundle.groups.map(({ id }) => id)))
  const isBuiltInGroup = (id: string) => id.startsWith('guest@') || builtIn.has(id.replace(/[.@].*/, ''))
  return ['custom', ...added, ...groups.filter((id) => !isBuiltInGroup(id))]
}

/** The ID of a part or group is its service's name, optionally with a suffix. */
export function belongsToService(id: string, services: readonly string[]): boolean {
  return services.some((service) => `${id}.`.startsWith(`${service}.`))
}

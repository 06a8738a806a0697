/** Nodes that were removed from the lab are inspected and deployed to one last time. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'

export function listHostsWithManagedFiles(previous: PerHost<HostConfigBundle>): readonly string[] {
  return Object.values(previous)
    .filter(({ parts }) => parts.length > 0)
    .map(({ host }) => host)
}

/**
 * Adds an empty bundle to the target for each node that exists only in the previous lab. If such a node is unreachable
 * it must be declared lost (--without), because the other nodes' files may still count its votes. Removed guests are
 * not contacted, and their owner has to destroy them.
 */
export function addEmptyBundlesForRemovedNodes(
  target: LabRendering,
  previous: PerHost<HostConfigBundle>,
): LabRendering {
  const departing = Object.values(previous)
    .filter(({ host, kind }) => kind === 'node' && !Object.hasOwn(target.hosts, host))
    .map((bundle) => [bundle.host, { ...bundle, leaves: true, services: {}, parts: [], groups: [] } as const] as const)
  if (departing.length === 0) return target
  const hosts = [...Object.entries(target.hosts), ...departing].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { ...target, hosts: Object.fromEntries(hosts) }
}

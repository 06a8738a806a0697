import type { Group } from '../../../renderers/renderer.ts'
import type { LabRendering } from './rendering.ts'

/** Lists the groups of all hosts without duplicates, sorted by ID. */
export function listRenderedAvailabilityGroups({ hosts }: LabRendering): readonly Group[] {
  const groups = Object.values(hosts).flatMap((bundle) => bundle.groups)
  return [...new Map(groups.map((group) => [group.id, group])).values()].toSorted((a, b) => (a.id < b.id ? -1 : 1))
}

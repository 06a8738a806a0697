/** A deployment does not contact a guest that has left the lab, so that guest keeps its files and services. Pure. */
import { filterValues } from '../../../../renderers/shared/collections.ts'
import type { LabRendering } from '../rendering.ts'

/** Returns `before` as a deployment of `after` sees it. A renamed guest must already have its new name. */
export function omitRemovedGuests(before: LabRendering, after: LabRendering): LabRendering {
  const hosts = filterValues(before.hosts, ({ kind }, host) => kind !== 'guest' || Object.hasOwn(after.hosts, host))
  return Object.keys(hosts).length === Object.keys(before.hosts).length ? before : { ...before, hosts }
}

/** Takes changes out of a rollout: those of services that have to wait, and those on guests that become `os: other`. */
import type { LabRendering } from '../../bundle/rendering.ts'
import type { FileChange } from '../../bundle/compare.ts'
import type { Group } from '../../../../renderers/renderer.ts'
import { mapValues } from '../../../../renderers/shared/collections.ts'
import { findHostBundle } from '../planner-model.ts'

/** Returns `after`, with the parts, settings and groups of `services` taken from `before`. */
export function keepServicesAtOldRevision(
  before: LabRendering,
  after: LabRendering,
  services: readonly string[],
): LabRendering {
  if (services.length === 0) return after
  const isHeld = (service: string) => services.includes(service)
  // A group's id starts with its service's name, as in "corosync" or "tinc.cluster".
  const isHeldGroup = ({ id }: Group) => services.some((service) => id === service || id.startsWith(`${service}.`))
  const hosts = mapValues(after.hosts, (bundle, host) => {
    const old = findHostBundle(before, host)
    const parts = keepOld(old?.parts ?? [], bundle.parts, ({ service }) => isHeld(service))
    const settings = keepOld(Object.entries(old?.services ?? {}), Object.entries(bundle.services), ([id]) => isHeld(id))
    return {
      ...bundle,
      parts: parts.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
      services: Object.fromEntries(settings.toSorted(([a], [b]) => (a < b ? -1 : 1))),
      groups: keepOld(old?.groups ?? [], bundle.groups, isHeldGroup).toSorted((a, b) => (a.id < b.id ? -1 : 1)),
    }
  })
  return { ...after, hosts }
}

function keepOld<T>(old: readonly T[], next: readonly T[], isHeld: (item: T) => boolean): T[] {
  return [...next.filter((item) => !isHeld(item)), ...old.filter(isHeld)]
}

/**
 * A deployment does not log in to a guest that changes to `os: other`, not even to remove its files. A plan that is
 * made from two commits must have the same steps, so it starts as if the guest had no files.
 */
export function omitFilesOfOtherGuests(
  before: LabRendering,
  after: LabRendering,
  changes: readonly FileChange[],
): { readonly before: LabRendering; readonly changes: readonly FileChange[] } {
  const isOther = (host: string) => after.hosts[host]?.os === 'other'
  const emptied = Object.values(before.hosts)
    .filter(({ host, parts }) => isOther(host) && parts.length > 0)
    .map((bundle) => [bundle.host, { ...bundle, services: {}, parts: [], groups: [] }] as const)
  if (emptied.length === 0) return { before, changes }
  return {
    before: { ...before, hosts: { ...before.hosts, ...Object.fromEntries(emptied) } },
    changes: changes.filter(({ host }) => !isOther(host)),
  }
}

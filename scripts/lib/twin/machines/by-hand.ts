/** Services whose program a person installs on each host: no image of a twin has it. Pure. */
import type { Bundle, Rendering } from '../../bundle/rendering.ts'

/** The names of those of which nothing runs without it, sorted. */
export function servicesByHand(sides: readonly Rendering[]): readonly string[] {
  const parts = sides.flatMap(({ hosts }) => Object.values(hosts).flatMap((bundle) => bundle.parts))
  const aided = new Set(parts.filter(({ needs }) => needs.byHand === undefined).map(({ service }) => service))
  return [...new Set(parts.map(({ service }) => service))].filter((service) => !aided.has(service)).toSorted()
}

/** The same lab as if it did not have these services. */
export function withoutServices(rendering: Rendering, services: readonly string[]): Rendering {
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => [host, without(bundle, services)] as const)
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}

/** A group is called as its service, or begins with that and a dot. */
function without(bundle: Bundle, names: readonly string[]): Bundle {
  return {
    ...bundle,
    services: Object.fromEntries(Object.entries(bundle.services).filter(([service]) => !names.includes(service))),
    parts: bundle.parts.filter(({ service }) => !names.includes(service)),
    groups: bundle.groups.filter(({ id }) => !names.includes(id.split('.')[0] ?? id)),
  }
}

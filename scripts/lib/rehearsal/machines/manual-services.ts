/** Handles services whose program must be installed manually and is therefore in no rehearsal image. Pure. */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** Returns the sorted names of the services whose parts all need a manually installed program. */
export function manuallyInstalledServices(renderings: readonly LabRendering[]): readonly string[] {
  const parts = renderings.flatMap(({ hosts }) => Object.values(hosts).flatMap((bundle) => bundle.parts))
  const automatic = new Set(parts.filter(({ needs }) => needs.byHand === undefined).map(({ service }) => service))
  return unique(parts.map(({ service }) => service))
    .filter((service) => !automatic.has(service))
    .toSorted()
}

/** Returns the rendering as if the lab did not have these services. */
export function omitRenderedServices(rendering: LabRendering, services: readonly string[]): LabRendering {
  const hosts = Object.entries(rendering.hosts).map(
    ([host, bundle]) => [host, bundleWithoutServices(bundle, services)] as const,
  )
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}

/** A group's ID is its service's name, optionally followed by a dot and a suffix. */
function bundleWithoutServices(bundle: HostConfigBundle, names: readonly string[]): HostConfigBundle {
  return {
    ...bundle,
    services: Object.fromEntries(Object.entries(bundle.services).filter(([service]) => !names.includes(service))),
    parts: bundle.parts.filter(({ service }) => !names.includes(service)),
    groups: bundle.groups.filter(({ id }) => !names.includes(id.split('.')[0] ?? id)),
  }
}

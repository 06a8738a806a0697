/** Keeps some services at their old version for this rollout. */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'

/** Returns `after`, with the parts, settings and groups of `services` taken from `before`. */
export function keepServicesAtOldRevision(
  before: LabRendering,
  after: LabRendering,
  services: readonly string[],
): LabRendering {
  if (services.length === 0) return after
  const hosts = Object.entries(after.hosts).map(([host, bundle]) => {
    const old = Object.hasOwn(before.hosts, host) ? before.hosts[host] : undefined
    return [host, keepOldServices(bundle, old, services)] as const
  })
  return { ...after, hosts: Object.fromEntries(hosts) }
}

function keepOldServices(
  bundle: HostConfigBundle,
  old: HostConfigBundle | undefined,
  services: readonly string[],
): HostConfigBundle {
  const isHeld = (service: string) => services.includes(service)
  const parts = [
    ...bundle.parts.filter(({ service }) => !isHeld(service)),
    ...(old?.parts ?? []).filter(({ service }) => isHeld(service)),
  ]
  const settings = [
    ...Object.entries(bundle.services).filter(([service]) => !isHeld(service)),
    ...Object.entries(old?.services ?? {}).filter(([service]) => isHeld(service)),
  ]
  const groups = [
    ...bundle.groups.filter(({ id }) => !services.some((service) => belongsToService(id, service))),
    ...(old?.groups ?? []).filter(({ id }) => services.some((service) => belongsToService(id, service))),
  ]
  return {
    ...bundle,
    parts: parts.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
    services: Object.fromEntries(settings.toSorted(([a], [b]) => (a < b ? -1 : 1))),
    groups: groups.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
  }
}

/** A group's id starts with its service's name, as in "corosync" or "tinc.cluster". */
function belongsToService(group: string, service: string): boolean {
  return group === service || group.startsWith(`${service}.`)
}

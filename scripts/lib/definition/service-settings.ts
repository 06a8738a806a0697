/** Asks the lab's services for their flows, settings and groups. */
import {
  isManagedHost,
  type Group,
  type Json,
  type Lab,
  type PerHost,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { filterValues } from '../../../renderers/shared/collections.ts'
import { sortKeysDeep } from './sort-keys.ts'

export function enabledRenderers(lab: Lab, renderers: readonly Renderer[]): readonly Renderer[] {
  return renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
}

/** Returns the lab with the network flows that its services declare, and the guests' order if they need it. The lab must have no errors. */
export function addServiceNetworkFlowsToLab(lab: Lab, renderers: readonly Renderer[]): Lab {
  const running = enabledRenderers(lab, renderers)
  const flows = running.flatMap((renderer) => renderer.flows?.(lab) ?? [])
  if (!running.some(({ needsGuestOrder }) => needsGuestOrder)) return { ...lab, flows }
  return { ...lab, flows, guestOrder: renderers.flatMap((renderer) => renderer.guestOrder?.(sortKeysDeep(lab)) ?? []) }
}

interface ServicePlacement {
  readonly settings: PerHost<Json>
  /** The guests with `os: other` for which the renderer returned settings. */
  readonly skipped: readonly string[]
}

const placementCache = new WeakMap<Lab, Map<Renderer, ServicePlacement>>()

/** Cached per lab, because both validation and rendering need it. */
export function cachedServicePlacement(lab: Lab, renderer: Renderer): ServicePlacement {
  const byRenderer = placementCache.getOrInsertComputed(lab, () => new Map())
  return byRenderer.getOrInsertComputed(renderer, () => {
    const all = sortKeysDeep(renderer.settings(lab))
    const skipped = Object.keys(all).filter((host) => !isManagedHost(lab.hosts[host]))
    return { settings: skipped.length === 0 ? all : filterValues(all, (_, host) => !skipped.includes(host)), skipped }
  })
}

/** Returns a service's settings for each host. Guests with `os: other` never get any, whatever the renderer returns. */
export function cachedServiceSettings(lab: Lab, renderer: Renderer): PerHost<Json> {
  return cachedServicePlacement(lab, renderer).settings
}

const groupsCache = new WeakMap<ServicePlacement, readonly Group[]>()

/** Returns a service's availability groups, cached per lab. */
export function cachedServiceGroups(lab: Lab, renderer: Renderer): readonly Group[] {
  const placement = cachedServicePlacement(lab, renderer)
  return groupsCache.getOrInsertComputed(placement, () => renderer.groups(placement.settings))
}

import type { Group, Json, Lab, PerHost, Renderer } from '../../../renderers/renderer.ts'
import { sortKeysDeep } from './sort-keys.ts'

const settingsCache = new WeakMap<Lab, Map<Renderer, PerHost<Json>>>()

/**
 * Returns a service's settings for each host. They are cached per lab, because both validation and rendering need them.
 */
export function cachedServiceSettings(lab: Lab, renderer: Renderer): PerHost<Json> {
  const byRenderer = settingsCache.get(lab) ?? new Map<Renderer, PerHost<Json>>()
  settingsCache.set(lab, byRenderer)
  const settings = byRenderer.get(renderer) ?? sortKeysDeep(renderer.settings(lab))
  byRenderer.set(renderer, settings)
  return settings
}

const groupsCache = new WeakMap<PerHost<Json>, { readonly of: Renderer; readonly all: readonly Group[] }>()

/** Returns a service's availability groups, cached per lab. */
export function cachedServiceAvailabilityGroups(lab: Lab, renderer: Renderer): readonly Group[] {
  const settings = cachedServiceSettings(lab, renderer)
  const cached = groupsCache.get(settings)
  const all = cached?.of === renderer ? cached.all : renderer.groups(settings)
  groupsCache.set(settings, { of: renderer, all })
  return all
}

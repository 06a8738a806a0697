import type { Group, Json, Lab, PerHost, Renderer } from '../../../renderers/renderer.ts'
import { sortedKeys } from './sorted-keys.ts'

const known = new WeakMap<Lab, Map<Renderer, PerHost<Json>>>()

/** What a service is to be on each host. Worked out once for a lab: whoever checks it and whoever renders it both ask. */
export function settingsIn(lab: Lab, renderer: Renderer): PerHost<Json> {
  const ofLab = known.get(lab) ?? new Map<Renderer, PerHost<Json>>()
  known.set(lab, ofLab)
  const settings = ofLab.get(renderer) ?? sortedKeys(renderer.settings(lab))
  ofLab.set(renderer, settings)
  return settings
}

const groups = new WeakMap<PerHost<Json>, { readonly of: Renderer; readonly all: readonly Group[] }>()

/** The groups of a service, likewise. */
export function groupsIn(lab: Lab, renderer: Renderer): readonly Group[] {
  const settings = settingsIn(lab, renderer)
  const before = groups.get(settings)
  const all = before?.of === renderer ? before.all : renderer.groups(settings)
  groups.set(settings, { of: renderer, all })
  return all
}

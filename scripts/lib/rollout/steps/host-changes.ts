/** Splits a part's changes by host and works out the effects on each. */
import type { HostEffect, PerHost } from '../../../../renderers/renderer.ts'
import { compareCodeUnits } from '../../bundle/canonical.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import { findBundleFile } from '../../bundle/file-index.ts'
import type { FileManifest, PartManifest } from '../../bundle/rendering.ts'
import { groupByKey } from '../group-by-key.ts'
import { findHostPart, type PlannerModel } from '../planner-model.ts'

/** Effects, by host and part, that a service's transition specifies in place of the files' own effects. */
export type EffectOverrides = PerHost<Readonly<Record<string, HostEffect>>>

/** The changes to one part on one host, before steps are ordered. */
export interface HostPartChange {
  readonly host: string
  readonly changes: readonly FileChange[]
  /** Whether the part is added, changed or removed. */
  readonly kind: 'new' | 'changed' | 'removed'
  readonly effects: readonly HostEffect[]
  /** The effects must run on this host. Otherwise the effects of cluster-wide files run on only one host. */
  readonly isHostSpecific: boolean
}

/** Sorted by host name, with the hosts in `last` at the end. */
export function splitChangesByHost(
  model: PlannerModel,
  changes: readonly FileChange[],
  last: readonly string[],
  overrides: EffectOverrides,
): readonly HostPartChange[] {
  const hosts = [...groupByKey(changes, (change) => change.host)].toSorted(
    ([a], [b]) => Number(last.includes(a)) - Number(last.includes(b)) || compareCodeUnits(a, b),
  )
  return hosts.map(([host, hostChanges]) => buildHostChange(model, host, hostChanges, overrides))
}

function buildHostChange(
  model: PlannerModel,
  host: string,
  changes: readonly FileChange[],
  overrides: EffectOverrides,
): HostPartChange {
  const part = (changes[0] as FileChange).part
  const old = findHostPart(model.before.rendering, host, part)
  const next = findHostPart(model.after.rendering, host, part)
  const sorted = changes.toSorted((a, b) => compareCodeUnits(a.path, b.path))
  if (next === undefined) {
    const { onRemove } = requirePartManifest(model, host, part)
    const effects = keepsAllFiles(changes) ? [] : [onRemove]
    return { host, changes: sorted, kind: 'removed', effects, isHostSpecific: true }
  }
  const kind = old === undefined ? 'new' : 'changed'
  const override = Object.hasOwn(overrides, host) ? overrides[host]?.[part] : undefined
  if (override !== undefined) return { host, changes: sorted, kind, effects: [override], isHostSpecific: true }
  const effects = sorted.map((change) => requireFileManifest(model, change).onChange)
  return { host, changes: sorted, kind, effects, isHostSpecific: false }
}

/** Whether a removed part leaves all its files in place and keeps running, because the host may need it. */
export function keepsAllFiles(changes: readonly FileChange[]): boolean {
  return changes.every(({ stays }) => stays === true)
}

/** The part's new manifest, or its old one if the part is removed. Throws if neither side has the part. */
export function requirePartManifest(model: PlannerModel, host: string, part: string): PartManifest {
  const manifest = findHostPart(model.after.rendering, host, part) ?? findHostPart(model.before.rendering, host, part)
  if (manifest === undefined) throw new Error(`a change belongs to ${part} on ${host}, which neither side has`)
  return manifest
}

/** The file's new manifest, or its old one if the file is removed. Throws if the file is not in the rendering. */
export function requireFileManifest(model: PlannerModel, change: FileChange): FileManifest {
  const side = change.kind === 'removed' ? model.before : model.after
  const file = findBundleFile(side.rendering.hosts[change.host], change.path)?.file
  if (file === undefined) throw new Error(`a change refers to ${change.path} on ${change.host}, which was not rendered`)
  return file
}

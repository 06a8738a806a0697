/** Splits a part's changes by host and works out the effects on each. */
import type { HostEffect, PerHost } from '../../../../renderers/renderer.ts'
import { compareStrings } from '../../../../renderers/shared/collections.ts'
import { itemRecordFolder } from '../../../../renderers/shared/model/part.ts'
import { findFileInHostBundle, type FileChange } from '../../bundle/compare.ts'
import type { FileManifest, PartManifest } from '../../bundle/rendering.ts'
import { findServicePartOnHost, type PlannerModel } from '../planner-model.ts'
import { isSshdPath, isSshdUnitAction } from '../../../../renderers/shared/access-paths.ts'

/**
 * By host and part, the effects (actions and interruptions) that a service specifies for this change. They replace the
 * effects that the changed files declare.
 */
export type EffectOverrides = PerHost<Readonly<Record<string, HostEffect>>>

/** The changes to one part on one host, before steps are ordered. */
export interface PartChange {
  readonly host: string
  readonly changes: readonly FileChange[]
  /** Whether the part is added, changed or removed. */
  readonly kind: 'new' | 'changed' | 'removed'
  readonly effects: readonly HostEffect[]
  /** The effects must run on this host. Otherwise the effects of cluster-wide files run on only one host. */
  readonly isHostSpecific: boolean
}

/** Sorted by host name, with the hosts in `last` at the end. */
export function splitFileChangesByHost(
  model: PlannerModel,
  changes: readonly FileChange[],
  last: readonly string[],
  overrides: EffectOverrides,
): readonly PartChange[] {
  const hosts = [...Map.groupBy(changes, (change) => change.host)].toSorted(
    ([a], [b]) => Number(last.includes(a)) - Number(last.includes(b)) || compareStrings(a, b),
  )
  return hosts.map(([, hostChanges]) => buildHostChange(model, hostChanges, overrides))
}

function buildHostChange(model: PlannerModel, changes: readonly FileChange[], overrides: EffectOverrides): PartChange {
  const { host, part } = changes[0]!
  const old = findServicePartOnHost(model.before.rendering, host, part)
  const next = findServicePartOnHost(model.after.rendering, host, part)
  const sorted = changes.toSorted((a, b) => compareStrings(a.path, b.path))
  if (next === undefined) {
    const { onRemove } = requireServicePartManifest(model, host, part)
    const effects = removalLeavesAllFilesOnHost(changes) ? [] : addSshdReload(changes, [onRemove])
    return { host, changes: sorted, kind: 'removed', effects, isHostSpecific: true }
  }
  const kind = old === undefined ? 'new' : 'changed'
  const override = Object.hasOwn(overrides, host) ? overrides[host]?.[part] : undefined
  if (override !== undefined) return { host, changes: sorted, kind, effects: [override], isHostSpecific: true }
  const applied = sorted.filter(({ leftover }) => leftover !== 'certain')
  // A removed file brings the old actions with it, which must not undo what the new ones have done.
  const hasNewActions = applied.some((change) => change.hasNewActions === true)
  const rank = (change: FileChange) => Number(hasNewActions && change.kind !== 'removed')
  const ordered = applied.toSorted((a, b) => rank(a) - rank(b))
  const declared = ordered.map((change) => requireChangedFileManifest(model, change).onChange)
  const effects = addSshdReload(changes, declared)
  return { host, changes: sorted, kind, effects, isHostSpecific: false }
}

/**
 * Adds a reload if sshd's files change without one, because the login that confirms the step would otherwise test the
 * old configuration. host-script/sshd.sh adapts the reload to how sshd runs on the host.
 */
function addSshdReload(changes: readonly FileChange[], effects: readonly HostEffect[]): readonly HostEffect[] {
  if (!changes.some(({ path, stays }) => stays !== true && isSshdPath(path))) return effects
  const acts = effects.flatMap((effect) => effect.acts)
  const reload: HostEffect = { acts: [{ unit: 'ssh.service', do: 'reload' }], interrupts: [], maxSeconds: 1 }
  return acts.some((act) => isSshdUnitAction(act, ['reload', 'restart', 'stop'])) ? effects : [...effects, reload]
}

/** Whether a removed part leaves all its files in place and keeps running, because the host may need it. */
export function removalLeavesAllFilesOnHost(changes: readonly FileChange[]): boolean {
  const files = changes.length > 1 ? changes.filter(({ path }) => !path.startsWith(itemRecordFolder)) : changes
  return files.every(({ stays }) => stays === true)
}

/** The part's new manifest, or its old one if the part is removed. Throws if neither revision has the part. */
export function requireServicePartManifest(model: PlannerModel, host: string, part: string): PartManifest {
  const manifest =
    findServicePartOnHost(model.after.rendering, host, part) ??
    findServicePartOnHost(model.before.rendering, host, part)
  if (manifest === undefined) throw new Error(`a change belongs to ${part} on ${host}, which neither side has`)
  return manifest
}

/** The file's new manifest, or its old one if the file is removed. Throws if the file is not in the rendering. */
export function requireChangedFileManifest(model: PlannerModel, change: FileChange): FileManifest {
  const side = change.kind === 'removed' ? model.before : model.after
  const file = findFileInHostBundle(side.rendering.hosts[change.host], change.path)?.file
  if (file === undefined) throw new Error(`a change refers to ${change.path} on ${change.host}, which was not rendered`)
  return file
}

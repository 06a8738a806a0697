/** Compares a step's actions with those of the two commits, which decides what happens if one of them fails. Pure. */
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import type { HostAction } from '../../../../renderers/renderer.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import type { ServicePartManifest } from '../../bundle/rendering.ts'
import type { MergedRolloutStep } from '../../rollout/steps/merge-steps.ts'
import type { ActionNotes } from '../../hosts/client/stage.ts'
import { findBundleServicePartById } from '../../hosts/state/bundle-lookup.ts'
import type { RolloutState } from './rollout-state.ts'

/** A part of the step, in the commit that the host has and in the one that it gets. */
interface PartVersions {
  readonly isCustom: boolean
  readonly old: ServicePartManifest | undefined
  readonly next: ServicePartManifest | undefined
}

export function buildActionNotes(
  { before, target, rollbackSources }: Pick<RolloutState, 'before' | 'target' | 'rollbackSources'>,
  { parts, layer }: Pick<MergedRolloutStep, 'parts' | 'layer'>,
  host: string,
  actions: readonly HostAction[],
): ActionNotes {
  const versions = parts.map((id) => ({
    isCustom: isCustomPart(id),
    old: findBundleServicePartById(before[host], id),
    next: findBundleServicePartById(target.hosts[host], id),
  }))
  const select = (isWanted: (action: HostAction) => boolean) =>
    actions.flatMap((action, index) => (isWanted(action) ? [index] : []))
  const added = select((action) => isNewAction(versions, action))
  const retired = select((action) => isRetiredAction(versions, action))
  const restored =
    rollbackSources === null ? [] : select((action) => versions.some((part) => part.isCustom && has(part.next, action)))
  return {
    isEssential: layer === 0 || layer >= 4,
    added,
    retired,
    restored,
    replaced: versions.flatMap((part) => listReplacedCommands(part, actions, added)),
  }
}

/** A built-in service derives some actions from the change, so all of them count as known once it is deployed. */
function isNewAction(versions: readonly PartVersions[], action: HostAction): boolean {
  if (versions.some(({ old }) => has(old, action))) return false
  return versions.some(
    ({ isCustom, old, next }) =>
      (isCustom && includes(old?.onRemove.acts ?? [], action)) ||
      ((isCustom || old === undefined) && has(next, action)),
  )
}

/** Whether only the deployed version of a custom item asks for the action, so that the new commit cannot correct it. */
function isRetiredAction(versions: readonly PartVersions[], action: HostAction): boolean {
  const owners = versions.filter(({ old }) => has(old, action) || includes(old?.onRemove.acts ?? [], action))
  return (
    owners.length > 0 && owners.every(({ isCustom }) => isCustom) && !versions.some(({ next }) => has(next, action))
  )
}

/** The deployed commands that the step no longer runs. Only they may be able to load the old files again. */
function listReplacedCommands(
  { isCustom, old, next }: PartVersions,
  actions: readonly HostAction[],
  added: readonly number[],
): ActionNotes['replaced'] {
  if (!isCustom || old === undefined) return []
  const own = next === undefined ? old.onRemove.acts : listChangeActions(next)
  const after = actions.findIndex((action, index) => 'run' in action && added.includes(index) && includes(own, action))
  if (after === -1) return []
  return listChangeActions(old)
    .filter((action) => 'run' in action && !includes(actions, action))
    .map((action) => ({ after, action }))
}

function has(part: ServicePartManifest | undefined, action: HostAction): boolean {
  return part?.files.some(({ onChange }) => includes(onChange.acts, action)) === true
}

/** All files of a custom item have the same actions. */
function listChangeActions({ files }: ServicePartManifest): readonly HostAction[] {
  return files[0]?.onChange.acts ?? []
}

function includes(actions: readonly HostAction[], action: HostAction): boolean {
  const key = canonicalJson(action)
  return actions.some((each) => canonicalJson(each) === key)
}

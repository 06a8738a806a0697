/** Completes a step's actions on one host, and tells the host what to do if one of them fails. Pure. */
import type { HostAction } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, PartManifest } from '../../bundle/rendering.ts'
import { isFileOfUnit, parseUnitCommands, findUnitBootProblems } from '../../hosts/state/boot-units.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { isCustomPart, layers } from '../../../../renderers/shared/model/part.ts'
import { endsDocker, listApplications, listChangeActions, runsProject } from '../../bundle/item-projects.ts'
import { applicationCommand } from '../../../../renderers/shared/model/application.ts'
import { canonicalJson } from '../../bundle/canonical.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import type { ActionNotes } from '../../hosts/client/stage.ts'
import { findBundlePart } from '../../hosts/state/bundle-lookup.ts'
import type { RolloutState } from './rollout-state.ts'

type Actions = readonly HostAction[]

/**
 * Units of packages that quorate installed are held back until their files are deployed, so they cannot be reloaded.
 * The step that deploys those files enables and starts them.
 */
export function addFirstStartUnitActions(actions: Actions, heldBack: readonly string[]): Actions {
  return heldBack.reduce(enableAndStartUnit, actions)
}

function enableAndStartUnit(actions: Actions, unit: string): Actions {
  const isUnitAction = (action: HostAction, ...verbs: readonly string[]) =>
    'unit' in action && action.unit === unit && verbs.includes(action.do)
  const index = actions.findIndex((action) => isUnitAction(action, 'start', 'restart', 'reload'))
  const first = actions[index]
  if (first === undefined) return actions
  const isEnabled = actions.slice(0, index).some((action) => isUnitAction(action, 'enable'))
  const start: HostAction = isUnitAction(first, 'reload') ? { unit, do: 'start' } : first
  return isEnabled ? actions.with(index, start) : actions.toSpliced(index, 1, { unit, do: 'enable' }, start)
}

/**
 * A step that starts a unit also enables what the unit needs at boot, so that its rollback undoes both.
 * Units whose files the lab writes are left to the end of the run, because the facts may describe an older file.
 */
export function addBootUnitActions(actions: Actions, facts?: HostFacts, target?: HostConfigBundle): Actions {
  if (facts?.units === undefined || target === undefined) return actions
  const commands = actions.flatMap(parseUnitCommands).filter(({ command }) => !['stop', 'disable'].includes(command))
  const isLabFile = (unit: string) => facts.managed.some(({ path }) => isFileOfUnit(path, unit))
  const units = findUnitBootProblems({ ...facts, manifest: target }, target)
    .filter(({ unit }) => commands.some((each) => each.unit === unit))
    .flatMap(({ repairs }) => (repairs.some(({ unit }) => isLabFile(unit)) ? [] : repairs))
    .flatMap(({ command, unit }) => (command === 'enable' ? [unit] : []))
    .filter((unit) => !commands.some((each) => each.unit === unit && each.command === 'enable'))
  return [...actions, ...unique(units).map((unit) => ({ unit, do: 'enable' }) as const)]
}

/** A part of the step, in the commit that the host has and in the one that it gets. */
interface PartVersions {
  readonly isCustom: boolean
  readonly old: PartManifest | undefined
  readonly next: PartManifest | undefined
}

/** Compares the actions with those of the two commits, which decides what happens if one of them fails. */
export function buildActionNotes(
  { before, target, facts, rollbackSources }: RolloutState,
  { parts, layer, writes }: MergedStep,
  host: string,
  actions: Actions,
): ActionNotes {
  const versions = parts.map((id) => ({
    isCustom: isCustomPart(id),
    old: findBundlePart(before[host], id),
    next: findBundlePart(target.hosts[host], id),
  }))
  const select = (isWanted: (action: HostAction) => boolean) =>
    actions.flatMap((action, index) => (isWanted(action) ? [index] : []))
  const added = select((action) => isNewAction(versions, action))
  const unused = writes.flatMap((write) => (write.host === host ? (write.unusedUnits ?? []) : []))
  const stoppedUnits = unused.flatMap(({ unit, outcome }) => (outcome === 'stopped' ? unit : []))
  // The unit may no longer exist, and no commit could correct that.
  const isAutomaticStop = (action: HostAction) => 'unit' in action && stoppedUnits.includes(action.unit)
  const retired = select((action) => isRetiredAction(versions, action) || isAutomaticStop(action))
  const restored =
    rollbackSources === null ? [] : select((action) => versions.some((part) => part.isCustom && has(part.next, action)))
  const replaced = versions.flatMap((part) => listReplacedCommands(part, actions, added))
  const cleanup =
    rollbackSources === null
      ? versions.flatMap((part) => listCleanupCommands(part, actions, before[host], facts.get(host)))
      : []
  const isEssential = layer === layers.allowing || layer >= layers.vpn
  return { isEssential, added, retired, restored, replaced, cleanup, ...(stoppedUnits.length > 0 && { stoppedUnits }) }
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
function listReplacedCommands(part: PartVersions, actions: Actions, added: readonly number[]): ActionNotes['replaced'] {
  const { isCustom, old, next } = part
  if (!isCustom || old === undefined) return []
  const own = next === undefined ? old.onRemove.acts : listChangeActions(next)
  const after = actions.findIndex((action, index) => 'run' in action && added.includes(index) && includes(own, action))
  if (after === -1) return []
  return listChangeActions(old)
    .filter((action) => 'run' in action && !includes(actions, action))
    .map((action) => ({ after, action }))
}

/**
 * If the host already had one of a new item's files, its application may have run before, and must not be removed. A
 * project that the item was to take over returns to its application.
 */
function listCleanupCommands(
  { isCustom, old, next }: PartVersions,
  actions: Actions,
  deployed?: HostConfigBundle,
  facts?: HostFacts,
): ActionNotes['replaced'] {
  if (!isCustom || old !== undefined || next === undefined) return []

  const after = actions.findIndex((action) => 'run' in action && action.run[0] !== 'systemctl' && has(next, action))
  if (after === -1) return []

  const owners = listApplications(deployed).filter((application) => runsProject(next, application))
  if (owners.length > 0) return owners.map(({ name }) => ({ after, action: applicationCommand('up', name) }))
  if (next.files.some(({ path }) => facts?.paths[path]?.kind !== 'absent')) return []

  const keepsDocker = listApplications(deployed).length > 0
  const commands = next.onRemove.acts.filter((action) => 'run' in action && !(keepsDocker && endsDocker(action)))
  return commands.map((action) => ({ after, action }))
}

function has(part: PartManifest | undefined, action: HostAction): boolean {
  return part?.files.some(({ onChange }) => includes(onChange.acts, action)) === true
}

function includes(actions: Actions, action: HostAction): boolean {
  const key = canonicalJson(action)
  return actions.some((each) => canonicalJson(each) === key)
}

/** Adapts the effects of a rollback to what the steps that it undoes really did. */
import { noEffect, type HostEffect } from '../../../../renderers/renderer.ts'
import { parseApplicationPartId } from '../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { changesOnlyActions } from '../../bundle/compare.ts'
import type { Step, HostWrite } from '../rollout.ts'
import { removalLeavesAllFilesOnHost, type PartChange } from './host-changes.ts'
import { parseGuestPartId } from '../../../../renderers/shared/guests/part-id.ts'

/** Adapts the effects of a rollback to what the part's confirmed steps, `undone`, really did. */
export function matchEffectsToUndoneSteps(hostChange: PartChange, undone: readonly Step[]): PartChange {
  const isOnHost = ({ host }: HostWrite) => host === hostChange.host
  const step = undone.find(({ writes }) => writes.some(isOnHost))
  const write = step?.writes.find(isOnHost)
  if (step === undefined || write === undefined) return hostChange
  if (write.acts.length === 0 && removalLeavesAllFilesOnHost(write.changes)) return { ...hostChange, effects: [] }
  if (isCustomPart(step.part)) return repeatCustomActions(hostChange, step, write)
  // Without its definition, the step's own action returns a project to how it ran before. `onRemove` would stop it.
  // Further actions start the containers again that the step has displaced.
  if (parseApplicationPartId(step.part) !== null && (hostChange.kind === 'removed' || hasDisplacedContainers(write)))
    return { ...hostChange, effects: [{ ...noEffect, acts: write.acts, maxSeconds: step.maxSeconds }] }
  const guest = parseGuestPartId(step.part)
  if (guest === null) return hostChange
  const effects = hostChange.effects.map((effect) => renameGuest(effect, guest))
  // The previous commit does not mention the settings that the step began to manage, so it cannot know their effects.
  const restart = effects.some(({ restarts }) => restarts !== undefined) ? [] : repeatRestart(step, write)
  const readdress = effects.some(({ readdresses }) => readdresses !== undefined) ? [] : reverseAddressChanges(step)
  return { ...hostChange, effects: [...effects, ...restart, ...readdress] }
}

/** See displaced-containers.ts. */
export function hasDisplacedContainers({ acts }: HostWrite): boolean {
  return acts.some((act) => 'run' in act && act.run[1] === 'pause')
}

/**
 * The previous commit may lack the actions that loaded the files, such as a reload or update-grub. They run again,
 * unless that commit has its own way to restore the same thing.
 */
function repeatCustomActions(hostChange: PartChange, step: Step, write: HostWrite): PartChange {
  if (write.changes.every(changesOnlyActions)) return hostChange

  const planned = hostChange.effects.flatMap((effect) => effect.acts)
  const removedUnits = hostChange.changes.flatMap(({ kind, path }) =>
    kind === 'removed' ? (/^\/etc\/systemd\/system\/([^/]+)$/.exec(path)?.[1] ?? []) : [],
  )
  // A command would keep a removed unit from being stopped while it still has its file.
  const omitsCommands = removedUnits.length > 0 || planned.some((act) => 'run' in act || hostChange.kind === 'removed')
  const handledUnits = [...removedUnits, ...planned.flatMap((act) => ('unit' in act ? [act.unit] : []))]
  const acts = write.acts.filter((act) =>
    'run' in act ? !omitsCommands : ['reload', 'restart'].includes(act.do) && !handledUnits.includes(act.unit),
  )
  // The actions of a removal would not load the files that come back.
  if (acts.length === 0 || hostChange.kind === 'new') return hostChange
  const interrupts = step.interrupts.filter((id) => id.endsWith(`@${hostChange.host}`))
  return { ...hostChange, effects: [...hostChange.effects, { acts, maxSeconds: step.maxSeconds, interrupts }] }
}

/** A guest that the run has renamed keeps its new name, while the previous commit has the old one. */
function renameGuest({ restarts, readdresses, ...effect }: HostEffect, guest: string): HostEffect {
  return {
    ...effect,
    ...(restarts === undefined ? {} : { restarts: { ...restarts, guest } }),
    ...(readdresses === undefined ? {} : { readdresses: { ...readdresses, guest } }),
  }
}

function repeatRestart({ restarts = [], maxSeconds }: Step, { acts }: HostWrite): readonly HostEffect[] {
  const command = acts.flatMap((act) => ('run' in act ? act.run : [])).join(' ')
  const brings = 'its settings'
  return restarts.map((guest) => ({ ...noEffect, acts, maxSeconds, restarts: { guest, brings, command } }))
}

function reverseAddressChanges({ readdresses = [] }: Step): readonly HostEffect[] {
  return readdresses.map(({ guest, gains, loses }) => ({
    ...noEffect,
    readdresses: { guest, gains: loses, loses: gains },
  }))
}

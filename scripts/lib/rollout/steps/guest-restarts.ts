/** Handles the guests that a step restarts: what that interrupts, and which restarts are left to the administrator. */
import { joinWithAnd } from '../../../../renderers/shared/words.ts'
import type { HostEffect, GuestRestart } from '../../../../renderers/renderer.ts'
import { findRestartBlocker, findStorageDependants } from '../../bundle/guests/storage-dependants.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { unique, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import type { PlannerOptions } from '../planner-options.ts'
import type { PartChange } from './host-changes.ts'

/**
 * Adds the dependants to each restart, and removes the actions and interruptions of restarts that are manual.
 * `postponeRestarts` makes all restarts manual. Stopped guests are not restarted at all.
 */
export function applyGuestRestartPolicy(change: PartChange, lab: LabRendering, options: PlannerOptions): PartChange {
  const { postponeRestarts = false, stoppedGuests = [] } = options
  const applyPolicy = (effect: HostEffect): HostEffect => {
    if (effect.restarts === undefined) return effect
    if (stoppedGuests.includes(effect.restarts.guest)) return { acts: [], interrupts: [], maxSeconds: 0 }
    const dependants = findStorageDependants(lab, [effect.restarts.guest]).map(({ name }) => name)
    const heldBy = findRestartBlocker(lab, effect.restarts.guest)
    const restarts = { ...effect.restarts, ...omitUndefined({ dependants: unlessEmpty(dependants), heldBy }) }
    if (!postponeRestarts && restarts.byHand !== true && heldBy === undefined) return { ...effect, restarts }
    return { acts: [], interrupts: [], maxSeconds: 0, restarts: { ...restarts, byHand: true } }
  }
  return { ...change, effects: change.effects.map(applyPolicy) }
}

/** The guests that are restarted automatically, and so are down for a while. */
export function restartedGuestNames(restarts: readonly GuestRestart[]): readonly string[] {
  return restarts.flatMap(({ guest, byHand }) => (byHand === true ? [] : [guest]))
}

/** The guests that are shut down for the automatic restarts. */
export function stoppedDependantNames(restarts: readonly GuestRestart[]): readonly string[] {
  return unique(restarts.flatMap(({ dependants = [], byHand }) => (byHand === true ? [] : dependants)))
}

export function explainGuestRestart({ guest, brings, command, byHand, dependants, heldBy }: GuestRestart): string {
  const names = dependants?.toReversed().join(', ')
  const settings = brings.split(', ')
  const [change, s] = settings.length === 1 ? [`change to ${brings}`, 's'] : [`changes to ${joinWithAnd(settings)}`, '']
  if (byHand !== true) {
    const reboot = `${guest} will reboot, because the ${change} need${s} a restart`
    return names === undefined ? reboot : `${reboot}; the guests that need its storage are down meanwhile: ${names}`
  }
  const reason = heldBy === undefined ? '' : ` because ${heldBy} needs its storage and has "restart: false"`
  const pending = `${guest} keeps running${reason}, and the ${change} take${s} effect at its next reboot (${command})`
  return names === undefined ? pending : `${pending}; before that, shut down ${names}`
}

/** Handles the guests that a step restarts: what that interrupts, and which restarts are left to the administrator. */
import type { HostEffect, Id, GuestRestart } from '../../../../renderers/renderer.ts'
import { unsafeChangeRefusal } from '../refusals.ts'
import type { PlanRefusal } from '../rollout.ts'
import type { HostPartChange } from './host-changes.ts'
import type { PlannerModel } from '../planner-model.ts'

/** Removes the actions and interruptions of restarts that are manual. `postponeRestarts` makes all restarts manual. */
export function applyRestartPolicy(hostChange: HostPartChange, postponeRestarts: boolean): HostPartChange {
  const applyPolicy = (effect: HostEffect): HostEffect => {
    const { restarts } = effect
    if (restarts === undefined || (!postponeRestarts && restarts.byHand !== true)) return effect
    return { acts: [], interrupts: [], maxSeconds: 0, restarts: { ...restarts, byHand: true } }
  }
  return hostChange.effects.some(({ restarts }) => restarts !== undefined)
    ? { ...hostChange, effects: hostChange.effects.map(applyPolicy) }
    : hostChange
}

export function collectGuestRestarts(hostChanges: readonly HostPartChange[]): readonly GuestRestart[] {
  return hostChanges.flatMap(({ effects }) => effects.flatMap(({ restarts }) => restarts ?? []))
}

/** The guests that are restarted automatically, and so are down for a while. */
export function restartedGuestNames(restarts: readonly GuestRestart[]): readonly string[] {
  return restarts.flatMap(({ guest, byHand }) => (byHand === true ? [] : [guest]))
}

/** Refuses to postpone a restart without which the guest would be unreachable. */
export function refusePostponedRestarts(step: {
  readonly service: string
  readonly part: string
  readonly restarts: readonly GuestRestart[]
}): readonly PlanRefusal[] {
  return step.restarts
    .filter(({ byHand, isRequired }) => byHand === true && isRequired === true)
    .map(({ guest }) => {
      const why = `${guest} moves to another network, and would be unreachable until its next reboot`
      const manual = `deploy without --postpone-restarts, and without "restart: false" in guests/${guest}.yaml`
      return unsafeChangeRefusal(step.service, step.part, guest, why, manual)
    })
}

/** The members on these guests, and everything that they provide. */
export function idsOnGuests({ members }: Pick<PlannerModel, 'members'>, guests: readonly string[]): readonly Id[] {
  if (guests.length === 0) return []
  return members.flatMap(({ id, host, provides }) => (guests.includes(host) ? [id, ...provides] : []))
}

export function explainGuestRestart({ guest, brings, command, byHand }: GuestRestart): string {
  return byHand === true
    ? `${guest} keeps running, and the change to ${brings} takes effect at its next reboot (${command})`
    : `${guest} will reboot, because the change to ${brings} needs a restart`
}

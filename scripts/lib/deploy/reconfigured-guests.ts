/** The running guests whose settings a rollout changes, and the steps that write to them before and after that. Pure. */
import type { RolloutState } from '../engine/step/rollout-state.ts'
import {
  findGuestSettingsChanges,
  isInAnyFolder,
  type GuestSettingsChange,
} from '../rollout/ordering/guest-settings.ts'
import { writtenHosts, type Step } from '../rollout/rollout.ts'

export interface ReconfiguredGuest extends GuestSettingsChange<Step> {
  readonly earlier: readonly Step[]
  readonly later: readonly Step[]
}

/** By name. Covers only the guests that the run has logged in to. */
export function findReconfiguredGuests(state: RolloutState | null): ReadonlyMap<string, ReconfiguredGuest> {
  const guests = new Map<string, ReconfiguredGuest>()
  if (state === null) return guests

  const steps = state.rollout.waves.flat()
  for (const change of findGuestSettingsChanges(state.before, state.target, steps)) {
    const fact = state.facts.get(change.guest)
    if (fact === undefined || fact.isUncreated === true) continue

    const own = steps.filter((step) => writtenHosts(step).includes(change.guest))
    const earlier = own.filter(({ id }) => id < change.step.id)
    guests.set(change.guest, { ...change, earlier, later: own.slice(earlier.length) })
  }
  return guests
}

/** Whether a disk that may hold quorate's state grows before any step writes to the guest. */
export function getsSpaceFirst(guest: ReconfiguredGuest | undefined): boolean {
  return guest?.earlier.length === 0 && isInAnyFolder('/var/lib/quorate', guest.enlarged)
}

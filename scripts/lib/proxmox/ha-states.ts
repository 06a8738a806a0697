/**
 * Interprets the HA state of a guest. pve-ha-manager 5.2.0 (Manager.pm) has started, stopped, request_start,
 * request_start_balance, request_stop, migrate, relocate, freeze, fence, recovery and error. The cluster's list has the
 * requested state instead until HA has seen the guest, which adds enabled, disabled and ignored. A state that is not
 * listed here counts as one in which HA is busy with the guest.
 */
import { kindOf, type GuestOfKind } from './guest-kinds.ts'

interface HaGuest {
  readonly ha: string
}

/** Returns an empty text if HA does not manage the guest. */
export function parseHaState(state: string): string {
  return state === 'ignored' ? '' : state === 'enabled' ? 'started' : state
}

/** Whether HA, if it manages the guest at all, lets it run where it is. */
export function doesHaLetRun({ ha }: HaGuest): boolean {
  return ha === '' || ha === 'started'
}

export function doesHaKeepStopped({ ha }: HaGuest): boolean {
  return ha === 'stopped' || ha === 'disabled'
}

export function isMovedByHa({ ha }: HaGuest): boolean {
  return ha === 'migrate' || ha === 'relocate'
}

/** HA leaves a guest in its error state alone until an administrator has disabled it. */
export function describeHaError({ ha, node }: HaGuest & { readonly node: string }): string | null {
  return ha === 'error' ? `HA has put it into the error state on ${node}` : null
}

export function formatHaResourceId(guest: GuestOfKind & { readonly vmid: number }): string {
  return `${kindOf(guest).haPrefix}:${guest.vmid}`
}

/** Returns 120 for "vm:120". */
export function parseHaResourceVmid(id: string): number {
  return Number(id.split(':')[1])
}

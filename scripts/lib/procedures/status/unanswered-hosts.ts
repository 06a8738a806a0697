/** Decides whether `status` and `drift` have heard from everything that should answer. Pure. */
import type { OtherGuestStatus } from '../../proxmox/guests/other-guest-status.ts'
import type { LabDriftStatus } from './drift.ts'

/** Whether every host has answered, except stopped guests and the hosts that are down for maintenance. */
export function haveAllHostsAnswered(status: LabDriftStatus): boolean {
  const { hosts, maintenance, stoppedGuests = {} } = status
  if (listGuestsOfSilentNodes(status).length > 0) return false
  const down = [...(maintenance?.hosts ?? []), ...Object.keys(stoppedGuests)]
  return Object.entries(hosts).every(([host, { reachable }]) => reachable || down.includes(host))
}

/** The guests with `os: other` whose node has not answered for them, unless the report has that node too. */
export function listGuestsOfSilentNodes({ hosts, otherGuests = {} }: LabDriftStatus): [string, OtherGuestStatus][] {
  return Object.entries(otherGuests).filter(([, { node, why }]) => why !== undefined && !Object.hasOwn(hosts, node))
}

/** The reasons why a maintenance must not start or end. Each function throws a FailureError. */
import { refused } from '../../failure.ts'
import { isStopped } from '../../proxmox/guest-power.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { adviseOnCephObstacles } from '../../proxmox/ceph/may-stop.ts'
import type { CephReading } from '../../proxmox/ceph/read-cluster.ts'
import { findCephObstaclesToUpdate } from '../upkeep/ceph-waits.ts'
import { isCephMember } from '../upkeep/request.ts'
import { toVmids, type GuestList } from '../upkeep/guest-operations.ts'
import { isOlderTarget } from '../upkeep/migration-targets.ts'
import type { MaintenanceRequest } from './plan.ts'

/** A disarmed HA ignores the request for maintenance mode, and moves no guest (pve-ha-manager 5.2.0, Manager.pm). */
export function refuseDisarmedHa(node: string, state: HostFacts['ha'] | undefined): void {
  if (state === 'unknown')
    throw refused('maintenance-blocked', node, {
      what: `the state of HA is unknown on ${node}`,
      next: `check "ha-manager status" on ${node}, and run again`,
    })
  if (state === 'disarmed' || state === 'disarming')
    throw refused('maintenance-blocked', node, {
      what: `HA is ${state}, so it would not migrate the guests of ${node}`,
      next: 'find out why it was disarmed; then run "ha-manager crm-command arm-ha" on a node, and run again',
    })
}

/** `interrupted` are the hosts that migrate or are shut down, and `down` the latter. */
export function refuseOwnInterruption(request: MaintenanceRequest, interrupted: string[], down: string[]): void {
  const { deployerHosts, target, acceptOutage } = request
  const host = interrupted.find((name) => deployerHosts.includes(name))
  if (host !== undefined)
    throw refused('maintenance-blocked', host, {
      what: `quorate is running on ${host} or connected through it`,
      next: `run quorate from another machine, with a route that does not need ${host}`,
    })
  const router = target.guestOrder?.find(
    ({ name, role }) => role === 'router' && down.includes(name) && !acceptOutage.includes(`way@${name}`),
  )?.name
  if (router !== undefined)
    throw refused('maintenance-blocked', router, {
      what: `the router ${router} would be shut down, which may cut quorate's route to the nodes`,
      next: `if this machine reaches the nodes without ${router}, add --accept-outage way@${router}`,
    })
}

export async function refuseCephOutage(request: MaintenanceRequest, reading: CephReading): Promise<void> {
  const { node, command = '' } = request
  if (!isCephMember(request, node)) return
  const obstacles = await findCephObstaclesToUpdate(request, reading, node, { isRepair: true })
  if (obstacles.length === 0) return
  const what = `it is not safe to interrupt Ceph on ${node}: ${obstacles.map(({ why }) => why).join('; ')}`
  throw refused('ceph-not-ready', node, { what, next: adviseOnCephObstacles(obstacles, command) })
}

/** `names` are the HA guests for which no node has the memory. */
export function refuseLackOfMemory({ node }: MaintenanceRequest, names: readonly string[]): void {
  if (names.length === 0) return
  throw refused('maintenance-blocked', node, {
    what: `no other node has the memory for ${names.join(', ')}, which HA would migrate regardless`,
    next: `shut down other guests first; or add --accept-outage ${names.map((name) => `guest@${name}`).join(' ')} to shut down ${names.join(', ')} instead`,
  })
}

/** HA moves its guests back as soon as the maintenance mode ends. */
export function refuseReturnToOlderVersion(request: MaintenanceRequest, haGuests: GuestList): void {
  const { node } = request
  const guests = haGuests.filter((guest) => !isStopped(guest) && isOlderTarget(request, guest.node, node))
  if (guests.length === 0) return
  const vmids = toVmids(guests).join(', ')
  throw refused('maintenance-blocked', node, {
    what: `HA would migrate ${vmids} back to ${node}, which runs an older major version of Proxmox VE`,
    next: `upgrade ${node} first; or shut down ${vmids}, and run again`,
  })
}

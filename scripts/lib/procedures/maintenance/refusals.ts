/** The reasons why a maintenance must not start or end. Each function throws a FailureError. */
import { refused } from '../../failure.ts'
import { isStopped } from '../../proxmox/guest-power.ts'
import type { PveClusterGuestSummary } from '../../proxmox/guests.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { describeOlderTarget } from '../upkeep/node-releases.ts'
import type { MaintenanceRequest } from './request.ts'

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
export function refuseOwnInterruption(
  { deployerHosts, target, acceptOutage }: MaintenanceRequest,
  interrupted: readonly string[],
  down: readonly string[],
): void {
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

/** `names` are the HA guests for which no node has the memory. */
export function refuseLackOfMemory({ node }: MaintenanceRequest, names: readonly string[]): void {
  if (names.length === 0) return
  throw refused('maintenance-blocked', node, {
    what: `no other node has the memory for ${names.join(', ')}, which HA would migrate regardless`,
    next: `shut down other guests first; or add --accept-outage ${names.map((name) => `guest@${name}`).join(' ')} to shut down ${names.join(', ')} instead`,
  })
}

/** HA moves its guests back as soon as the maintenance mode ends. */
export function refuseReturnToOlderVersion(
  request: MaintenanceRequest,
  haGuests: readonly PveClusterGuestSummary[],
): void {
  const { node } = request
  const guests = haGuests.filter(
    (guest) => !isStopped(guest) && describeOlderTarget(request, guest.node, node) !== null,
  )
  if (guests.length === 0) return
  const vmids = guests.map(({ vmid }) => vmid).join(', ')
  throw refused('maintenance-blocked', node, {
    what: `HA would migrate ${vmids} back to ${node}, which runs an older major version of Proxmox VE`,
    next: `upgrade ${node} first; or shut down ${vmids}, and run again`,
  })
}

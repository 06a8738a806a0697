/** Plans the operations that undo what a maintenance has recorded, however far its start got. */
import type { Checks } from '../../hosts/operations/checks.ts'
import { isStopped } from '../../proxmox/guest-power.ts'
import { doesHaKeepStopped } from '../../proxmox/ha-states.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import { requireCephDaemonsUp, waitForCephDaemons } from '../upkeep/ceph-waits.ts'
import { listMigrationDependants, planDependantStart } from '../upkeep/drain-dependants.ts'
import {
  nameGuest,
  needsHaMaintenance,
  waitForKnownGuestStatus,
  toVmids,
  type GuestList,
} from '../upkeep/guest-operations.ts'
import {
  requireHostAndGroupsHealthy,
  waitUntilHostIsReady,
  locateLabGuests,
  listGuestsDownWithHost,
} from '../upkeep/health-gates.ts'
import { listGuestsForReturn, planGuestReturn } from '../upkeep/return-guests.ts'
import { hostRunsProxmox } from '../upkeep/request.ts'
import { listMaintenanceCopies } from '../../hosts/open-work/list.ts'
import type { Group } from '../../../../renderers/renderer.ts'
import {
  changeMaintenanceNoout,
  listOtherNodes,
  runMaintenanceAction,
  saveMaintenanceRecord,
  NodeOperations,
  type MaintenancePlan,
  type MaintenanceRequest,
} from './plan.ts'
import { refuseDisarmedHa, refuseOwnInterruption, refuseReturnToOlderVersion } from './refusals.ts'

interface Ending extends MaintenanceRequest {
  readonly record: MaintenanceRecord
  readonly operations: NodeOperations
}

/** Collects the refusals in `checks`. The plan is safe only if there are none. */
export async function planMaintenanceEnd(request: MaintenanceRequest, checks: Checks): Promise<MaintenancePlan> {
  const { node, facts } = request
  const [record] = listMaintenanceCopies(facts, node)
  if (record === undefined) return { operations: [], readRecord: () => undefined, listDown: () => [] }
  const operations = new NodeOperations(node)
  // The node has no copy if it was reinstalled, or if another node was down when the maintenance ended.
  if (facts.get(node)?.maintenance === record)
    planReturn({ ...request, record, operations }, await checkReturn(request, record, checks))
  operations.add('forget-maintenance', ['remove', 'removed', 'the record from every node'], 'bookkeeping', async () => {
    // Removes the node's own copy last, so that a killed run still finds it.
    for (const host of [...listOtherNodes(request), node])
      if ((facts.get(host)?.maintenance?.node ?? node) === node) await runMaintenanceAction(request, host, 'forget')
  })
  return { operations: operations.list, readRecord: () => record, listDown: () => [] }
}

/** Waits for the node, and returns the cluster's guests. */
async function checkReturn(request: MaintenanceRequest, record: MaintenanceRecord, checks: Checks): Promise<GuestList> {
  const { node } = request
  const isProxmoxNode = hostRunsProxmox(request, node)
  if (request.apply && !request.acceptOutage.includes(node))
    await waitUntilHostIsReady(request, node, `${node} is not ready (to continue anyway, add --accept-outage ${node})`)
  if (isProxmoxNode) await waitForKnownGuestStatus(request, node)
  // After a shutdown of the lab, HA is armed only while the nodes boot.
  if (needsHaMaintenance(record)) await checks.attempt(async () => refuseDisarmedHa(node, await request.queryHaState()))
  const guests = isProxmoxNode ? await listGuestsForReturn(request, node) : []
  await checks.attempt(() => {
    const haGuests = guests.filter(({ vmid }) => record.managed.includes(vmid))
    refuseReturnToOlderVersion(request, haGuests)
  })
  await checks.attempt(() => {
    const returning = guests.filter((guest) => record.guests.includes(guest.vmid) && guest.node !== node)
    const stopped = returning.flatMap((guest) => listMigrationDependants(request, guest))
    refuseOwnInterruption(request, stopped, stopped)
  })
  return guests
}

function planReturn(ending: Ending, guests: GuestList): void {
  const { node, target, record, operations } = ending
  const { units, dependants, cephDaemons, nooutOsds } = record
  operations.add('record-maintenance', ['record', 'recorded', 'that the maintenance is ending'], 'bookkeeping', () =>
    saveMaintenanceRecord(ending, { ...record, state: 'ending' }),
  )
  if (units.length > 0)
    operations.add('return-router', ['start', 'started', units.join(', ')], 'hostCommands', async () => {
      for (const unit of units) await runMaintenanceAction(ending, node, 'release_unit', unit)
    })
  operations.add('wait-for-node', ['wait', 'waited', 'until it is healthy'], 'healthCheck', async () => {
    const down = listGuestsDownWithHost(target, await locateLabGuests(ending), node)
    await requireDeployedServicesHealthy(ending, [...down, ...record.down])
    // Guests may need the node's OSDs, but a failed disk must not keep them shut down.
    await waitForCephDaemons(ending, node, cephDaemons, 120)
  })
  if (hostRunsProxmox(ending, node)) planGuests(ending, guests)
  else if (dependants.length > 0) operations.list.push(planDependantStart(node, dependants))
  if (cephDaemons.length === 0) return
  const osds = nooutOsds.join(', ')
  const title = `wait for Ceph's daemons${nooutOsds.length === 0 ? '' : `, and then remove noout from ${osds}`}`
  const done = `waited for Ceph's daemons${nooutOsds.length === 0 ? '' : `, and then removed noout from ${osds}`}`
  operations.add('unset-noout', { title, done }, 'healthCheck', async () => {
    await requireCephDaemonsUp(ending, node, cephDaemons)
    await changeMaintenanceNoout(ending, 'unset', nooutOsds)
  })
}

function planGuests(ending: Ending, guests: GuestList): void {
  const { node, record, operations } = ending
  const stopped = guests.filter(isStopped)
  // After a run that failed, a guest may be stopped because of its migration.
  const elsewhere = stopped.filter((guest) => record.state === 'active' && guest.node !== node && guest.ha === '')
  const leftStopped = toVmids(elsewhere).filter((vmid) => !record.down.includes(nameGuest(ending, vmid)))
  for (const operation of planGuestReturn(ending, node, { ...record, leftStopped }, guests, record.managed)) {
    const isGuest = /^\d+$/.test(operation.subject)
    operations.list.push(isGuest ? { ...operation, subject: nameGuest(ending, Number(operation.subject)) } : operation)
  }
  const drained = [...record.guests, ...record.managed].filter((vmid) => !leftStopped.includes(vmid))
  const untouched = stopped
    .filter((guest) => !drained.includes(guest.vmid) || doesHaKeepStopped(guest))
    .map(({ vmid }) => nameGuest(ending, vmid))
  operations.add('check-groups', ['check', 'checked', 'the groups of its guests'], 'healthCheck', () =>
    requireDeployedServicesHealthy(ending, untouched),
  )
  operations.add('release-guests', ['let', 'let', 'its guests start at boot again'], 'bookkeeping', () =>
    runMaintenanceAction(ending, node, 'release_guests'),
  )
}

/**
 * Checks only what the node had before its maintenance, because no deployment has reached it since. `absent` are the
 * guests that are not running yet.
 */
function requireDeployedServicesHealthy(request: MaintenanceRequest, absent: readonly string[]): Promise<void> {
  const { node, target, facts, acceptOutage } = request
  const { parts = [], groups = [] } = facts.get(node)?.manifest ?? {}
  const wanted = new Set([node, ...groups.map(({ id }) => id)].filter((id) => !acceptOutage.includes(id)))
  const isWanted = ({ id }: Group) => wanted.has(id)
  const deployed: MaintenanceRequest = {
    ...request,
    target: { ...target, hosts: { ...target.hosts, [node]: { ...target.hosts[node]!, parts } } },
    checkGroupHealth: (all, ...rest) => request.checkGroupHealth(all.filter(isWanted), ...rest),
  }
  const what = `${node} is not healthy (to skip a check, add --accept-outage with its group, or with ${node} for the node's own services)`
  return requireHostAndGroupsHealthy(deployed, node, what, absent)
}

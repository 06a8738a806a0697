/** Plans the operations that undo what a maintenance has recorded, however far its start got. */
import { typicalTime } from '../../rollout/typical-times.ts'
import type { Checks } from '../../hosts/operations/checks.ts'
import { isStopped } from '../../proxmox/guest-power.ts'
import { listClusterGuests, doesHaKeepStopped } from '../../proxmox/guests.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import { requireCephDaemonsUp, waitForCephDaemons } from '../upkeep/ceph-waits.ts'
import { listMigrationDependants, planDependantStart } from '../upkeep/drain-dependants.ts'
import { needsHaMaintenance, type GuestOperation } from '../upkeep/guest-operations.ts'
import { waitForKnownGuestStatus } from '../upkeep/guest-status.ts'
import { requireHostAndGroupsHealthy, waitUntilHostIsReady } from '../upkeep/health-gates.ts'
import { planGuestReturn } from '../upkeep/return-guests.ts'
import { hostRunsProxmox, locateLabGuests } from '../upkeep/survey-updates.ts'
import { listMaintenanceCopies } from '../../hosts/open-work/list.ts'
import { listGuestsDownWithHost } from '../upkeep/affected-guests.ts'
import {
  changeMaintenanceNoout,
  createNodeOperation,
  listOtherNodes,
  runMaintenanceAction,
  saveMaintenanceRecord,
} from './node-operations.ts'
import { nameGuest } from './place-guests.ts'
import type { MaintenancePlan } from './plan.ts'
import { refuseDisarmedHa, refuseOwnInterruption, refuseReturnToOlderVersion } from './refusals.ts'
import type { MaintenanceRequest } from './request.ts'

/** Collects the refusals in `checks`. The plan is safe only if there are none. */
export async function planMaintenanceEnd(request: MaintenanceRequest, checks: Checks): Promise<MaintenancePlan> {
  const { node, facts } = request
  const [record] = listMaintenanceCopies(facts, node)
  const plan = { readRecord: () => record, listDown: () => [] }
  if (record === undefined) return { ...plan, operations: [] }
  const runsProxmox = hostRunsProxmox(request, node)
  const isOwnCopy = facts.get(node)?.maintenance === record
  // The node was reinstalled, or another node was down when the maintenance ended.
  if (!isOwnCopy) return { ...plan, operations: [planRecordRemoval(request)] }
  if (request.apply && !request.acceptOutage.includes(node))
    await waitUntilHostIsReady(request, node, `${node} is not ready (to continue anyway, add --accept-outage ${node})`)
  if (runsProxmox) await waitForKnownGuestStatus(request, node)
  // After a shutdown of the lab, HA is armed only while the nodes boot.
  if (needsHaMaintenance(record)) await checks.attempt(async () => refuseDisarmedHa(node, await request.queryHaState()))
  const guests = runsProxmox ? await listClusterGuests(request.commands, node) : []
  await checks.attempt(() => {
    refuseReturnToOlderVersion(
      request,
      guests.filter(({ vmid }) => record.managed.includes(vmid)),
    )
  })
  await checks.attempt(() => {
    const returning = guests.filter((guest) => record.guests.includes(guest.vmid) && guest.node !== node)
    const stopped = returning.flatMap((guest) => listMigrationDependants(request, guest))
    refuseOwnInterruption(request, stopped, stopped)
  })
  // After a run that failed, a guest may be stopped because of its migration.
  const leftStopped = guests
    .filter((guest) => record.state === 'active' && guest.node !== node && isStopped(guest) && guest.ha === '')
    .map(({ vmid }) => vmid)
    .filter((vmid) => !record.down.includes(nameGuest(request, vmid)))
  const guestOperations = planGuestReturn(request, node, { ...record, leftStopped }, guests, record.managed).map(
    (operation) =>
      /^\d+$/.test(operation.subject)
        ? { ...operation, subject: nameGuest(request, Number(operation.subject)) }
        : operation,
  )
  const drained = [...record.guests, ...record.managed].filter((vmid) => !leftStopped.includes(vmid))
  const untouched = guests
    .filter((guest) => isStopped(guest) && (!drained.includes(guest.vmid) || doesHaKeepStopped(guest)))
    .map(({ vmid }) => nameGuest(request, vmid))
  const operations = [
    createNodeOperation(
      request,
      'record-maintenance',
      ['record', 'recorded', 'that the maintenance is ending'],
      typicalTime('bookkeeping'),
      () => saveMaintenanceRecord(request, { ...record, state: 'ending' }),
    ),
    ...planRouterReturn(request, record.units),
    createNodeOperation(
      request,
      'wait-for-node',
      ['wait', 'waited', 'until it is healthy'],
      typicalTime('healthCheck'),
      async () => {
        const down = listGuestsDownWithHost(request.target, await locateLabGuests(request), node)
        await requireDeployedServicesHealthy(request, [...down, ...record.down])
        // Guests may need the node's OSDs, but a failed disk must not keep them shut down.
        await waitForCephDaemons(request, node, record.cephDaemons, 120)
      },
    ),
    ...(runsProxmox
      ? [
          ...guestOperations,
          createNodeOperation(
            request,
            'check-groups',
            ['check', 'checked', 'the groups of its guests'],
            typicalTime('healthCheck'),
            () => requireDeployedServicesHealthy(request, untouched),
          ),
          createNodeOperation(
            request,
            'release-guests',
            ['let', 'let', 'its guests start at boot again'],
            typicalTime('bookkeeping'),
            () => runMaintenanceAction(request, node, 'release_guests'),
          ),
        ]
      : record.dependants.length === 0
        ? []
        : [planDependantStart(node, record.dependants)]),
    ...planCephReturn(request, record),
    planRecordRemoval(request),
  ]
  return { ...plan, operations }
}

/**
 * Checks only what the node had before its maintenance, because no deployment has reached it since. `absent` are the
 * guests that are not running yet.
 */
function requireDeployedServicesHealthy(request: MaintenanceRequest, absent: readonly string[]): Promise<void> {
  const { node, target, facts, acceptOutage } = request
  const { parts = [], groups = [] } = facts.get(node)?.manifest ?? {}
  const wanted = new Set([node, ...groups.map(({ id }) => id)].filter((id) => !acceptOutage.includes(id)))
  const deployed: MaintenanceRequest = {
    ...request,
    target: { ...target, hosts: { ...target.hosts, [node]: { ...target.hosts[node]!, parts } } },
    checkGroupHealth: (all, ...rest) =>
      request.checkGroupHealth(
        all.filter(({ id }) => wanted.has(id)),
        ...rest,
      ),
  }
  const what = `${node} is not healthy (to skip a check, add --accept-outage with its group, or with ${node} for the node's own services)`
  return requireHostAndGroupsHealthy(deployed, node, what, absent)
}

function planRouterReturn(request: MaintenanceRequest, units: readonly string[]): readonly GuestOperation[] {
  const start = async () => {
    for (const unit of units) await runMaintenanceAction(request, request.node, 'release_unit', unit)
  }
  return units.length === 0
    ? []
    : [
        createNodeOperation(
          request,
          'return-router',
          ['start', 'started', units.join(', ')],
          typicalTime('hostCommands'),
          start,
        ),
      ]
}

function planCephReturn(
  request: MaintenanceRequest,
  { cephDaemons, nooutOsds }: MaintenanceRecord,
): readonly GuestOperation[] {
  const flags = nooutOsds.length === 0 ? '' : `, and then remove noout from ${nooutOsds.join(', ')}`
  const operation = createNodeOperation(
    request,
    'unset-noout',
    ['wait', 'waited', `for Ceph's daemons${flags}`],
    typicalTime('healthCheck'),
    async () => {
      await requireCephDaemonsUp(request, request.node, cephDaemons)
      await changeMaintenanceNoout(request, 'unset', nooutOsds)
    },
  )
  return cephDaemons.length === 0 ? [] : [{ ...operation, done: operation.done.replace('remove', 'removed') }]
}

/** Removes the node's own copy last, so that a killed run still finds it. */
function planRecordRemoval(request: MaintenanceRequest): GuestOperation {
  const { node, facts } = request
  const isAboutAnother = (host: string) => (facts.get(host)?.maintenance?.node ?? node) !== node
  return createNodeOperation(
    request,
    'forget-maintenance',
    ['remove', 'removed', 'the record from every node'],
    typicalTime('bookkeeping'),
    async () => {
      for (const host of [...listOtherNodes(request), node].filter((each) => !isAboutAnother(each)))
        await runMaintenanceAction(request, host, 'forget')
    },
  )
}

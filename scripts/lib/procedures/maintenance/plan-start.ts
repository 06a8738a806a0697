/** Plans the operations that empty a node, from what the hosts report and what an earlier run has recorded. */
import { typicalTime } from '../../rollout/typical-times.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import type { CephReading } from '../../proxmox/ceph/read-cluster.ts'
import type { Checks } from '../../hosts/operations/checks.ts'
import type { Dependant } from '../../proxmox/guests/dependants.ts'
import { isStopped } from '../../proxmox/guest-power.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import { listRunningCephDaemons, readCephFromMember, waitUntilCephCanSpareNode } from '../upkeep/ceph-waits.ts'
import {
  listDependantsToStop,
  listMigrationDependants,
  planDependantShutdown,
  addDependantsToMigration,
  type DependantsRecord,
} from '../upkeep/drain-dependants.ts'
import { planHaMaintenance, planDrain } from '../upkeep/drain-node.ts'
import {
  nameGuest,
  needsHaMaintenance,
  waitForNoGuest,
  toVmids,
  queryRunningVmids,
  type GuestOperation,
  type GuestList,
} from '../upkeep/guest-operations.ts'
import { adviseToRunAgain, requireHostCanGoDown, upkeepError, locateLabGuests } from '../upkeep/health-gates.ts'
import { hostRunsProxmox } from '../upkeep/request.ts'
import { listOpenWork } from '../../hosts/open-work/list.ts'
import { refuseOpenWork } from '../../hosts/open-work/rules.ts'
import { unique, filterValues } from '../../../../renderers/shared/collections.ts'
import { chooseOsdsForNoout } from '../upkeep/ceph-noout.ts'
import {
  changeMaintenanceNoout,
  runMaintenanceAction,
  saveMaintenanceRecord,
  NodeOperations,
  type MaintenancePlan,
  type MaintenanceRequest,
} from './plan.ts'
import { emptyGuestPlacement, placeGuests, type GuestPlacement } from './place-guests.ts'
import { refuseDisarmedHa, refuseOwnInterruption, refuseCephOutage } from './refusals.ts'
import { listRouterUnits, handOverRouter } from './routers.ts'
import { isPaused } from '../../proxmox/run-state.ts'

const defaultHoldHours = 24

interface NodeSurvey extends MaintenanceRequest {
  readonly earlier: MaintenanceRecord | undefined
  readonly placement: GuestPlacement
  /** The VMIDs of the guests to shut down. A guest is added if its target no longer takes it. */
  readonly staying: Set<number>
  /** The lab's guests, whether or not they are running. */
  readonly guestsOnNode: readonly string[]
  readonly dependants: readonly Dependant[]
  readonly reading: CephReading
  readonly units: readonly string[]
}

interface Start extends NodeSurvey {
  readonly operations: NodeOperations
  /** The record while the operations change it. */
  record: MaintenanceRecord
}

/** Collects the refusals in `checks`. The plan is safe only if there are none. */
export async function planMaintenanceStart(request: MaintenanceRequest, checks: Checks): Promise<MaintenancePlan> {
  const { node, facts } = request
  const own = facts.get(node)?.maintenance
  const earlier = own?.node === node ? own : undefined
  const intent = { command: 'maintenance start', apply: request.apply, hosts: [node] } as const
  await checks.attempt(() => refuseOpenWork(listOpenWork(facts, request.target), intent))
  await checks.attempt(() => refuseDisarmedHa(node, facts.get(node)?.ha))

  const isProxmoxNode = hostRunsProxmox(request, node)
  const placed = isProxmoxNode ? await checks.attempt(() => placeGuests(request, earlier)) : emptyGuestPlacement
  const placement = placed ?? emptyGuestPlacement
  const { running, targets, managed } = placement
  const staying = new Set(toVmids(running).filter((vmid) => !targets.has(vmid)))
  const guestsOnNode = Object.keys(filterValues(await locateLabGuests(request), (each) => each === node))
  const dependants = await listDependantsToStop(request, node, [...staying], [])
  const reading = await readCephFromMember(request, node)
  const units = await listRouterUnits(request)
  const survey = { ...request, earlier, placement, staying, guestsOnNode, dependants, reading, units }
  const start: Start = { ...survey, record: buildRecord(survey), operations: new NodeOperations(node) }
  const migrating = running.filter(({ vmid }) => targets.has(vmid) && !managed.includes(vmid))
  if (earlier?.state === 'active' && running.length + dependants.length + units.length === 0) {
    planRecordUpdate(start, earlier)
    return buildPlan(start, migrating)
  }

  await checks.attempt(() => {
    const stopped = [...start.record.down, ...migrating.flatMap((guest) => listMigrationDependants(request, guest))]
    refuseOwnInterruption(request, [node, ...guestsOnNode, ...stopped], stopped)
  })
  await checks.attempt(() => requireHostCanGoDown(request, node))
  await checks.attempt(() => refuseCephOutage(request, reading))
  // The waits for locks, replication and health may have taken many minutes.
  if (request.apply && needsHaMaintenance(placement))
    await checks.attempt(async () => refuseDisarmedHa(node, await request.queryHaState()))
  // A plan without the guests would claim that none is affected.
  if (placed === undefined) return { operations: [], readRecord: () => earlier, listDown: () => earlier?.down ?? [] }
  planOperations(start)
  return buildPlan(start, migrating)
}

function buildPlan(start: Start, migrating: GuestList): MaintenancePlan {
  const { targets } = start.placement
  return {
    operations: start.operations.list,
    destinations: Object.fromEntries(migrating.map(({ vmid }) => [nameGuest(start, vmid), targets.get(vmid)!])),
    readRecord: () => start.record,
    listDown: () => start.record.down,
  }
}

function buildRecord(survey: NodeSurvey): MaintenanceRecord {
  const { node, clock, holdAlertsHours, earlier, placement, reading } = survey
  const now = Math.round(clock.now())
  const keptHold = holdAlertsHours === undefined ? earlier?.alertsHeldUntil : undefined
  return {
    node,
    state: earlier?.state ?? 'starting',
    since: earlier?.since ?? now,
    alertsHeldUntil: keptHold ?? now + (holdAlertsHours ?? defaultHoldHours) * 3_600_000,
    down: listDown(survey, survey.dependants),
    managed: placement.managed,
    guests: placement.guests,
    unmovable: placement.unmovable,
    dependants: earlier?.dependants ?? [],
    usesHaMaintenance: placement.usesHaMaintenance,
    units: unique([...(earlier?.units ?? []), ...survey.units]),
    cephDaemons: unique([...(earlier?.cephDaemons ?? []), ...listRunningCephDaemons(reading, node)]),
    nooutOsds: unique([...(earlier?.nooutOsds ?? []), ...chooseOsdsForNoout(reading, node)]),
  }
}

function listDown(survey: NodeSurvey, dependants: readonly Dependant[]): readonly string[] {
  const own = hostRunsProxmox(survey, survey.node) ? nameGuests(survey, survey.staying) : survey.guestsOnNode
  return unique([...(survey.earlier?.down ?? []), ...own, ...dependants.map(({ name }) => name)])
}

function nameGuests(request: MaintenanceRequest, vmids: Iterable<number>): readonly string[] {
  return [...vmids].map((vmid) => nameGuest(request, vmid))
}

function changeRecord(start: Start, change: Partial<MaintenanceRecord>): Promise<void> {
  start.record = { ...start.record, ...change }
  return saveMaintenanceRecord(start, start.record)
}

/** For a node that is already empty. A killed run may have left copies behind, or the alerts get another time. */
function planRecordUpdate(start: Start, saved: MaintenanceRecord): void {
  const wanted = { ...saved, alertsHeldUntil: start.record.alertsHeldUntil }
  const nodes = [...start.facts.values()].filter(({ host }) => start.target.hosts[host]?.kind === 'node')
  if (nodes.every(({ maintenance }) => JSON.stringify(maintenance) === JSON.stringify(wanted))) return
  const words = ['update', 'updated', 'the record on every node'] as const
  start.operations.add('record-maintenance', words, 'bookkeeping', () => changeRecord(start, wanted))
}

function planOperations(start: Start): void {
  const { node, operations } = start
  const { units, nooutOsds, dependants: recorded } = start.record
  operations.add('record-maintenance', ['record', 'recorded', 'the maintenance on every node'], 'bookkeeping', () =>
    changeRecord(start, { state: 'starting' }),
  )
  const dependantsRecord: DependantsRecord = { recorded, save: (dependants) => changeRecord(start, { dependants }) }
  if (hostRunsProxmox(start, node)) planGuests(start, dependantsRecord)
  else {
    const shutdown = planDependantShutdown(node, () => [], dependantsRecord)
    operations.list.push(describeDependantShutdown(start, shutdown))
  }
  const handover = ['hand', 'handed', `over its virtual IPs by stopping ${units.join(', ')}`] as const
  if (units.length > 0) operations.add('hand-over-router', handover, 'healthCheck', () => handOverRouter(start, units))
  if (nooutOsds.length > 0)
    operations.add('set-noout', ['set', 'set', `noout on ${nooutOsds.join(', ')}`], 'hostCommands', () =>
      changeMaintenanceNoout(start, 'set', nooutOsds),
    )
  const check = ['check', 'checked', 'that it is empty, and that all groups work without it'] as const
  operations.add('confirm-maintenance', check, 'healthCheck', () => confirmMaintenance(start))
}

function planGuests(start: Start, dependantsRecord: DependantsRecord): void {
  const { node, placement, staying, operations } = start
  operations.add('hold-guests', ['keep', 'kept', 'its guests from starting at boot'], 'bookkeeping', () =>
    runMaintenanceAction(start, node, 'hold_guests'),
  )
  const migrating = [...placement.targets.keys()]
    .filter((vmid) => !placement.managed.includes(vmid))
    // HA has released the guest by then.
    .map((vmid) => ({ ...placement.running.find((guest) => guest.vmid === vmid)!, ha: '' }))
  const { migrations, stopDependants, shutDown } = planDrain(node, { ...dependantsRecord, migrating, staying })
  operations.list.push(...planHaMaintenance(node, placement, formatEvacuationTitle(start)))
  for (const [vmid, migration] of migrations) operations.list.push(describeMigration(start, vmid, migration))
  operations.list.push(describeDependantShutdown(start, stopDependants), describeShutdown(start, shutDown))
  planReturnToHa(start)
}

function formatEvacuationTitle(start: Start): string {
  const { running, targets, managed } = start.placement
  const guests = running.filter(({ vmid }) => targets.has(vmid) && managed.includes(vmid))
  const names = nameGuests(start, toVmids(guests))
  const restarts = guests.some(({ type }) => type === 'lxc') ? '; containers restart' : ''
  const effect = guests.length === 0 ? '' : `, which migrates ${names.join(', ')}${restarts}`
  return `put it into HA's maintenance mode${effect}`
}

function describeMigration(start: Start, vmid: number, operation: GuestOperation): GuestOperation {
  const { running, targets } = start.placement
  const guest = running.find((each) => each.vmid === vmid)!
  const title = `migrate to ${targets.get(vmid)}${guest.type === 'lxc' ? ', with a restart' : ''}`
  return addDependantsToMigration(start, guest, { ...operation, subject: nameGuest(start, vmid), title })
}

function describeDependantShutdown(start: Start, operation: GuestOperation): GuestOperation {
  const names = unique([...start.record.dependants, ...start.dependants].map(({ name }) => name))
  if (names.length === 0) return markAsRoutine(operation)
  return { ...operation, title: `shut down ${names.join(', ')}, which would lose a storage`, interrupts: names }
}

function describeShutdown(start: Start, operation: GuestOperation): GuestOperation {
  const names = nameGuests(start, start.staying)
  if (names.length === 0) return markAsRoutine(operation)
  const paused = start.placement.running.filter((guest) => isPaused(guest) && start.staying.has(guest.vmid))
  const wakeUp = paused.length === 0 ? '' : `; quorate resumes ${nameGuests(start, toVmids(paused)).join(', ')} first`
  const title = `shut down ${names.join(', ')}, which cannot migrate without a replica or shared storage, and room on another node${wakeUp}`
  return { ...operation, title, interrupts: names }
}

/** For an operation that is not expected to affect any guest. */
function markAsRoutine(operation: GuestOperation): GuestOperation {
  return { ...operation, isRoutine: true, duration: typicalTime('bookkeeping') }
}

/** A storage server that quorate has migrated in HA's place must not stay without failover for days. */
function planReturnToHa(start: Start): void {
  const { node, commands, staying } = start
  const vmids = start.record.unmovable
    .map((id) => Number(id.replace('ct:', '')))
    .filter((vmid) => !staying.has(vmid) && listMigrationDependants(start, { type: 'lxc', vmid }).length > 0)
  if (vmids.length === 0) return
  const words = ['let', 'let', `HA manage ${nameGuests(start, vmids).join(', ')} again`] as const
  start.operations.add('return-to-ha', words, 'hostCommands', async () => {
    const stopped = toVmids(start.record.dependants)
    for (const guest of await listClusterGuests(commands, node))
      if (vmids.includes(guest.vmid) && guest.node !== node && !stopped.includes(guest.vmid))
        await new Cluster(start, node).setHaState(guest.vmid, 'started')
  })
}

async function confirmMaintenance(start: Start): Promise<void> {
  const { node } = start
  const isProxmoxNode = hostRunsProxmox(start, node)
  const problem = `guests are still running on ${node}`
  if (isProxmoxNode) await waitForNoGuest(start, node, problem, 60, (guest) => guest.node === node && !isStopped(guest))
  await requireHostCanGoDown(start, node)
  await waitUntilCephCanSpareNode(start, node, { isRepair: true })
  // A guest may have been started during these waits.
  const running = isProxmoxNode ? await queryRunningVmids(start, node) : []
  if (running.length > 0)
    throw upkeepError('guests-still-running', `${problem}: ${running.join(', ')}`, adviseToRunAgain(start))
  await changeRecord(start, { state: 'active', down: listDown(start, start.record.dependants) })
}

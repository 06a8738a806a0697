/** Plans the operations that empty a node, from what the hosts report and what an earlier run has recorded. */
import { refused } from '../../failure.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { adviseOnCephObstacles } from '../../proxmox/ceph/may-stop.ts'
import type { CephReading } from '../../proxmox/ceph/read-cluster.ts'
import type { Checks } from '../../hosts/operations/checks.ts'
import type { Dependant } from '../../proxmox/guests/dependants.ts'
import { isPaused, isStopped } from '../../proxmox/guest-power.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import {
  findCephObstaclesToUpdate,
  isCephMember,
  listRunningCephDaemons,
  readCephFromMember,
  waitUntilCephCanSpareNode,
} from '../upkeep/ceph-waits.ts'
import { listDependantsToStop, listMigrationDependants, planDependantShutdown } from '../upkeep/drain-dependants.ts'
import { migrateAway, planHaMaintenance, shutDownGuests } from '../upkeep/drain-node.ts'
import { needsHaMaintenance, waitForNoGuest, type GuestOperation } from '../upkeep/guest-operations.ts'
import { listRunningVmids } from '../upkeep/guest-status.ts'
import { adviseToRunAgain, requireHostCanGoDown, upkeepError } from '../upkeep/health-gates.ts'
import { addDependantsToMigration } from '../upkeep/migrate-drained-guest.ts'
import { hostRunsProxmox, locateLabGuests } from '../upkeep/survey-updates.ts'
import { listOpenWork } from '../../hosts/open-work/list.ts'
import { refuseOpenWork } from '../../hosts/open-work/rules.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  changeMaintenanceNoout,
  createNodeOperation,
  runMaintenanceAction,
  saveMaintenanceRecord,
} from './node-operations.ts'
import { emptyGuestPlacement, nameGuest, placeGuests, type GuestPlacement } from './place-guests.ts'
import type { MaintenancePlan } from './plan.ts'
import { refuseDisarmedHa, refuseOwnInterruption } from './refusals.ts'
import type { MaintenanceRequest } from './request.ts'
import { listRouterUnits, waitForRouterHandover } from './routers.ts'

const defaultHoldHours = 24

/** The record while the operations change it. */
interface RecordKeeper {
  current: MaintenanceRecord
  save(change: Partial<MaintenanceRecord>): Promise<void>
}

/** Collects the refusals in `checks`. The plan is safe only if there are none. */
export async function planMaintenanceStart(request: MaintenanceRequest, checks: Checks): Promise<MaintenancePlan> {
  const { node, facts } = request
  const own = facts.get(node)?.maintenance
  const earlier = own?.node === node ? own : undefined
  const runsProxmox = hostRunsProxmox(request, node)
  const intent = { command: 'maintenance start', apply: request.apply, hosts: [node] } as const
  await checks.attempt(() => refuseOpenWork(listOpenWork(facts, request.target), intent))
  await checks.attempt(() => refuseDisarmedHa(node, facts.get(node)?.ha))
  const placed = runsProxmox ? await checks.attempt(() => placeGuests(request, earlier)) : emptyGuestPlacement
  const guestNodes = await locateLabGuests(request)
  const placement = placed ?? emptyGuestPlacement
  const vmidsToShutDown = new Set(
    placement.running.map(({ vmid }) => vmid).filter((vmid) => !placement.targets.has(vmid)),
  )
  const dependants = await listDependantsToStop(request, node, [...vmidsToShutDown], [])
  const guestsOnNode = Object.keys(guestNodes).filter((guest) => guestNodes[guest] === node)
  const listDown = (stopped: readonly Dependant[]) =>
    unique([
      ...(earlier?.down ?? []),
      ...(runsProxmox ? [...vmidsToShutDown].map((vmid) => nameGuest(request, vmid)) : guestsOnNode),
      ...stopped.map(({ name }) => name),
    ])
  const reading = await readCephFromMember(request, node)
  const units = await listRouterUnits(request)
  const record: RecordKeeper = {
    current: buildRecord(request, earlier, { placement, reading, units, down: listDown(dependants) }),
    save: (change) => saveMaintenanceRecord(request, (record.current = { ...record.current, ...change })),
  }
  const migrating = placement.running.filter(
    ({ vmid }) => placement.targets.has(vmid) && !placement.managed.includes(vmid),
  )
  const destinations = Object.fromEntries(
    migrating.map(({ vmid }) => [nameGuest(request, vmid), placement.targets.get(vmid)!]),
  )
  const plan = { destinations, readRecord: () => record.current, listDown: () => record.current.down }
  if (earlier?.state === 'active' && placement.running.length + dependants.length + units.length === 0)
    return { ...plan, operations: planRecordUpdate(request, record) }

  await checks.attempt(() => {
    const stopped = [...record.current.down, ...migrating.flatMap((guest) => listMigrationDependants(request, guest))]
    refuseOwnInterruption(request, [node, ...guestsOnNode, ...stopped], stopped)
  })
  await checks.attempt(() => requireHostCanGoDown(request, node))
  await checks.attempt(() => refuseCephOutage(request, reading))
  // The waits for locks, replication and health may have taken many minutes.
  if (request.apply && needsHaMaintenance(placement))
    await checks.attempt(async () => refuseDisarmedHa(node, await request.queryHaState()))
  // A plan without the guests would claim that none is affected.
  if (placed === undefined) return { operations: [], readRecord: () => earlier, listDown: () => earlier?.down ?? [] }
  const operations = [
    createNodeOperation(
      request,
      'record-maintenance',
      ['record', 'recorded', 'the maintenance on every node'],
      typicalTime('bookkeeping'),
      () => record.save({ state: 'starting' }),
    ),
    ...(runsProxmox
      ? planGuestOperations(request, record, { placement, vmidsToShutDown, dependants })
      : [planDependantStop(request, record, { vmidsToShutDown, dependants })]),
    ...planRouterHandover(request, record.current.units),
    ...planNoout(request, record.current.nooutOsds),
    createNodeOperation(
      request,
      'confirm-maintenance',
      ['check', 'checked', 'that it is empty, and that all groups work without it'],
      typicalTime('healthCheck'),
      async () => {
        const problem = `guests are still running on ${node}`
        if (runsProxmox)
          await waitForNoGuest(request, node, problem, 60, (guest) => guest.node === node && !isStopped(guest))
        await requireHostCanGoDown(request, node)
        await waitUntilCephCanSpareNode(request, node, { isRepair: true })
        // A guest may have been started during these waits.
        const running = runsProxmox ? await listRunningVmids(request, node) : []
        if (running.length > 0)
          throw upkeepError('guests-still-running', `${problem}: ${running.join(', ')}`, adviseToRunAgain(request))
        await record.save({ state: 'active', down: listDown(record.current.dependants) })
      },
    ),
  ]
  return { ...plan, operations }
}

interface NodeSurvey {
  readonly placement: GuestPlacement
  readonly reading: CephReading
  readonly units: readonly string[]
  readonly down: readonly string[]
}

function buildRecord(
  { node, clock, holdAlertsHours }: MaintenanceRequest,
  earlier: MaintenanceRecord | undefined,
  { placement, reading, units, down }: NodeSurvey,
): MaintenanceRecord {
  const now = Math.round(clock.now())
  const merge = (key: 'units' | 'cephDaemons' | 'nooutOsds', found: readonly string[]) =>
    unique([...(earlier?.[key] ?? []), ...found])
  // Ceph should still replace an OSD that is down, and a flag that is already set is not quorate's to remove.
  const osds = (reading.kind === 'answered' ? reading.report.osds : []).filter(
    (osd) => osd.node === node && osd.isUp && !osd.flags.includes('noout'),
  )
  const keptHold = holdAlertsHours === undefined ? earlier?.alertsHeldUntil : undefined
  return {
    node,
    state: earlier?.state ?? 'starting',
    since: earlier?.since ?? now,
    alertsHeldUntil: keptHold ?? now + (holdAlertsHours ?? defaultHoldHours) * 3_600_000,
    down,
    managed: placement.managed,
    guests: placement.guests,
    unmovable: placement.unmovable,
    dependants: earlier?.dependants ?? [],
    usesHaMaintenance: placement.usesHaMaintenance,
    units: merge('units', units),
    cephDaemons: merge('cephDaemons', listRunningCephDaemons(reading, node)),
    nooutOsds: merge(
      'nooutOsds',
      osds.map(({ id }) => `osd.${id}`),
    ),
  }
}

/** For a node that is already empty. A killed run may have left copies behind, or the alerts get another time. */
function planRecordUpdate(request: MaintenanceRequest, record: RecordKeeper): readonly GuestOperation[] {
  const { facts, target, node } = request
  const saved = facts.get(node)!.maintenance!
  const wanted = { ...saved, alertsHeldUntil: record.current.alertsHeldUntil }
  const isSaved = [...facts.values()].every(
    ({ host, maintenance }) =>
      target.hosts[host]?.kind !== 'node' || JSON.stringify(maintenance) === JSON.stringify(wanted),
  )
  const words = ['update', 'updated', 'the record on every node'] as const
  return isSaved
    ? []
    : [createNodeOperation(request, 'record-maintenance', words, typicalTime('bookkeeping'), () => record.save(wanted))]
}

async function refuseCephOutage(request: MaintenanceRequest, reading: CephReading): Promise<void> {
  const { node, command = '' } = request
  if (!isCephMember(request, node)) return
  const obstacles = await findCephObstaclesToUpdate(request, reading, node, { isRepair: true })
  if (obstacles.length === 0) return
  const what = `it is not safe to interrupt Ceph on ${node}: ${obstacles.map(({ why }) => why).join('; ')}`
  throw refused('ceph-not-ready', node, { what, next: adviseOnCephObstacles(obstacles, command) })
}

interface DrainSurvey {
  readonly placement: GuestPlacement
  /** The VMIDs of the guests to shut down. A guest is added if its target no longer takes it. */
  readonly vmidsToShutDown: Set<number>
  readonly dependants: readonly Dependant[]
}

function planGuestOperations(
  request: MaintenanceRequest,
  record: RecordKeeper,
  { placement, vmidsToShutDown, dependants }: DrainSurvey,
): readonly GuestOperation[] {
  const { node } = request
  const { running, targets, managed } = placement
  const joinNames = (vmids: Iterable<number>) => [...vmids].map((vmid) => nameGuest(request, vmid)).join(', ')
  const migrating = [...targets.keys()].flatMap((vmid) => running.filter((guest) => guest.vmid === vmid))
  const paused = running.filter((guest) => isPaused(guest) && vmidsToShutDown.has(guest.vmid)).map(({ vmid }) => vmid)
  const wakeUp = paused.length === 0 ? '' : `; quorate resumes ${joinNames(paused)} first`
  const haGuests = running.map(({ vmid }) => vmid).filter((vmid) => targets.has(vmid) && managed.includes(vmid))
  const migrations = migrating
    .filter(({ vmid }) => !managed.includes(vmid))
    .map((guest) =>
      addDependantsToMigration(request, guest, {
        // HA has released the guest by then.
        ...migrateAway({ ...guest, ha: '' }, (hasMoved) => hasMoved || vmidsToShutDown.add(guest.vmid)),
        subject: nameGuest(request, guest.vmid),
        title: `migrate to ${targets.get(guest.vmid)}${guest.type === 'lxc' ? ', with a restart' : ''}`,
      }),
    )
  const shutDown = shutDownGuests(node, vmidsToShutDown)
  const restarts = migrating.some(({ type, vmid }) => type === 'lxc' && haGuests.includes(vmid))
    ? '; containers restart'
    : ''
  const haTitle = `put it into HA's maintenance mode${haGuests.length === 0 ? '' : `, which migrates ${joinNames(haGuests)}${restarts}`}`
  return [
    createNodeOperation(
      request,
      'hold-guests',
      ['keep', 'kept', 'its guests from starting at boot'],
      typicalTime('bookkeeping'),
      () => runMaintenanceAction(request, node, 'hold_guests'),
    ),
    ...planHaMaintenance(node, placement).map((operation) =>
      operation.kind === 'enter-ha-maintenance' ? { ...operation, title: haTitle } : operation,
    ),
    ...migrations,
    planDependantStop(request, record, { vmidsToShutDown, dependants }),
    vmidsToShutDown.size === 0
      ? { ...shutDown, isRoutine: true, duration: typicalTime('bookkeeping') }
      : {
          ...shutDown,
          title: `shut down ${joinNames(vmidsToShutDown)}, which cannot migrate without a replica or shared storage, and room on another node${wakeUp}`,
          interrupts: joinNames(vmidsToShutDown).split(', '),
        },
    ...planReturnToHa(request, record, vmidsToShutDown),
  ]
}

function planDependantStop(
  { node }: MaintenanceRequest,
  record: RecordKeeper,
  { vmidsToShutDown, dependants }: Omit<DrainSurvey, 'placement'>,
): GuestOperation {
  const recorded = record.current.dependants
  const names = unique([...recorded, ...dependants].map(({ name }) => name))
  const save = (all: readonly Dependant[]) => record.save({ dependants: all })
  const operation = planDependantShutdown(node, () => [...vmidsToShutDown], { recorded, save })
  return names.length === 0
    ? { ...operation, isRoutine: true, duration: typicalTime('bookkeeping') }
    : { ...operation, title: `shut down ${names.join(', ')}, which would lose a storage`, interrupts: names }
}

/** A storage server that quorate has migrated in HA's place must not stay without failover for days. */
function planReturnToHa(
  request: MaintenanceRequest,
  record: RecordKeeper,
  vmidsToShutDown: ReadonlySet<number>,
): readonly GuestOperation[] {
  const { node, commands } = request
  const vmids = record.current.unmovable
    .map((id) => Number(id.replace('ct:', '')))
    .filter((vmid) => !vmidsToShutDown.has(vmid) && listMigrationDependants(request, { type: 'lxc', vmid }).length > 0)
  const words = ['let', 'let', `HA manage ${vmids.map((vmid) => nameGuest(request, vmid)).join(', ')} again`] as const
  const operation = createNodeOperation(request, 'return-to-ha', words, typicalTime('hostCommands'), async () => {
    const stopped = record.current.dependants.map(({ vmid }) => vmid)
    for (const guest of await listClusterGuests(commands, node))
      if (vmids.includes(guest.vmid) && guest.node !== node && !stopped.includes(guest.vmid))
        await new Cluster(request, node).setHaState(guest.vmid, 'started')
  })
  return vmids.length === 0 ? [] : [operation]
}

function planRouterHandover(request: MaintenanceRequest, units: readonly string[]): readonly GuestOperation[] {
  if (units.length === 0) return []
  const words = ['hand', 'handed', `over its virtual IPs by stopping ${units.join(', ')}`] as const
  const operation = createNodeOperation(request, 'hand-over-router', words, typicalTime('healthCheck'), async () => {
    for (const unit of units) await runMaintenanceAction(request, request.node, 'hold_unit', unit)
  })
  return [{ ...operation, verify: () => waitForRouterHandover(request) }]
}

function planNoout(request: MaintenanceRequest, osds: readonly string[]): readonly GuestOperation[] {
  const words = ['set', 'set', `noout on ${osds.join(', ')}`] as const
  return osds.length === 0
    ? []
    : [
        createNodeOperation(request, 'set-noout', words, typicalTime('hostCommands'), () =>
          changeMaintenanceNoout(request, 'set', osds),
        ),
      ]
}

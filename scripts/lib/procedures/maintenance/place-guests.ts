/** Decides what happens to each running guest of the node. Changes nothing. */
import { refreshGuestPower } from '../../proxmox/guest-power.ts'
import { listClusterGuests } from '../../proxmox/guests.ts'
import { formatHaResourceId } from '../../proxmox/ha-states.ts'
import { cacheQueries } from '../../proxmox/pvesh.ts'
import { querySpareMemoryBytes, rankNodesBySpareMemory } from '../../proxmox/spare-memory.ts'
import type { MaintenanceRecord } from '../../hosts/open-work/records.ts'
import { listGuestsToDrain, listMigrationCandidates, mergeDrainedGuests } from '../upkeep/drain-node.ts'
import { findMigrationTarget, startTargetSearch, listHaTargets, type PlannedMove } from '../upkeep/migration-targets.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { nameGuest, type GuestList } from '../upkeep/guest-operations.ts'
import { refuseLackOfMemory } from './refusals.ts'
import type { MaintenanceRequest } from './plan.ts'

export interface GuestPlacement extends Pick<
  MaintenanceRecord,
  'managed' | 'guests' | 'unmovable' | 'usesHaMaintenance'
> {
  /** The guests that are running on the node now. */
  readonly running: GuestList
  /** By VMID, the node for each guest that can migrate, in the order of the migrations. HA may choose another one. */
  readonly targets: ReadonlyMap<number, string>
}

export const emptyGuestPlacement: GuestPlacement = {
  managed: [],
  guests: [],
  unmovable: [],
  usesHaMaintenance: false,
  running: [],
  targets: new Map(),
}

/** The lists include those of `earlier`, because a killed run may have moved or stopped those guests already. */
export async function placeGuests(request: MaintenanceRequest, earlier?: MaintenanceRecord): Promise<GuestPlacement> {
  const { commands, node } = request
  const found = await listGuestsToDrain(request, node)
  const all = await refreshGuestPower(commands, node, await listClusterGuests(commands, node))
  const running = all.filter(({ vmid }) => found.guests.includes(vmid) || found.managed.includes(vmid))
  const unmovable = new Set([...(earlier?.unmovable ?? []), ...(found.unmovable ?? [])])
  const isMovable = (vmid: number) => ![...unmovable].some((id) => id.endsWith(`:${vmid}`))
  const haGuests = running.filter(({ vmid }) => found.managed.includes(vmid) && isMovable(vmid))
  const moves = await placeHaGuests(request, haGuests)
  for (const each of haGuests) if (!moves.some(({ guest }) => guest === each)) unmovable.add(formatHaResourceId(each))
  const others = running.filter(({ vmid }) => found.guests.includes(vmid))
  for (const guest of listMigrationCandidates(request, others, [...unmovable])) {
    const to = await findMigrationTarget(request, guest, moves)
    if (to !== null) moves.push({ guest, to })
  }
  return {
    ...mergeDrainedGuests(earlier, { ...found, unmovable: [...unmovable] }),
    usesHaMaintenance:
      earlier?.usesHaMaintenance === true || (all.some(({ ha }) => ha !== '') && !(await isInHaMaintenance(request))),
    running,
    targets: new Map(moves.map(({ guest, to }) => [guest.vmid, to])),
  }
}

/** HA does not consider memory. Gives the largest guest to the node with the most to spare, and so on. */
async function placeHaGuests(request: MaintenanceRequest, guests: GuestList): Promise<PlannedMove[]> {
  if (guests.length === 0) return []
  const search = await startTargetSearch(request, request.node, guests)
  const targets = new Map<number, readonly string[]>()
  for (const guest of guests) targets.set(guest.vmid, await listHaTargets(search, guest))
  const cached = cacheQueries(request.commands)
  const moves: PlannedMove[] = []
  const tooLarge: string[] = []
  for (const guest of guests.toSorted((a, b) => b.memoryBytes - a.memoryBytes)) {
    const name = nameGuest(request, guest.vmid)
    const [to] = await rankNodesBySpareMemory(cached, targets.get(guest.vmid) ?? [], moves)
    if (to !== undefined && guest.memoryBytes <= (await querySpareMemoryBytes(cached, to, moves)))
      moves.push({ guest, to })
    else if (!request.acceptOutage.includes(`guest@${name}`)) tooLarge.push(name)
  }
  refuseLackOfMemory(request, tooLarge)
  return moves
}

/** Whether an administrator has asked for HA's maintenance mode, which must then outlast this maintenance. */
async function isInHaMaintenance({ commands, node }: MaintenanceRequest): Promise<boolean> {
  const text = (await readPmxcfsFiles(commands, node, ['ha/manager_status'])).get('ha/manager_status') ?? ''
  try {
    const status = JSON.parse(text) as { node_request?: Record<string, { maintenance?: number }> }
    return status.node_request?.[node]?.maintenance === 1
  } catch {
    // HA has not written a status yet.
    return false
  }
}

/** Decides where the running guests of a node go during its update, and which of them cannot leave. */
import { parseGuestConfig, listConfiguredVolumes } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveStorageCfg, isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { rankNodesBySpareMemory } from '../../proxmox/spare-memory.ts'
import { listClusterGuests, type GuestSummary } from '../../proxmox/guests.ts'
import { pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import { listReplicationJobs } from '../../proxmox/jobs.ts'
import type { GuestMigration } from '../../proxmox/migrate-guest.ts'
import {
  listHaRulesOfGuest,
  parseAntiAffinityRules,
  findViolatedAntiAffinityRules,
} from '../../proxmox/guests/mobility/ha-rules.ts'
import { createMigrationCheck, type GuestMigrationCheck } from '../../proxmox/guests/mobility/migration-check.ts'
import type { MigrationObstacle, MigrationObstacleKind } from '../../proxmox/guests/mobility/migration-obstacles.ts'
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listMigrationDependants } from './drain-dependants.ts'
import { upkeepError } from './health-gates.ts'
import { isAvailableNode, listAvailableNodes, type DowntimeRequest } from './request.ts'
import type { GuestList } from './guest-operations.ts'

export type PlannedMove = Pick<GuestMigration, 'guest' | 'to'>

type Kinds = readonly MigrationObstacleKind[]

interface TargetSearch {
  readonly request: DowntimeRequest
  readonly check: GuestMigrationCheck
}

/**
 * These do not keep a guest from migrating during an update. A drain waits for locks and replicas, checks the bandwidth
 * limit for the whole node, and copies no disks. HA's preferences do not count for a node in maintenance mode.
 */
const handledByDrain: Kinds = ['lock', 'replication', 'bandwidth', 'space', 'ha-rule']
/** HA does not consider memory, and a guest that returns has already fitted on its node. */
const withoutMemory: Kinds = [...handledByDrain, 'memory']

/**
 * Returns a node that has the guest's replica, or else the one with its shared storage and the most free memory. `earlier`
 * are the migrations that are planned before this one. A storage server that HA has released goes where HA will leave it.
 */
export async function findMigrationTarget(
  request: DowntimeRequest,
  guest: GuestSummary,
  earlier: readonly PlannedMove[] = [],
): Promise<string | null> {
  const replicaNodes = (await listReplicationJobs(request.commands, guest.node))
    .filter((job) => job.vmid === guest.vmid && job.hasReplica && !job.isDisabled && !job.isBeingRemoved)
    .map(({ target }) => target)
    .filter((node) => isAvailableNode(request, node))
  const search = await startTargetSearch(request, guest.node, [guest], earlier)
  const needsNoCopy = hasOnlySharedDisks(search.check, guest) && !(await willLoseStorage(request, guest, earlier))
  const otherNodes = listAvailableNodes(request).filter((node) => node !== guest.node)
  const sharingNodes = needsNoCopy ? await rankNodesBySpareMemory(request.commands, otherNodes, earlier) : []
  const isHaServer =
    listMigrationDependants(request, guest).length > 0 &&
    parsePveSectionsById(search.check.files.get('ha/resources.cfg') ?? '').has(String(guest.vmid))
  const candidates = isHaServer ? await listBestHaTargets(search, guest) : unique([...replicaNodes, ...sharingNodes])

  const blocked: (readonly MigrationObstacle[])[] = []
  for (const to of candidates) {
    const obstacles = await reportObstacles(search, { guest, to }, handledByDrain)
    if (obstacles.length === 0) return to
    blocked.push(obstacles)
  }
  for (const obstacles of blocked) refuseNeedlessShutdown(request, guest, obstacles)
  return null
}

/** An HA guest does not return to a node from which its rules would take it away again. */
export async function canReturnToNode(request: DowntimeRequest, move: PlannedMove): Promise<boolean> {
  const ignored = withoutMemory.filter((kind) => kind !== 'ha-rule')
  const search = await startTargetSearch(request, move.guest.node, [move.guest])
  return (await reportObstacles(search, move, ignored)).length === 0
}

/** HA chooses the target itself, so a guest is left to HA only if every possible target is safe. */
export async function findUnmovableHaGuests(
  request: DowntimeRequest,
  node: string,
  guests: GuestList,
): Promise<GuestList> {
  if (guests.length === 0) return []
  const search = await startTargetSearch(request, node, guests)
  const unmovable: GuestSummary[] = []
  for (const guest of guests.filter(({ ha }) => ha === 'started')) {
    const targets = await listHaTargets(search, guest)
    const obstacles: MigrationObstacle[] = []
    for (const to of targets)
      if (obstacles.every(hasFix)) obstacles.push(...(await findObstacles(search, { guest, to }, withoutMemory)))
    refuseNeedlessShutdown(request, guest, obstacles)

    const obstacle =
      targets.length === 0 ? 'the HA rules allow no other node' : obstacles.find((each) => !hasFix(each))?.what
    if (obstacle === undefined) continue
    request.reportProgress(node, `${guest.vmid} stays on ${node}, and HA ignores it meanwhile: ${obstacle}`)
    unmovable.push(guest)
  }
  return unmovable
}

export async function startTargetSearch(
  request: DowntimeRequest,
  node: string,
  guests: GuestList,
  earlier: readonly PlannedMove[] = [],
): Promise<TargetSearch> {
  const destinations = new Map(earlier.map(({ guest, to }) => [guest.vmid, to]))
  const options = { antiAffinity: request.target.antiAffinity, earlier, destinations }
  return { request, check: await createMigrationCheck(request.commands, node, guests, options) }
}

/** A guest that cannot migrate is shut down for a reboot. That outage is needless if a command clears its way. */
function refuseNeedlessShutdown(
  { command = 'upkeep' }: DowntimeRequest,
  { vmid, node }: GuestSummary,
  obstacles: readonly MigrationObstacle[],
): void {
  if (obstacles.length === 0 || !obstacles.every(hasFix)) return

  const what = `guest ${vmid} cannot migrate away from ${node}: ${obstacles.map((each) => each.what).join('; ')}`
  const next = `${obstacles.map(({ fix }) => fix).join('; ')}; then run "quorate ${command} --apply" again`
  throw upkeepError('guest-migration-blocked', what, next)
}

function hasFix({ fix }: MigrationObstacle): boolean {
  return fix !== undefined
}

/** Reports the first obstacle, and returns all. */
async function reportObstacles(
  search: TargetSearch,
  { guest, to }: PlannedMove,
  ignored: Kinds,
): Promise<readonly MigrationObstacle[]> {
  const obstacles = await findObstacles(search, { guest, to }, ignored)
  const [first] = obstacles
  if (first === undefined) return []

  const advice = first.fix === undefined ? '' : `; ${first.fix}`
  search.request.reportProgress(guest.node, `${guest.vmid} cannot migrate to ${to}: ${first.what}${advice}`)
  return obstacles
}

async function findObstacles(
  search: TargetSearch,
  { guest, to }: PlannedMove,
  ignored: Kinds,
): Promise<readonly MigrationObstacle[]> {
  if (guest.isRunning && isOlderTarget(search.request, guest.node, to))
    return [{ kind: 'cluster', what: `${to} runs an older major version of Proxmox VE than ${guest.node}` }]
  return (await search.check.findObstacles(guest, to)).filter(({ kind }) => !ignored.includes(kind))
}

/** Whether `to` is known to run an older major version than `from`. Proxmox does not support such a migration. */
export function isOlderTarget({ releases = {} }: DowntimeRequest, from: string, to: string): boolean {
  return (releases[to] ?? Infinity) < (releases[from] ?? 0)
}

export function listDebianReleases(facts: ReadonlyMap<string, Pick<HostFacts, 'debian'>>): PerHost<number> {
  const releases = [...facts].map(([host, { debian }]) => [host, Number.parseInt(debian, 10)] as const)
  return Object.fromEntries(releases.filter(([, release]) => Number.isInteger(release)))
}

function hasOnlySharedDisks({ files }: GuestMigrationCheck, guest: GuestSummary): boolean {
  const storages = parsePveStorageCfg(files.get('storage.cfg') ?? '')
  const disks = listConfiguredVolumes(parseGuestConfig(files.get(pmxcfsGuestPath(guest)) ?? '').current)
    // A local cloud-init volume is copied too, but has only 4 MiB.
    .filter(({ source, storage }) => storage !== undefined && !/-cloudinit\b/.test(source))
    .map(({ storage = '' }) => storages.get(storage))
  return disks.length > 0 && disks.every((storage) => storage !== undefined && isSharedStorageSection(storage))
}

/** Whether its node serves one of its storages, or a guest that stays there. It then has to stop on any node. */
async function willLoseStorage(
  { commands, target }: DowntimeRequest,
  { node, vmid }: GuestSummary,
  earlier: readonly PlannedMove[],
): Promise<boolean> {
  const users = listStorageUsers(target)
  if (users.every((each) => each.vmid !== vmid || each.uses === undefined)) return false
  const leaving = earlier.map(({ guest }) => guest.vmid)
  const guests = await listClusterGuests(commands, node)
  const staying = guests.filter((each) => each.node === node && !leaving.includes(each.vmid))
  const names = users.filter((user) => staying.some((each) => each.vmid === user.vmid)).map(({ name }) => name)
  return findStorageDependants(target, [node, ...names]).some((each) => each.vmid === vmid)
}

/** HA would move the guest on from a node with a lower priority. */
async function listBestHaTargets(search: TargetSearch, guest: GuestSummary): Promise<readonly string[]> {
  const targets = await listHaTargets(search, guest)
  const entries = listHaRulesOfGuest(search.check.files, guest.vmid).flatMap(({ list }) => list('nodes'))
  const priority = (node: string) => Number(entries.find((entry) => entry.startsWith(`${node}:`))?.split(':')[1] ?? 0)
  return targets.filter((node) => priority(node) === Math.max(...targets.map(priority)))
}

/** Returns the other nodes that HA may choose for the guest. */
export async function listHaTargets(search: TargetSearch, { node, vmid }: GuestSummary): Promise<string[]> {
  const { request } = search
  const { files } = search.check
  const placement = listHaRulesOfGuest(files, vmid).find(({ type }) => type === 'node-affinity' || type === 'group')
  const isRestricted = placement?.isSet('strict') === true || placement?.isSet('restricted') === true
  const listed = placement?.list('nodes').map((entry) => entry.split(':')[0]) ?? []
  const rules = parseAntiAffinityRules(files.get('ha/rules.cfg') ?? '')
  const guests = Object.values(rules).flat().includes(vmid) ? await listClusterGuests(request.commands, node) : []
  const others = listAvailableNodes(request).filter((to) => to !== node)
  const allowed = others.filter((to) => findViolatedAntiAffinityRules(rules, guests, vmid, to).length === 0)
  const preferred = allowed.filter((to) => listed.includes(to))
  // HA uses a node that the rule does not list only if no listed one is left.
  return isRestricted || preferred.length > 0 ? preferred : allowed
}

/** Decides where the running guests of a node go during its update, and which of them cannot leave. */
import { parseGuestConfig, listConfiguredVolumes } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveStorageCfg, isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { findStorageDependants, listStorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { rankNodesBySpareMemory } from '../../proxmox/spare-memory.ts'
import { listClusterGuests, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import { listReplicationJobs } from '../../proxmox/jobs.ts'
import type { GuestMigration } from '../../proxmox/migrate-guest.ts'
import {
  listHaRulesOfGuest,
  parseAntiAffinityRules,
  findViolatedAntiAffinityRules,
} from '../../proxmox/guests/mobility/ha-rules.ts'
import { createMigrationCheck, type GuestMigrationCheck } from '../../proxmox/guests/mobility/migration-check.ts'
import type { MigrationObstacleKind } from '../../proxmox/guests/mobility/migration-obstacles.ts'
import { listMigrationDependants } from './drain-dependants.ts'
import type { HostDowntimeRequest } from './request.ts'
import { describeOlderTarget } from './node-releases.ts'
import { hostRunsProxmox } from './survey-updates.ts'

/**
 * These do not keep a guest from migrating during an update. A drain waits for locks and replicas, checks the bandwidth
 * limit for the whole node, and copies no disks. HA's preferences do not count for a node in maintenance mode.
 */
const handledByDrain: readonly MigrationObstacleKind[] = ['lock', 'replication', 'bandwidth', 'space', 'ha-rule']
/** HA does not consider memory, and a guest that returns has already fitted on its node. */
const withoutMemory: readonly MigrationObstacleKind[] = [...handledByDrain, 'memory']

export function isAvailableNode(request: HostDowntimeRequest, node: string): boolean {
  return hostRunsProxmox(request, node) && !request.without.includes(node)
}

/**
 * Returns a node that has the guest's replica, or else the one with its shared storage and the most free memory. `earlier`
 * are the migrations that are planned before this one. A storage server that HA has released goes where HA will leave it.
 */
export async function findMigrationTarget(
  request: HostDowntimeRequest,
  guest: PveClusterGuestSummary,
  earlier: readonly Move[] = [],
): Promise<string | null> {
  const replicaNodes = (await listReplicationJobs(request.commands, guest.node))
    .filter((job) => job.vmid === guest.vmid && job.hasReplica && !job.isDisabled && !job.isBeingRemoved)
    .map(({ target }) => target)
    .filter((node) => isAvailableNode(request, node))
  const isServer = listMigrationDependants(request, guest).length > 0
  const check = await createCheck(request, guest.node, [guest], earlier)
  const needsNoCopy = hasOnlySharedDisks(check, guest) && !(await willLoseStorage(request, guest, earlier))
  const sharingNodes = needsNoCopy
    ? await rankNodesBySpareMemory(request.commands, listOtherNodes(request, guest.node), earlier)
    : []
  const isHaServer = isServer && parsePveSectionsById(check.files.get('ha/resources.cfg') ?? '').has(String(guest.vmid))
  for (const to of isHaServer
    ? await listBestHaTargets(request, check, guest)
    : new Set([...replicaNodes, ...sharingNodes]))
    if (await canMigrate(request, check, { guest, to }, handledByDrain)) return to
  return null
}

/** An HA guest does not return to a node from which its rules would take it away again. */
export async function canReturnToNode(
  request: HostDowntimeRequest,
  guest: PveClusterGuestSummary,
  to: string,
): Promise<boolean> {
  const ignoredKinds = withoutMemory.filter((kind) => kind !== 'ha-rule')
  return await canMigrate(request, await createCheck(request, guest.node, [guest]), { guest, to }, ignoredKinds)
}

/** HA chooses the target itself, so a guest is left to HA only if every possible target is safe. */
export async function findUnmovableHaGuests(
  request: HostDowntimeRequest,
  node: string,
  guests: readonly PveClusterGuestSummary[],
): Promise<readonly PveClusterGuestSummary[]> {
  if (guests.length === 0) return []
  const check = await createCheck(request, node, guests)
  const unmovable: PveClusterGuestSummary[] = []
  for (const guest of guests.filter(({ ha }) => ha === 'started')) {
    const targets = await listHaTargets(request, check, guest)
    let obstacle = targets.length === 0 ? 'the HA rules allow no other node' : null
    for (const to of targets) obstacle ??= await findObstacle(request, check, { guest, to }, withoutMemory)
    if (obstacle === null) continue
    request.reportProgress(node, `${guest.vmid} stays on ${node}, and HA ignores it meanwhile: ${obstacle}`)
    unmovable.push(guest)
  }
  return unmovable
}

/** Returns the nodes that HA may choose for each of the node's guests, by VMID. */
export async function listHaTargetsByGuest(
  request: HostDowntimeRequest,
  node: string,
  guests: readonly PveClusterGuestSummary[],
): Promise<ReadonlyMap<number, readonly string[]>> {
  const check = await createCheck(request, node, guests)
  const targets = new Map<number, readonly string[]>()
  for (const guest of guests) targets.set(guest.vmid, await listHaTargets(request, check, guest))
  return targets
}

type Move = Pick<GuestMigration, 'guest' | 'to'>

function createCheck(
  { commands, target }: HostDowntimeRequest,
  node: string,
  guests: readonly PveClusterGuestSummary[],
  earlier: readonly Move[] = [],
) {
  const destinations = new Map(earlier.map(({ guest, to }) => [guest.vmid, to]))
  return createMigrationCheck(commands, node, guests, { antiAffinity: target.antiAffinity, earlier, destinations })
}

async function findObstacle(
  request: HostDowntimeRequest,
  check: GuestMigrationCheck,
  { guest, to }: Move,
  ignoredKinds: readonly MigrationObstacleKind[],
): Promise<string | null> {
  const olderTarget = guest.isRunning ? describeOlderTarget(request, guest.node, to) : null
  return (
    olderTarget ?? (await check.findObstacles(guest, to)).find(({ kind }) => !ignoredKinds.includes(kind))?.what ?? null
  )
}

async function canMigrate(
  request: HostDowntimeRequest,
  check: GuestMigrationCheck,
  move: Move,
  ignoredKinds: readonly MigrationObstacleKind[],
): Promise<boolean> {
  const obstacle = await findObstacle(request, check, move, ignoredKinds)
  if (obstacle !== null)
    request.reportProgress(move.guest.node, `${move.guest.vmid} cannot migrate to ${move.to}: ${obstacle}`)
  return obstacle === null
}

function listOtherNodes(request: HostDowntimeRequest, node: string): readonly string[] {
  return Object.keys(request.lab.hosts).filter((host) => host !== node && isAvailableNode(request, host))
}

function hasOnlySharedDisks({ files }: GuestMigrationCheck, guest: PveClusterGuestSummary): boolean {
  const storages = parsePveStorageCfg(files.get('storage.cfg') ?? '')
  const disks = listConfiguredVolumes(parseGuestConfig(files.get(pmxcfsGuestPath(guest)) ?? '').current)
    // Proxmox VE generates a cloud-init drive again on the target.
    .filter(({ source, storage }) => storage !== undefined && !/-cloudinit\b/.test(source))
    .map(({ storage = '' }) => storages.get(storage))
  return disks.length > 0 && disks.every((storage) => storage !== undefined && isSharedStorageSection(storage))
}

/** Whether its node serves one of its storages, or a guest that stays there. It then has to stop on any node. */
async function willLoseStorage(
  { commands, target }: HostDowntimeRequest,
  { node, vmid }: PveClusterGuestSummary,
  earlier: readonly Move[],
): Promise<boolean> {
  const users = listStorageUsers(target)
  if (users.every((each) => each.vmid !== vmid || each.uses === undefined)) return false
  const staying = (await listClusterGuests(commands, node)).filter(
    (each) => each.node === node && !earlier.some(({ guest }) => guest.vmid === each.vmid),
  )
  const names = users.filter((user) => staying.some((each) => each.vmid === user.vmid)).map(({ name }) => name)
  return findStorageDependants(target, [node, ...names]).some((each) => each.vmid === vmid)
}

/** HA would move the guest on from a node with a lower priority. */
async function listBestHaTargets(
  request: HostDowntimeRequest,
  check: GuestMigrationCheck,
  guest: PveClusterGuestSummary,
): Promise<readonly string[]> {
  const targets = await listHaTargets(request, check, guest)
  const entries = listHaRulesOfGuest(check.files, guest.vmid).flatMap(({ list }) => list('nodes'))
  const priority = (node: string) => Number(entries.find((entry) => entry.startsWith(`${node}:`))?.split(':')[1] ?? 0)
  return targets.filter((node) => priority(node) === Math.max(...targets.map(priority)))
}

/** Returns the other nodes that HA may choose for the guest. */
async function listHaTargets(
  request: HostDowntimeRequest,
  { files }: GuestMigrationCheck,
  { node, vmid }: PveClusterGuestSummary,
): Promise<readonly string[]> {
  const placement = listHaRulesOfGuest(files, vmid).find(({ type }) => type === 'node-affinity' || type === 'group')
  const isRestricted = placement?.isSet('strict') === true || placement?.isSet('restricted') === true
  const listed = placement?.list('nodes').map((entry) => entry.split(':')[0]) ?? []
  const rules = parseAntiAffinityRules(files.get('ha/rules.cfg') ?? '')
  const guests = Object.values(rules).flat().includes(vmid) ? await listClusterGuests(request.commands, node) : []
  const allowed = listOtherNodes(request, node).filter(
    (to) => findViolatedAntiAffinityRules(rules, guests, vmid, to).length === 0,
  )
  const preferred = allowed.filter((to) => listed.includes(to))
  // HA uses a node that the rule does not list only if no listed one is left.
  return isRestricted || preferred.length > 0 ? preferred : allowed
}

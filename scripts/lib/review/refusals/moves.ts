/** Predicts which guests a deployment refuses to migrate. Pure. */
import type { GuestCreationPlan, Lab } from '../../../../renderers/renderer.ts'
import { findStorageDefinition } from '../../../../renderers/proxmox/definition.ts'
import { isSharedStorage, pveStorageType } from '../../../../renderers/proxmox/storage.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listConfiguredVolumes } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveSections } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { listGuestNodeTies } from '../../../../renderers/shared/guests/node-ties.ts'
import { listReplicaNodes } from '../../../../renderers/shared/guests/settings.ts'
import {
  blockedMigrationError,
  describeAmbiguousStorages,
  isRestartHeld,
  listDiskRoutes,
  mapStorages,
} from '../../deploy/relocation/migration-rules.ts'
import { findViolatedAntiAffinityRules, parseAntiAffinityRules } from '../../proxmox/guests/mobility/ha-rules.ts'
import { findMigrationObstacles, type MigrationFacts } from '../../proxmox/guests/mobility/migration-obstacles.ts'
import type { PveNodeStorage } from '../../proxmox/storages.ts'
import { readClusterFile, unknownStorage, type DeployedGuest } from './deployed-guests.ts'
import type { PlannedChange, Prediction } from './prediction.ts'
import { limitsHaMigrations } from '../../proxmox/transfer-limit.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'

interface Move {
  readonly host: string
  readonly guest: GuestCreationPlan
  /** The node that it leaves. */
  readonly node: string
  readonly old: DeployedGuest
}

const clusterFiles = ['storage.cfg', 'ha/rules.cfg', 'ha/groups.cfg', 'ha/resources.cfg']
const healthyJob = { isDisabled: false, isBeingRemoved: false, isRunning: false, isFailing: false, hasReplica: true }

export function predictMoveRefusals(change: PlannedChange): readonly Prediction[] {
  const moves = listMoves(change)
  return moves.flatMap((move, index) => predictRefusal(change, move, moves.slice(0, index)) ?? [])
}

/** In the order of the deployment. A container that must not restart stays where it is. */
export function listMoves({ before, after, deployed }: PlannedChange): readonly Move[] {
  return Object.entries(after.guests ?? {}).flatMap(([host, guest]) => {
    const { vmid, tool, node = guest.node } = before.guests?.[host] ?? {}
    if (node === guest.node || vmid !== guest.vmid || tool !== guest.tool) return []

    const old = deployed.find(vmid)
    return old === undefined || (tool === 'pct' && isRestartHeld(after, host)) ? [] : { host, guest, node, old }
  })
}

function predictRefusal(change: PlannedChange, move: Move, earlier: readonly Move[]): Prediction | null {
  const { host, guest, old } = move
  const oldLab = change.baseLab as Lab
  const routes = listDiskRoutes(old, guest.storage).filter(({ from }) => from !== unknownStorage)
  const { map, ambiguous } = mapStorages(routes, (id) => mayBeOnNode(oldLab, id, guest.node))

  const facts = collectFacts(change, move, map, earlier)
  const findObstacles = (isRunning: boolean) => [
    ...describeAmbiguousStorages(ambiguous),
    ...findMigrationObstacles({ ...facts, guest: { ...facts.guest, isRunning } }),
  ]
  const obstacles = findObstacles(true)
  if (obstacles.length === 0) return predictLackOfLimit(change, move, facts)

  const canMoveOffline = findObstacles(false).length === 0
  return {
    error: blockedMigrationError(move, obstacles),
    verb: 'move',
    subject: host,
    noun: 'guest',
    unless: canMoveOffline ? `${host} is shut down` : `${host} is on ${guest.node} already`,
    replaces: ['guest-moved'],
  }
}

/** The migration waits for the steps if they set a limit. */
function predictLackOfLimit({ before, after }: PlannedChange, move: Move, facts: MigrationFacts): Prediction | null {
  const limits = [before, after].map(
    (lab) => findBundleFile(lab.hosts[move.node], '/etc/pve/datacenter.cfg')?.entries?.['bwlimit'],
  )
  if (facts.guest.ha === '' || limitsHaMigrations(limits.join())) return null

  const error = blockedMigrationError(move, findMigrationObstacles({ ...facts, lacksBandwidthLimit: true }))
  const unless = 'the datacenter has a bandwidth limit of its own'
  return { error, verb: 'move', subject: move.host, noun: 'guest', unless, isUncertain: true }
}

/** Takes the best case for all that only the nodes know. */
function collectFacts(
  change: PlannedChange,
  { guest: { vmid, tool, node: to }, node, old }: Move,
  storageMap: ReadonlyMap<string, string>,
  earlier: readonly Move[],
): MigrationFacts {
  const files = new Map(clusterFiles.map((name) => [name, readClusterFile(change.before, node, name)]))
  const isUnderHa = parsePveSections(files.get('ha/resources.cfg') ?? '').some(({ id }) => id === String(vmid))

  const moved = new Map(earlier.map(({ guest }) => [guest.vmid, guest]))
  const placement = change.deployed.hosts.map(({ guest }) => moved.get(guest.vmid) ?? guest)
  const haRules = parseAntiAffinityRules(files.get('ha/rules.cfg') ?? '')

  const used = listConfiguredVolumes(old.config.current).flatMap(({ storage }) => storage ?? [])
  const storages = unique([...used, ...storageMap.values()]).map((id) => describeStorage(change, id, to))
  const hasType = (id: string | undefined) => storages.some((each) => each.id === id && each.type !== '')
  const replicas = listReplicaNodes(old.deployed).filter((each) => each !== node)
  const type = tool === 'qm' ? 'qemu' : 'lxc'

  return {
    guest: { vmid, type, node, isRunning: true, memoryBytes: 0, ha: isUnderHa ? 'started' : '', lock: '', tags: [] },
    config: old.config,
    ties: listGuestNodeTies(old.host).map(({ what, isMapped }) => ({ key: what, isMapped })),
    files,
    jobs: replicas.map((target, index) => ({ ...healthyJob, id: `${vmid}-${index}`, vmid, target })),
    conflictingRules: findViolatedAntiAffinityRules(haRules, placement, vmid, to),
    storageMap,
    sourceStorages: storages.filter(({ id }) => hasType(id) && hasType(storageMap.get(id))),
    target: { name: to, storages, bridges: [], spareMemoryBytes: Infinity },
  }
}

/** A migration waits for the steps if they give the node a storage. */
function describeStorage({ baseLab, labs }: PlannedChange, id: string, node: string): PveNodeStorage {
  const both = [baseLab, labs.at(-1)].filter((lab) => lab != null)
  const [definition] = both.flatMap((lab) => findStorageDefinition(lab, id) ?? [])
  return {
    id,
    type: definition === undefined ? '' : pveStorageType(definition),
    content: definition?.content ?? [],
    isActive: both.some((lab) => mayBeOnNode(lab, id, node)),
    isShared: definition !== undefined && isSharedStorage(definition),
    freeBytes: Infinity,
    totalBytes: Infinity,
  }
}

function mayBeOnNode(lab: Lab, storage: string, node: string): boolean {
  return findStorageDefinition(lab, storage)?.nodes?.includes(node) ?? true
}

/** Finds the reasons why a guest cannot migrate to a node. Pure. */
import {
  listConfiguredVolumes,
  findOtherOwner,
  type ParsedGuestConfig,
  type GuestConfigSetting,
} from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import {
  findGuestPlacementObstacles,
  listConfiguredNodeTies,
  type ConfiguredNodeTie,
} from '../../../../../renderers/shared/guests/node-ties.ts'
import { hasCloudInitDrive } from '../../../../../renderers/shared/guests/disks.ts'
import { isProxmoxNicKey } from '../../../../../renderers/shared/guests/nics.ts'
import { kindOf } from '../../guest-kinds.ts'
import type { GuestSummary } from '../../guests.ts'
import { unique, sumBy } from '../../../../../renderers/shared/collections.ts'
import type { ReplicationStatus } from '../../jobs.ts'
import {
  parsePveStorageCfg,
  isSharedStorageSection,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { PveNodeStorage } from '../../storages.ts'
import { listHaRulesOfGuest } from './ha-rules.ts'
import { canCopyVolumeOffline } from '../../../../../renderers/shared/guests/storage-transfer.ts'
import { isStuck } from '../../run-state.ts'

export type MigrationObstacleKind =
  | 'cluster'
  | 'status'
  | 'lock'
  | 'device'
  | 'storage'
  | 'target-storage'
  | 'ha-storage'
  | 'space'
  | 'snapshot'
  | 'bridge'
  | 'memory'
  | 'processor'
  | 'anti-affinity'
  | 'ha-rule'
  | 'bandwidth'
  | 'replication'
  | 'leftover'

export interface MigrationObstacle {
  readonly kind: MigrationObstacleKind
  /** Completes "GUEST cannot migrate to NODE: ". */
  readonly what: string
  /** What removes the obstacle, if one command does. */
  readonly fix?: string
}

/** By storage, the storage on the target that gets its volumes. Those of any other storage stay on it. */
export type StorageMap = ReadonlyMap<string, string>

/** What the source and target nodes report right before the migration. A review derives it from the lab. */
export interface MigrationFacts {
  readonly guest: GuestSummary
  readonly config: ParsedGuestConfig
  /** For a review, whose `config` lacks the devices. */
  readonly ties?: readonly ConfiguredNodeTie[]
  /** The contents of files in /etc/pve, by relative path. */
  readonly files: ReadonlyMap<string, string>
  /** The replication jobs of the source node. */
  readonly jobs: readonly ReplicationStatus[]
  /** Set if HA manages the guest, and would migrate it without a bandwidth limit. */
  readonly lacksBandwidthLimit?: boolean
  /** Set if the guest is running with the source node's processor model, and the target's processor differs. */
  readonly processorDifference?: string | null
  /** The anti-affinity rules that the guest would violate on the target. */
  readonly conflictingRules?: readonly string[]
  readonly storageMap?: StorageMap | undefined
  /** The types of the source node's storages. Needed only with `storageMap`. */
  readonly sourceStorages?: readonly Pick<PveNodeStorage, 'id' | 'type'>[]
  readonly target: {
    readonly name: string
    readonly storages: readonly PveNodeStorage[]
    /** Those of the guest's bridges that the target has. */
    readonly bridges: readonly string[]
    readonly spareMemoryBytes: number
  }
}

type Facts = MigrationFacts

type LocalVolume = ReturnType<typeof listLocalVolumes>[number]

type AddObstacle = (kind: MigrationObstacleKind, what: string, fix?: string) => void

const onlyOffline = 'so it can migrate only while it is shut down'

export function findMigrationObstacles(facts: Facts): readonly MigrationObstacle[] {
  const { guest, target, processorDifference, conflictingRules = [] } = facts
  const obstacles: MigrationObstacle[] = []
  const add: AddObstacle = (kind, what, fix) => obstacles.push({ kind, what, ...(fix !== undefined && { fix }) })
  if (guest.lock !== '') add('lock', `it is locked (${guest.lock})`)
  checkPlacement(add, facts)
  checkLocalVolumes(add, facts)
  checkSnapshots(add, facts)
  checkTargetStorages(add, facts)
  if (processorDifference != null) add('processor', `it has "cpu: host" and ${processorDifference}, ${onlyOffline}`)
  for (const rule of conflictingRules)
    add('anti-affinity', `the rule "${rule}" keeps it apart from a guest on ${target.name}`)
  for (const rule of listConflictingHaRules(facts))
    add('ha-rule', `the HA rule "${rule}" prefers another node or would migrate other guests with it`)
  if (facts.lacksBandwidthLimit === true)
    add('bandwidth', 'HA would migrate it at full speed, because datacenter.bandwidth is not deployed')
  for (const { id, isDisabled, hasReplica } of listJobsToTarget(facts))
    if (isDisabled || !hasReplica) add('replication', `its replication job ${id} is not healthy`)
  if (guest.hasUnknownStatus === true)
    add(
      'status',
      `Proxmox VE does not know whether it is running (on ${guest.node}: ${kindOf(guest).tool} status ${guest.vmid})`,
    )
  if (isStuck(guest)) add('status', `QEMU has halted it (${guest.runState})`)
  return obstacles
}

function checkPlacement(add: AddObstacle, facts: Facts): void {
  const { guest, config, target } = facts
  const storages = listConfiguredVolumes(config.current).flatMap(({ storage }) => mapStorage(facts, storage) ?? [])
  const isActive = (id: string) => target.storages.some((storage) => storage.id === id && storage.isActive)
  const listKeys = (ties: readonly ConfiguredNodeTie[]) => unique(ties.map(({ key }) => key)).join(', ')
  const obstacles = findGuestPlacementObstacles({
    ties: facts.ties ?? listConfiguredNodeTies(config.current),
    isRunning: guest.isRunning,
    storages: new Map(storages.map((id) => [id, isActive(id)])),
    networks: new Map(listConfiguredBridges(config).map((name) => [name, target.bridges.includes(name)])),
    memory: guest.isRunning ? { needed: guest.memoryBytes, spare: target.spareMemoryBytes } : { needed: 0, spare: 0 },
  })
  for (const found of obstacles) {
    const { kind } = found
    if (kind === 'device') add('device', `it uses devices or directories of ${guest.node} (${listKeys(found.ties)})`)
    else if (kind === 'mapped-device') add('device', `it has mapped devices (${listKeys(found.ties)}), ${onlyOffline}`)
    else if (kind === 'storage') add('storage', `the storage ${found.name} is not active on ${target.name}`)
    else if (kind === 'network') add('bridge', `${target.name} has no bridge ${found.name}`)
    else add(kind, `${target.name} does not have ${guest.memoryBytes / 2 ** 20} MiB of memory to spare`)
  }
}

/** This and the next check follow pve-container 6.1.10 (LXC/Migrate.pm) and qemu-server 9.2.6 (QemuMigrate.pm). */
function checkLocalVolumes(add: AddObstacle, facts: Facts): void {
  const volumes = listLocalVolumes(facts, facts.config.current)
  const isos = volumes.filter(({ source }) => source.includes(':iso/')).map(({ key }) => key)
  if (isos.length > 0) add('device', `it has an ISO from a local storage in its drive (${isos.join(', ')})`)
  for (const volume of volumes) {
    const owner = findOtherOwner(volume, facts.guest.vmid)
    if (owner !== undefined)
      add('device', `its ${volume.key} is the local volume ${volume.source}, which belongs to guest ${owner}`)
  }
  if (listJobsToTarget(facts).find(({ isDisabled }) => !isDisabled)?.hasReplica === true) return
  for (const { id, isActive, freeBytes } of facts.target.storages) {
    const onStorage = volumes.filter(({ storage }) => mapStorage(facts, storage) === id)
    const bytes = sumBy(onStorage, ({ sizeBytes }) => sizeBytes || 0)
    if (onStorage.length === 0 || !isActive || bytes <= freeBytes) continue
    add('space', `the storage ${id} on ${facts.target.name} does not have ${Math.ceil(bytes / 2 ** 30)} GiB free`)
  }
}

function checkSnapshots(add: AddObstacle, facts: Facts): void {
  const isVm = facts.guest.type === 'qemu'
  const hasJob = listJobsToTarget(facts).length > 0
  const canCopyOffline = ({ type, source, hasVolumeChains }: LocalVolume) =>
    type === 'zfspool' || (isVm && source.endsWith('.qcow2') ? !hasVolumeChains : type === 'btrfs')
  const isReplicated = ({ type, properties }: LocalVolume) =>
    hasJob && type === 'zfspool' && properties.get('replicate') !== '0'
  for (const [name, settings] of facts.config.snapshots) {
    const disks = listLocalVolumes(facts, settings).filter(({ properties }) => properties.get('media') !== 'cdrom')
    const stuck = disks.find((disk) => !canCopyOffline(disk))
    if (stuck !== undefined) add('snapshot', `Proxmox VE cannot migrate its snapshot "${name}" on ${stuck.storage}`)
    else if (isVm && facts.guest.isRunning && !disks.every(isReplicated))
      add('snapshot', `its snapshot "${name}" is not replicated, ${onlyOffline}`)
  }
}

function mapStorage({ storageMap }: Facts, storage: string | undefined): string | undefined {
  return storageMap?.get(storage ?? '') ?? storage
}

/** Proxmox VE ignores the map for a guest under HA and for a shared storage, and replication keeps the storage's ID. */
function checkTargetStorages(add: AddObstacle, facts: Facts): void {
  const { guest, config, jobs, storageMap = new Map<string, string>(), sourceStorages = [], target } = facts
  if (storageMap.size === 0) return
  if (guest.ha !== '') add('ha-storage', 'HA cannot change the storage of a guest')
  if (jobs.some(({ vmid }) => vmid === guest.vmid)) add('ha-storage', 'a replicated guest cannot change its storage')

  const local = listLocalVolumes(facts, config.current)
  for (const [from, to] of storageMap) {
    const volumes = local.filter(({ storage }) => storage === from)
    if (volumes.length === 0)
      add('target-storage', `a migration does not copy its disks from the shared storage ${from}`)

    const fromType = sourceStorages.find(({ id }) => id === from)?.type
    const toType = target.storages.find(({ id }) => id === to)?.type
    if (fromType === undefined || toType === undefined) continue

    // The deployment creates the cloud-init drive again.
    const stuck = volumes.filter(
      ({ source }) => !hasCloudInitDrive(source) && !canCopyVolumeOffline(fromType, toType, source),
    )
    const offline = stuck.filter(({ key }) => guest.type === 'lxc' || /^(?:unused|tpmstate)/.test(key))
    const route = `from ${from} (${fromType}) to ${to} (${toType})`
    if (offline.length > 0)
      add('target-storage', `Proxmox VE cannot copy its ${offline.map(({ key }) => key).join(', ')} ${route}`)
    else if (stuck.length > 0 && !guest.isRunning) {
      const what = `Proxmox VE can copy its disks ${route} only while it is running`
      add('target-storage', what, `run "qm start ${guest.vmid}" on ${guest.node}`)
    }
  }
}

function listJobsToTarget({ guest, jobs, target }: Facts): readonly ReplicationStatus[] {
  return jobs.filter((job) => job.vmid === guest.vmid && job.target === target.name)
}

function listLocalVolumes({ files, target }: Facts, settings: readonly GuestConfigSetting[]) {
  const sections = parsePveStorageCfg(files.get('storage.cfg') ?? '')
  return listConfiguredVolumes(settings).flatMap((volume) => {
    if (volume.storage === undefined) return []
    const section = sections.get(volume.storage)
    const onTarget = target.storages.find(({ id }) => id === volume.storage)
    const isShared = section === undefined ? onTarget?.isShared === true : isSharedStorageSection(section)
    const hasVolumeChains = section?.isSet('snapshot-as-volume-chain') === true
    return isShared ? [] : { ...volume, type: section?.type ?? onTarget?.type, hasVolumeChains }
  })
}

/** The cloud-init volumes that the migration would copy to an active storage of the target. */
export function listCopiedCloudInitVolumes(facts: Facts): readonly string[] {
  const { config, target } = facts
  const copied = listLocalVolumes(facts, [config.current, ...config.snapshots.values()].flat())
    .filter(({ source, properties }) => properties.get('media') === 'cdrom' && hasCloudInitDrive(source))
    .map(({ source, storage = '' }) => ({ name: source.slice(storage.length), storage: mapStorage(facts, storage) }))
    .filter(({ storage }) => target.storages.some(({ id, isActive }) => id === storage && isActive))
  return unique(copied.map(({ storage, name }) => `${storage}${name}`))
}

export function listConfiguredBridges({ current }: ParsedGuestConfig): readonly string[] {
  const nics = current.filter(({ key }) => isProxmoxNicKey(key))
  return unique(nics.flatMap(({ value }) => parsePvePropertyString(value).get('bridge') ?? []))
}

function listConflictingHaRules({ guest, files, target }: MigrationFacts): readonly string[] {
  if (guest.ha === '') return []
  const conflicting = listHaRulesOfGuest(files, guest.vmid).filter(({ list, get }) => {
    if (get('affinity') === 'positive') return true
    const ranks = list('nodes').map((entry) => entry.split(':'))
    const best = Math.max(...ranks.map(([, rank = 0]) => Number(rank)))
    return ranks.length > 0 && !ranks.some(([node, rank = 0]) => node === target.name && Number(rank) === best)
  })
  return conflicting.map(({ id }) => id)
}

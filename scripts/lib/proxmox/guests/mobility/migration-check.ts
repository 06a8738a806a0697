/** Asks the nodes what prevents a migration. */
import {
  parseGuestConfig,
  listConfiguredVolumes,
  type ParsedGuestConfig,
  type GuestConfigSetting,
} from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { isSharedStorageSection } from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { requireCommandSuccess, queryOrFail } from '../../../hosts/command-runner.ts'
import { hasHaMigrationLimit } from '../../limits.ts'
import { listClusterGuests, type GuestSummary } from '../../guests.ts'
import { pmxcfsGuestPath, type LocatedGuest } from '../../guest-kinds.ts'
import { listReplicationJobs } from '../../jobs.ts'
import { querySpareMemoryBytes } from '../../spare-memory.ts'
import { listNodeStorages, listStorageVolumes } from '../../storages.ts'
import { readGuestStorageUses, listLentVolumes } from '../../storage-users.ts'
import { cacheQueries, type PveQueryRunner } from '../../pvesh.ts'
import type { GuestMigration } from '../../migrate-guest.ts'
import { readPmxcfsFiles } from '../../../hosts/read-pmxcfs.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { parseAntiAffinityRules, findViolatedAntiAffinityRules } from './ha-rules.ts'
import {
  findMigrationObstacles,
  listConfiguredBridges,
  listCopiedCloudInitVolumes,
  type MigrationFacts,
  type MigrationObstacle,
  type StorageMap,
} from './migration-obstacles.ts'

export interface MigrationCheckOptions {
  /** The lab's anti-affinity rules, as VMIDs by rule name. */
  readonly antiAffinity?: Readonly<Record<string, readonly number[]>> | undefined
  /** The guests that migrate before this one. They count as arrived, and the running ones need memory. */
  readonly earlier?: readonly Pick<GuestMigration, 'guest' | 'to'>[]
  /** The new node of every guest that the run migrates, by VMID. */
  readonly destinations?: ReadonlyMap<number, string>
  readonly storageMap?: StorageMap | undefined
}

export interface GuestMigrationCheck {
  /** The contents of the cluster-wide files that the check uses, by their path below /etc/pve. */
  readonly files: ReadonlyMap<string, string>
  findObstacles(guest: GuestSummary, to: string): Promise<readonly MigrationObstacle[]>
}

const clusterFiles = ['corosync.conf', 'storage.cfg', 'ha/rules.cfg', 'ha/groups.cfg', 'ha/resources.cfg']

/** `guests` must be on `node`. Their configuration is read once, in one call. */
export async function createMigrationCheck(
  commands: PveQueryRunner,
  node: string,
  guests: readonly GuestSummary[],
  options: MigrationCheckOptions,
): Promise<GuestMigrationCheck> {
  const files = await readPmxcfsFiles(commands, node, [...clusterFiles, ...guests.map(pmxcfsGuestPath)])
  const cached = cacheQueries(commands)
  return {
    files,
    async findObstacles(guest, to) {
      const text = files.get(pmxcfsGuestPath(guest))
      if (text === undefined) return [{ kind: 'status', what: `its configuration is no longer on ${node}` }]
      const config = parseGuestConfig(text)
      const hasVolumes = listConfiguredVolumes([config.current, ...config.snapshots.values()].flat()).length > 0
      const needsSameProcessor = guest.isRunning && usesHostProcessor(config.current)
      const facts: MigrationFacts = {
        guest,
        config,
        files,
        jobs: await listReplicationJobs(commands, node),
        lacksBandwidthLimit: guest.ha !== '' && !(await hasHaMigrationLimit(commands, node)),
        processorDifference: needsSameProcessor ? await queryProcessorDifference(commands, node, to) : null,
        conflictingRules: await queryConflictingRules(commands, { guest, to }, files, options),
        storageMap: options.storageMap,
        sourceStorages: options.storageMap === undefined ? [] : await listNodeStorages(cached, node),
        target: {
          name: to,
          storages: hasVolumes ? await listNodeStorages(commands, to) : [],
          bridges: await queryBridges(commands, to, config),
          spareMemoryBytes: guest.isRunning ? await querySpareMemoryBytes(cached, to, options.earlier) : 0,
        },
      }

      return [
        ...findMigrationObstacles(facts),
        ...(await queryLentVolumes(cached, guest)),
        ...(await queryLeftoverVolumes(commands, facts)),
      ]
    },
  }
}

/** Proxmox VE would take such a volume away from the guest that stays. */
async function queryLentVolumes(commands: PveQueryRunner, { node, vmid }: LocatedGuest): Promise<MigrationObstacle[]> {
  const { guests, storages } = await readGuestStorageUses(commands, node)
  const neighbours = guests.filter((each) => each.node === node)
  return listLentVolumes(neighbours, vmid).flatMap(({ volume, storage, user }) => {
    const section = storages.get(storage)
    if (section !== undefined && isSharedStorageSection(section)) return []
    return [{ kind: 'device', what: `guest ${user} uses its local volume ${volume}` }]
  })
}

/**
 * A failover leaves the cloud-init volume behind, and replication does not remove it. A migration renames a disk whose
 * name is taken, but fails for this volume (qemu-server 9.2.6, QemuMigrate.pm).
 */
async function queryLeftoverVolumes(commands: PveQueryRunner, facts: MigrationFacts): Promise<MigrationObstacle[]> {
  const { guest, target } = facts
  // The volume on the target may belong to the migration that is under way.
  if (guest.lock === 'migrate') return []

  const obstacles: MigrationObstacle[] = []
  for (const volume of listCopiedCloudInitVolumes(facts)) {
    const [storage = ''] = volume.split(':')
    const existing = await listStorageVolumes(commands, target.name, storage, { vmid: guest.vmid })
    if (!existing.some(({ id }) => id === volume)) continue
    const what = `${target.name} still has an old cloud-init volume, ${volume}, which holds no data`
    obstacles.push({ kind: 'leftover', what, fix: `run "pvesm free ${volume}" on ${target.name}` })
  }
  return obstacles
}

/** Guests may swap nodes under the lab's rules, but HA checks its own rules at each migration. */
async function queryConflictingRules(
  commands: PveQueryRunner,
  { guest, to }: Pick<GuestMigration, 'guest' | 'to'>,
  files: ReadonlyMap<string, string>,
  { antiAffinity = {}, earlier = [], destinations = new Map() }: MigrationCheckOptions,
): Promise<readonly string[]> {
  const haRules = parseAntiAffinityRules(files.get('ha/rules.cfg') ?? '')
  if (![antiAffinity, haRules].flatMap((rules) => Object.values(rules).flat()).includes(guest.vmid)) return []
  const guests = await listClusterGuests(commands, guest.node)
  const findViolated = (rules: typeof haRules, moved: ReadonlyMap<number, string>) => {
    const placement = guests.map(({ vmid, node }) => ({ vmid, node: moved.get(vmid) ?? node }))
    return findViolatedAntiAffinityRules(rules, placement, guest.vmid, to)
  }
  const arrived = new Map(earlier.map((each) => [each.guest.vmid, each.to]))
  return unique([...findViolated(antiAffinity, destinations), ...findViolated(haRules, arrived)])
}

/** Returns those of the guest's bridges that the node has. */
async function queryBridges(commands: PveQueryRunner, node: string, config: ParsedGuestConfig): Promise<string[]> {
  const existing: string[] = []
  for (const bridge of listConfiguredBridges(config)) {
    const result = await commands.query(node, ['ip', 'link', 'show', 'dev', bridge])
    if (result.exit === 1) continue
    requireCommandSuccess(node, `looking for the bridge ${bridge}`, result)
    existing.push(bridge)
  }
  return existing
}

/** A VM with "cpu: host" may crash if it migrates live to a different processor. */
function usesHostProcessor(settings: readonly GuestConfigSetting[]): boolean {
  return settings.some(({ key, value }) => key === 'cpu' && /(?:^|,)(?:cputype=)?(?:host|max)(?:,|$)/.test(value))
}

/** Returns null if the processors are of the same model and `to` has every feature of `from`. */
async function queryProcessorDifference(commands: PveQueryRunner, from: string, to: string): Promise<string | null> {
  const source = await queryProcessor(commands, from)
  const target = await queryProcessor(commands, to)
  if (source.flags.length === 0 || target.flags.length === 0)
    return `the processors of ${from} and ${to} cannot be compared`
  if (source.model !== target.model) return `${to} has a different processor (${target.name}, not ${source.name})`
  const missing = source.flags.filter((flag) => !target.flags.includes(flag))
  return missing.length === 0 ? null : `the processor of ${to} lacks ${missing.slice(0, 5).join(', ')}`
}

async function queryProcessor(commands: PveQueryRunner, node: string) {
  const text = await queryOrFail(commands, node, ['sed', '/^$/q', '/proc/cpuinfo'], 'reading /proc/cpuinfo')
  const field = (name: string) => new RegExp(String.raw`^${name}\s*: (.*)$`, 'm').exec(text)?.[1] ?? ''
  return {
    name: field('model name'),
    model: ['vendor_id', 'cpu family', 'model'].map(field).join(' '),
    flags: field('flags').match(/\S+/g) ?? ([] as string[]),
  }
}

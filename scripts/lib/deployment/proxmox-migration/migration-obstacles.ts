/** Finds the reasons why a guest cannot migrate to a node. Pure. */
import { pveApiValueToString, type PveClusterGuestSummary, type PveApiRow } from '../proxmox-cluster/pvesh-api.ts'
import { parsePveSectionsById, type PveConfigFiles } from '../proxmox-cluster/config/config-files.ts'
import { isSharedStorageSection, parsePveStorageCfg } from '../proxmox-cluster/config/storages.ts'
import {
  findHardwareObstacles,
  guestDiskKeyPattern,
  parseGuestConfigSettings,
  type GuestConfigSetting,
} from '../proxmox-guests/mobility/hardware-obstacles.ts'

/** What the source and target nodes report right before the migration. */
export interface GuestMigrationPrecheckFacts {
  readonly guest: PveClusterGuestSummary
  /** The contents of the guest's configuration file. */
  readonly definition: string
  readonly config: PveConfigFiles
  /** The replication jobs of the source node. */
  readonly jobs: readonly PveApiRow[]
  /** Set if the guest is running with the source node's processor model, and the target's processor differs. */
  readonly processorDifference?: string | null
  /** The anti-affinity rules that the guest would violate on the target. */
  readonly conflictingRules?: readonly string[]
  readonly target: {
    readonly name: string
    readonly storages: readonly PveApiRow[]
    readonly interfaces: readonly string[]
    readonly spareMemoryBytes: number
  }
}

export function findMigrationObstacles(facts: GuestMigrationPrecheckFacts): readonly string[] {
  const { guest, definition, target } = facts
  const settings = parseGuestConfigSettings(definition)
  const bridges = settings.flatMap(({ key, value }) => (/^net\d/.test(key) && /bridge=([^,]+)/.exec(value)?.[1]) || [])
  const lacksMemory = guest.isRunning && !(guest.memoryBytes <= target.spareMemoryBytes)
  return [
    ...(guest.lock === '' ? [] : [`it is locked (${guest.lock})`]),
    ...(lacksMemory ? [`${target.name} does not have ${guest.memoryBytes / 2 ** 20} MiB of memory to spare`] : []),
    ...bridges.flatMap((name) => (target.interfaces.includes(name) ? [] : [`${target.name} has no bridge ${name}`])),
    ...findHardwareObstacles(guest, settings, facts.config['storage.cfg']),
    ...(facts.processorDifference == null
      ? []
      : [`it has "cpu: host" and ${facts.processorDifference}, so shut it down first`]),
    ...(facts.conflictingRules ?? []).map((rule) => `the rule "${rule}" keeps it apart from a guest on ${target.name}`),
    ...findStorageObstacles(facts, settings),
    ...findHaObstacles(facts),
    ...targetReplicationJobs(facts).flatMap((job) =>
      hasReplica(job) ? [] : [`its replication job ${pveApiValueToString(job['id'])} is not healthy`],
    ),
  ]
}

function targetReplicationJobs({ guest, jobs, target }: GuestMigrationPrecheckFacts): readonly PveApiRow[] {
  return jobs.filter((job) => Number(job['guest']) === guest.vmid && job['target'] === target.name)
}

function hasReplica(job: PveApiRow): boolean {
  return Number(job['last_sync']) > 0 && Number(job['fail_count']) === 0 && Number(job['disable']) !== 1
}

function findStorageObstacles(
  facts: GuestMigrationPrecheckFacts,
  settings: readonly GuestConfigSetting[],
): readonly string[] {
  const { config, target } = facts
  const storages = parsePveStorageCfg(config['storage.cfg'])
  const needed = new Map<string, number>()
  for (const { key, value } of settings) {
    const id = guestDiskKeyPattern.test(key) ? /^([\w.-]+):/.exec(value)?.[1] : undefined
    const [, size = 0, unit = 'K'] = /size=([\d.]+)([KMGT])/.exec(value) ?? []
    if (id !== undefined) needed.set(id, (needed.get(id) ?? 0) + Number(size) * 1024 ** ('KMGT'.indexOf(unit) + 1))
  }
  return [...needed].flatMap(([id, bytes]) => {
    const targetStorage = target.storages.find((each) => each['storage'] === id && Number(each['active']) === 1)
    if (targetStorage === undefined) return [`the storage ${id} is not active on ${target.name}`]
    const storage = storages.get(id)
    const needsNoCopy =
      (storage !== undefined && isSharedStorageSection(storage)) || targetReplicationJobs(facts).some(hasReplica)
    return needsNoCopy || bytes <= Number(targetStorage['avail'])
      ? []
      : [`the storage ${id} on ${target.name} does not have ${Math.ceil(bytes / 2 ** 30)} GiB free`]
  })
}

function findHaObstacles({ guest, config, target }: GuestMigrationPrecheckFacts): readonly string[] {
  if (guest.ha === '') return []
  const id = `${guest.type === 'lxc' ? 'ct' : 'vm'}:${guest.vmid}`
  const group = parsePveSectionsById(config['ha/resources.cfg']).get(String(guest.vmid))?.get('group')
  const rules = [
    ...[...parsePveSectionsById(config['ha/rules.cfg']).values()].filter(
      ({ list, isSet }) => list('resources').includes(id) && !isSet('disable'),
    ),
    ...[parsePveSectionsById(config['ha/groups.cfg']).get(group ?? '') ?? []].flat(),
  ]
  const conflicting = rules.filter(({ list, get }) => {
    if (get('affinity') === 'positive') return true
    const ranks = list('nodes').map((entry) => entry.split(':'))
    const best = Math.max(...ranks.map(([, rank = 0]) => Number(rank)))
    return ranks.length > 0 && !ranks.some(([node, rank = 0]) => node === target.name && Number(rank) === best)
  })
  // HA migrations obey only the datacenter's bandwidth limit.
  const isLimited = /^bwlimit:.*(?:default|migration)=/m.test(config['datacenter.cfg'])
  return [
    ...conflicting.map((rule) => `the HA rule "${rule.id}" prefers another node or would migrate other guests with it`),
    ...(isLimited ? [] : ['HA would migrate it at full speed, because datacenter.bandwidth is not deployed']),
  ]
}

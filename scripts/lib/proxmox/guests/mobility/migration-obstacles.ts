/** Finds the reasons why a guest cannot migrate to a node. Pure. */
import {
  listConfiguredVolumes,
  type ParsedGuestConfig,
} from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import { findGuestPlacementObstacles } from '../../../../../renderers/shared/model/guest-placement.ts'
import { isProxmoxNicKey } from '../../../../../renderers/shared/guests/nics.ts'
import { listConfiguredNodeTies, type ConfiguredNodeTie } from '../../../../../renderers/shared/guests/node-ties.ts'
import { isStuck } from '../../guest-power.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import { findDiskObstacles } from './disk-obstacles.ts'
import { listHaRulesOfGuest } from './ha-rules.ts'
import type { MigrationObstacleKind, MigrationObstacle, GuestMigrationPrecheckFacts } from './migration-precheck.ts'

export function findMigrationObstacles(facts: GuestMigrationPrecheckFacts): readonly MigrationObstacle[] {
  const { guest, target, jobs, processorDifference, conflictingRules = [] } = facts
  const unhealthyJobs = jobs.filter(
    (job) => job.vmid === guest.vmid && job.target === target.name && (job.isDisabled || !job.hasReplica),
  )
  const unknown = `Proxmox VE does not know whether it is running (on ${guest.node}: systemctl restart pvestatd)`
  return [
    ...obstacleIf(guest.lock !== '', 'lock', `it is locked (${guest.lock})`),
    ...findPlacementObstacles(facts),
    ...findDiskObstacles(facts),
    ...obstacleIf(
      processorDifference != null,
      'processor',
      `it has "cpu: host" and ${processorDifference}, so it can migrate only while it is shut down`,
    ),
    ...conflictingRules.map((rule) =>
      obstacle('anti-affinity', `the rule "${rule}" keeps it apart from a guest on ${target.name}`),
    ),
    ...listConflictingHaRules(facts).map((rule) =>
      obstacle('ha-rule', `the HA rule "${rule}" prefers another node or would migrate other guests with it`),
    ),
    ...obstacleIf(
      facts.lacksBandwidthLimit === true,
      'bandwidth',
      'HA would migrate it at full speed, because datacenter.bandwidth is not deployed',
    ),
    ...unhealthyJobs.map(({ id }) => obstacle('replication', `its replication job ${id} is not healthy`)),
    ...obstacleIf(guest.hasUnknownStatus === true, 'status', unknown),
    ...obstacleIf(isStuck(guest), 'status', `QEMU has halted it (${guest.runState})`),
  ]
}

export function listConfiguredBridges({ current }: ParsedGuestConfig): readonly string[] {
  const nics = current.filter(({ key }) => isProxmoxNicKey(key))
  return unique(nics.flatMap(({ value }) => parsePvePropertyString(value).get('bridge') ?? []))
}

function obstacle(kind: MigrationObstacleKind, what: string): MigrationObstacle {
  return { kind, what }
}

function obstacleIf(applies: boolean, kind: MigrationObstacleKind, what: string): readonly MigrationObstacle[] {
  return applies ? [{ kind, what }] : []
}

function findPlacementObstacles({ guest, config, target }: GuestMigrationPrecheckFacts): readonly MigrationObstacle[] {
  const storages = listConfiguredVolumes(config.current).flatMap(({ storage }) => storage ?? [])
  const isActive = (id: string) => target.storages.some((storage) => storage.id === id && storage.isActive)
  const listKeys = (ties: readonly ConfiguredNodeTie[]) => unique(ties.map(({ key }) => key)).join(', ')
  return findGuestPlacementObstacles({
    ties: listConfiguredNodeTies(config.current),
    isRunning: guest.isRunning,
    storages: new Map(storages.map((id) => [id, isActive(id)])),
    networks: new Map(listConfiguredBridges(config).map((name) => [name, target.bridges.includes(name)])),
    memory: guest.isRunning ? { needed: guest.memoryBytes, spare: target.spareMemoryBytes } : { needed: 0, spare: 0 },
  }).map((found) => {
    switch (found.kind) {
      case 'device':
        return obstacle('device', `it uses devices or directories of ${guest.node} (${listKeys(found.ties)})`)
      case 'mapped-device':
        return obstacle(
          'device',
          `it has mapped devices (${listKeys(found.ties)}), so it can migrate only while it is shut down`,
        )
      case 'storage':
        return obstacle('storage', `the storage ${found.name} is not active on ${target.name}`)
      case 'network':
        return obstacle('bridge', `${target.name} has no bridge ${found.name}`)
      case 'memory':
        return obstacle('memory', `${target.name} does not have ${guest.memoryBytes / 2 ** 20} MiB of memory to spare`)
    }
  })
}

function listConflictingHaRules({ guest, files, target }: GuestMigrationPrecheckFacts): readonly string[] {
  if (guest.ha === '') return []
  const conflicting = listHaRulesOfGuest(files, guest.vmid).filter(({ list, get }) => {
    if (get('affinity') === 'positive') return true
    const ranks = list('nodes').map((entry) => entry.split(':'))
    const best = Math.max(...ranks.map(([, rank = 0]) => Number(rank)))
    return ranks.length > 0 && !ranks.some(([node, rank = 0]) => node === target.name && Number(rank) === best)
  })
  return conflicting.map(({ id }) => id)
}

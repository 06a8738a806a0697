/**
 * Finds the storages that a run has taken offline, and the new ones that are not online. Proxmox VE accepts any storage
 * in storage.cfg. Only activating it shows a wrong export, password or mount point.
 */
import type { PveSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import {
  describeBackupPlace,
  isSharedStorageSection,
  parsePveStorageCfg,
} from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { backupJobsPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { isFaultAccepted } from '../../definition/accepted-faults.ts'
import type { Breakage } from '../../engine/outcome.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { abbreviateHostList } from '../../hosts/host-selection.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { PveNodeStorage } from '../../proxmox/storages.ts'
import {
  adviseOnOfflineStorage,
  listBackupStorages,
  listJobStorages,
  listLabStorages,
  listStorageServers,
  queryStorages,
  storageConfigPath,
} from '../health/storages.ts'
import { isStorageSecret } from '../refusals/config-changes.ts'
import { listPlannedChanges } from '../step-writes.ts'
import { describeUnchecked, findLastingFaults, settleSeconds, type BaselineReader, type Moment } from './comparison.ts'
import type { RunScope } from './scope.ts'

interface NodeBaseline {
  readonly node: string
  /** Null if the node could not list its storages. */
  readonly storages: readonly PveNodeStorage[] | null
}

interface OfflineStorage extends Pick<Breakage, 'state'> {
  readonly id: string
  readonly node: string
  /** A "backup" storage is new, or newly used for backups. Any "other" one only gets a warning. */
  readonly kind: 'was-online' | 'backup' | 'other'
}

export const watchStorages: BaselineReader = async ({ commands }, state, scope) => {
  const isRedefined = mayRedefineStorages(state)
  const nodes = listNodes(state).filter(
    (node) => isRedefined || (scope.affectsInfrastructure && hasExternalStorage(state, node)),
  )
  const baselines = await mapConcurrently(nodes, async (node) => ({
    node,
    storages: await queryStorages(commands, node),
  }))

  return async (moment) => {
    const found = await mapConcurrently(baselines, (baseline) => findOfflineStorages(moment, baseline, scope))
    const byStorage = Map.groupBy(found.flat(), ({ id, kind, state: health }) => `${id} ${kind} ${health}`)

    const breakages: Breakage[] = []
    for (const group of byStorage.values()) {
      const breakage = describeOfflineStorage(group)
      if (group[0]!.kind !== 'other') breakages.push(breakage)
      else if (isRedefined) reportWarningsOnce(moment.run, [`${breakage.what}; ${breakage.next}`])
    }
    return breakages
  }
}

/** The hosts of a rehearsal reach no server outside the lab. */
function listNodes({ facts, target }: RolloutState): readonly string[] {
  if (target.isRehearsal === true) return []
  const nodes = [...facts.values()].filter(({ pve }) => pve !== null).map(({ host }) => host)
  return nodes.filter((node) => target.hosts[node]?.leaves !== true)
}

function mayRedefineStorages({ rollout, membershipPlan, before, target }: RolloutState): boolean {
  if ((membershipPlan?.joiningNodes ?? []).length > 0) return true

  return listPlannedChanges(rollout).some(({ host, path }) => {
    if (path !== backupJobsPath) return path === storageConfigPath || isStorageSecret(path)
    const used = listJobStorages(before[host])
    return listJobStorages(target.hosts[host]).some((id) => !used.includes(id) && id !== 'local')
  })
}

/** Whether a storage needs a server or a mount. Each query of a node takes about a second, so the others are spared. */
function hasExternalStorage({ facts, target }: RolloutState, node: string): boolean {
  const live = parsePveStorageCfg(facts.get(node)?.texts[storageConfigPath] ?? '')
  const isExternal = (storage: PveSection) =>
    isSharedStorageSection(storage) || storage.get('is_mountpoint') !== undefined
  return [...live.values(), ...listLabStorages(target.hosts[node])].some(isExternal)
}

async function findOfflineStorages(moment: Moment, baseline: NodeBaseline, scope: RunScope) {
  const { run, state, isDeployed } = moment
  const { node } = baseline
  const isServedBy = (hosts: ReadonlySet<string>, id: string) =>
    listStorageServers(state.target, id).some((host) => hosts.has(host))

  const online = baseline.storages?.filter(({ isActive }) => isActive).map(({ id }) => id) ?? []
  const defined = isDeployed ? listLabStorages(state.target.hosts[node]).map(({ id }) => id) : []
  // A recovery must go on without it, and a server that the run leaves out is known to be down.
  const needsBackups = isDeployed && run.outerCommand === undefined
  const backups = needsBackups ? listNewBackupStorages(state, baseline).filter((id) => !isServedBy(state.lost, id)) : []
  const kinds = new Map<string, OfflineStorage['kind']>([
    ...defined.map((id) => [id, 'other'] as const),
    ...backups.map((id) => [id, 'backup'] as const),
    ...online.map((id) => [id, 'was-online'] as const),
  ])

  const warnings: OfflineStorage[] = []
  const faults = await findLastingFaults(moment, {
    awaited: `the storages of ${node} to be online`,
    host: node,
    subjects: [...kinds.keys()].filter((id) => !isServedBy(scope.stopped, id)),
    seconds: (id) => settleSeconds[isServedBy(scope.restarted, id) ? 'afterRestart' : 'usual'],
    async findFaults(ids) {
      const storages = await queryStorages(run.commands, node)
      return ids.map((id): OfflineStorage | null => {
        // A storage that is not listed was removed or disabled, or is limited to other nodes.
        if (storages?.every((storage) => storage.id !== id || storage.isActive) === true) return null
        const fault = { id, node, kind: kinds.get(id)!, state: storages === null ? 'unknown' : 'down' } as const
        if (fault.kind !== 'other') return fault
        warnings.push(fault)
        return null
      })
    },
  })
  return [...faults, ...warnings]
}

/** Those that the node did not have, that lead to another place now, or that a job starts to use. */
function listNewBackupStorages({ before, target }: RolloutState, { node, storages }: NodeBaseline): readonly string[] {
  const [deployed, wanted] = [before[node], target.hosts[node]]
  const findPlace = (bundle: HostConfigBundle | undefined, id: string) => {
    const storage = listLabStorages(bundle).find((each) => each.id === id)
    return storage === undefined ? null : describeBackupPlace(storage)
  }

  return listBackupStorages(wanted).filter((id) => {
    if (isFaultAccepted(target, { kind: 'storage', host: node, name: id })) return false
    if (storages?.every((storage) => storage.id !== id) === true) return true
    // The first deployment of an imported lab only takes over what the node has.
    if (deployed === undefined) return false
    const hasMoved = ![null, findPlace(wanted, id)].includes(findPlace(deployed, id))
    return hasMoved || (listJobStorages(wanted).includes(id) && !listJobStorages(deployed).includes(id))
  })
}

/** `faults` has one storage's fault on each node. */
function describeOfflineStorage(faults: readonly OfflineStorage[]): Breakage {
  const { id, kind, state } = faults[0]!
  const hosts = faults.map(({ node }) => node).toSorted()
  const subject = `the ${kind === 'backup' ? 'new backup ' : ''}storage "${id}"`

  const nodes = abbreviateHostList(hosts)
  const novelty = kind === 'backup' && ({ isNew: true } as const)
  const breakage = { kind: 'storage', name: id, hosts, state, ...novelty } as const
  if (state === 'unknown') return { ...breakage, ...describeUnchecked(`${subject} on ${nodes}`) }

  const offline = kind === 'other' ? 'deployed, but offline' : 'offline'
  return { ...breakage, what: `${subject} is ${offline} on ${nodes}`, next: adviseOnOfflineStorage(id) }
}

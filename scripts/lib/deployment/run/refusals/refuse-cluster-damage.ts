/**
 * Checks before the first step whether a run would destroy anything in a Proxmox VE cluster, or write configuration
 * that its API would reject.
 */
import { FailureError, type Failure } from '../../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  findBackupLoss,
  findRetentionChanges,
  listUnprotectedBackups,
} from '../../proxmox-cluster/config/backup-loss.ts'
import {
  pveConfigFileNames,
  type PveConfigChange,
  type PveConfigObjection,
} from '../../proxmox-cluster/config/config-files.ts'
import { findPveConfigConflicts } from '../../proxmox-cluster/config/conflicts.ts'
import { checkStoragePoolsExist, checkWithPveParsers } from '../../proxmox-cluster/config/parser-check.ts'
import type { NewBackupStorage, PveReadBackCheck } from '../../proxmox-cluster/config/api-read-back.ts'
import { findStorageLosses, listGuestVolumes } from '../../proxmox-cluster/config/storage-loss.ts'
import { parseStorages } from '../../proxmox-cluster/config/storages.ts'
import { planJoinCarryOver, readNodeSettings, type JoinCarryOverPlan } from '../../proxmox-cluster/join-settings.ts'
import type { RolloutState } from '../../step/rollout-state.ts'
import { findDeployedConflicts, planConfigChanges, type PlannedConfigChange } from '../config-changes.ts'
import { reportWarnings } from '../report-warnings.ts'
import type { DeploymentRun } from '../run.ts'

interface ConfigCheckResult {
  readonly objections: readonly PveConfigObjection[]
  readonly readBacks: readonly PveReadBackCheck[]
}

/**
 * Returns the rollout state extended with the join plan and the read-back checks for its steps. Throws a FailureError
 * (exit 4) unless --accept-loss names each loss.
 */
export async function refuseClusterDamage(run: DeploymentRun, state: RolloutState): Promise<RolloutState> {
  const changes = await planConfigChanges(run.session, state)
  const checked = await mapConcurrently(changes, (change) => checkChange(run, change))
  const joins = await checkJoins(run, state, changes)
  const all = [...checked.flatMap(({ objections }) => objections), ...(joins?.objections ?? [])]
  const unaccepted = all.filter(({ accept }) => !isAccepted(run, accept))
  reportWarnings(run, [
    ...findDeployedConflicts(state).map(({ what, fix }) => `${what}; ${fix}`),
    ...all.filter((item) => !unaccepted.includes(item)).map(({ what }) => `${what} (accepted with --accept-loss)`),
  ])
  if (unaccepted.length > 0)
    throw toFailure(unaccepted, [...changes.map(({ node }) => node), ...(joins?.carried.keys() ?? [])])
  const readBacks = checked.flatMap((item) => item.readBacks)
  const { formation } = state
  return {
    ...state,
    readBacks,
    formation: formation === null || joins === null ? formation : { ...formation, joinPlan: joins },
  }
}

function isAccepted({ acceptLoss = [] }: DeploymentRun, id: string | undefined): boolean {
  return id !== undefined && (acceptLoss === 'all' || acceptLoss.includes(id))
}

async function checkChange(run: DeploymentRun, change: PlannedConfigChange): Promise<ConfigCheckResult> {
  const { session } = run
  const { before, after, ours, node, nodes, members } = change
  const changed = pveConfigFileNames.filter((name) => before[name] !== after[name])
  if (changed.length === 0) return { objections: [], readBacks: [] }
  const existingConflicts = findPveConfigConflicts(before, ours).map(({ what }) => what)
  const conflicts = findPveConfigConflicts(after, ours).filter(({ what }) => !existingConflicts.includes(what))
  // The parsers would report the same conflicts, without naming the other entry.
  const parsed = conflicts.length > 0 ? null : await checkWithPveParsers(session, change, members)
  const verdicts = parsed === null ? [] : [parsed, await checkStoragePoolsExist(session, change, nodes)]
  reportWarnings(
    run,
    verdicts.flatMap(({ warnings }) => warnings),
  )
  const cutOff = changesStorages(change) ? findStorageLosses(change, await listGuestVolumes(session, node)) : []
  const { losses, newStorages } = await checkBackups(run, change)
  const readBacks = changed.map((file) => ({
    file,
    names: parsed === null ? [] : (ours[file] ?? []),
    newStorages: file === 'jobs.cfg' ? newStorages : [],
  }))
  return {
    objections: [...conflicts, ...verdicts.flatMap(({ objections }) => objections), ...cutOff, ...losses],
    readBacks,
  }
}

/** Whether an existing storage is changed or removed. */
function changesStorages({ before, after }: PveConfigChange): boolean {
  const storages = parseStorages(after['storage.cfg'])
  return [...parseStorages(before['storage.cfg'])].some(([id, { text }]) => storages.get(id)?.text !== text)
}

async function checkBackups(run: DeploymentRun, change: PlannedConfigChange) {
  const { session, clock } = run
  const all = findRetentionChanges(change, change.previousJobs)
  const [old, storages] = [parseStorages(change.before['storage.cfg']), parseStorages(change.after['storage.cfg'])]
  const losses: PveConfigObjection[] = []
  const newStorages: NewBackupStorage[] = []
  for (const [id, storage] of storages) {
    const changes = all.filter((item) => item.storage === id)
    if (changes.length === 0) continue
    const previous = old.get(id)
    const isNew = previous?.text !== storage.text
    const listed =
      previous?.list('content').includes('backup') === true
        ? await listUnprotectedBackups(session, change.joined, previous)
        : []
    const backups = typeof listed === 'string' ? null : listed
    if (typeof listed === 'string')
      reportWarnings(run, [`cannot determine which backups on "${id}" the lab's job would prune, because ${listed}`])
    losses.push(...changes.flatMap((item) => findBackupLoss(item, backups, clock.now()) ?? []))
    const unaccepted = changes.filter(({ vmid }) => !isAccepted(run, `backups@${vmid}`))
    if (isNew && unaccepted.length > 0) newStorages.push({ storage, nodes: change.joined, changes: unaccepted })
  }
  return { losses, newStorages }
}

async function checkJoins(
  run: DeploymentRun,
  { formation }: RolloutState,
  changes: readonly PveConfigChange[],
): Promise<JoinCarryOverPlan | null> {
  if (formation === null || formation.joins.length === 0) return null
  const read = (node: string) => readNodeSettings(run.session, node)
  const cluster = await read(formation.peer.host)
  const config = changes.find(({ node }) => node === cluster.node)?.after ?? cluster.config
  const plan = planJoinCarryOver(
    { ...cluster, config },
    await mapConcurrently(formation.joins, ({ host }) => read(host)),
  )
  for (const [node, storages] of plan.carried) {
    const detail = `${node} keeps its storage ${storages.map(({ id }) => id).join(', ')} in the cluster, restricted to the nodes that have it`
    if (storages.length > 0) run.report({ kind: 'waiting', detail })
  }
  return plan
}

function toFailure(objections: readonly PveConfigObjection[], nodes: readonly string[]): FailureError {
  const ids = [...new Set(objections.map(({ accept }) => accept))]
  const overrideHint = ids.includes(undefined) ? '' : `. To deploy anyway, add --accept-loss ${ids.join(' ')}`
  const failure: Failure = {
    code: 'cluster-config-unsafe',
    what: objections.map(({ what }) => what).join('; '),
    where: [...new Set(nodes)].join(', '),
    now: 'no step was started',
    next: `${[...new Set(objections.map(({ fix }) => fix))].join('; ')}; then deploy again${overrideHint}`,
  }
  return new FailureError(failure, 4)
}

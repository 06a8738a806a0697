/**
 * Checks before the first step whether a run would destroy anything in a Proxmox VE cluster, or write configuration
 * that its API would reject.
 */
import { failed, type FailureError } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  adviseOnPveConfigProblems,
  pveConfigFileNames,
  type PveConfigChange,
  type PveConfigProblem,
} from '../../proxmox/cluster/config/config-files.ts'
import {
  checkNewCephStorages,
  checkStoragePoolsExist,
  findGuestsAndJobsLosingStorage,
  listGuestVolumes,
} from '../../proxmox/cluster/config/storage-changes.ts'
import { findPveConfigConflicts, checkWithPveParsers } from '../../proxmox/cluster/config/conflicts.ts'
import type { PveConfigReadBackCheck } from '../../proxmox/cluster/config/api-read-back.ts'
import { findRenamedRealmUsers } from '../../proxmox/cluster/config/realms.ts'
import { parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import {
  planSettingsKeptOnClusterJoin,
  readPveNodeSettings,
  type SettingsKeptOnClusterJoin,
} from '../../proxmox/cluster/join-settings.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import {
  findDeployedPveConfigConflicts,
  planPveClusterConfigChanges,
  type PlannedPveConfigChange,
} from '../config-changes.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { checkBackupKeys } from './check-backup-keys.ts'
import { checkBackups, isLossAccepted, warnAboutUnmountedFolders } from './check-backups.ts'

interface ConfigCheckResult {
  readonly objections: readonly PveConfigProblem[]
  readonly readBacks: readonly PveConfigReadBackCheck[]
}

/**
 * Returns the rollout state extended with the join plan and the read-back checks for its steps. Throws a FailureError
 * (exit 4) unless --accept-loss names each loss.
 */
export async function refuseDestructivePveConfigChange(
  run: Pick<
    DeploymentRun,
    'target' | 'progress' | 'acceptLoss' | 'secrets' | 'clock' | 'report' | 'session' | 'commands'
  >,
  state: RolloutState,
): Promise<RolloutState> {
  const changes = await planPveClusterConfigChanges(run.session, state)
  const checked = await mapConcurrently(changes, (change) => checkChange(run, change))
  const backups = await mapConcurrently(changes, (change) => checkBackups(run, change))
  const keyLosses = await mapConcurrently(changes, (change) => checkBackupKeys(run, change))
  const joins = await checkJoins(run, state, changes)
  const all = [
    ...checked.flatMap(({ objections }) => objections),
    ...backups.flatMap(({ losses }) => losses),
    ...keyLosses.flat(),
    ...(joins?.objections ?? []),
  ]
  const unaccepted = all.filter(({ accept }) => !isLossAccepted(run, accept))
  reportDeploymentWarningsOnce(run, [
    ...findDeployedPveConfigConflicts(state).map(({ what, fix }) => `${what}; ${fix}`),
    ...all.filter((item) => !unaccepted.includes(item)).map(({ what }) => `${what} (accepted with --accept-loss)`),
  ])
  if (unaccepted.length > 0)
    throw toFailure(unaccepted, [...changes.map(({ node }) => node), ...(joins?.addedStorages.keys() ?? [])])
  const readBacks = checked.flatMap((item) => item.readBacks)
  const { membershipPlan } = state
  return {
    ...state,
    readBacks,
    pruning: backups.map(({ pruning }) => pruning),
    membershipPlan: membershipPlan === null || joins === null ? membershipPlan : { ...membershipPlan, joinPlan: joins },
  }
}

async function checkChange(
  run: Pick<DeploymentRun, 'target' | 'progress' | 'report' | 'session' | 'commands'>,
  change: PlannedPveConfigChange,
): Promise<ConfigCheckResult> {
  const { session } = run
  const { before, after, managedEntries, node, nodes, members } = change
  const changed = pveConfigFileNames.filter((name) => before[name] !== after[name])
  if (changed.length === 0) return { objections: [], readBacks: [] }
  const existingConflicts = findPveConfigConflicts(before, managedEntries).map(({ what }) => what)
  const conflicts = findPveConfigConflicts(after, managedEntries).filter(
    ({ what }) => !existingConflicts.includes(what),
  )
  // Proxmox VE's parsers are skipped if conflicts were found. They would report the same conflicts, but without naming
  // the conflicting entry.
  const parsed = conflicts.length > 0 ? null : await checkWithPveParsers(session, change, members)
  const verdicts = [
    ...(parsed === null ? [] : [parsed, await checkStoragePoolsExist(session, change, nodes)]),
    await checkNewCephStorages(session, change, change.joined),
  ]
  reportDeploymentWarningsOnce(
    run,
    verdicts.flatMap(({ warnings }) => warnings),
  )
  const cutOff = changesStorages(change)
    ? findGuestsAndJobsLosingStorage(change, await listGuestVolumes(session, node))
    : []
  await warnAboutUnmountedFolders(run, change)
  const readBacks = changed.map((file) => ({ file, names: parsed === null ? [] : (managedEntries[file] ?? []) }))
  return {
    objections: [
      ...conflicts,
      ...findRenamedRealmUsers(change),
      ...verdicts.flatMap(({ objections }) => objections),
      ...cutOff,
    ],
    readBacks,
  }
}

/** Whether an existing storage is changed or removed. */
function changesStorages({ before, after }: PveConfigChange): boolean {
  const storages = parsePveStorageCfg(after['storage.cfg'])
  return [...parsePveStorageCfg(before['storage.cfg'])].some(([id, { text }]) => storages.get(id)?.text !== text)
}

async function checkJoins(
  run: Pick<DeploymentRun, 'report' | 'session' | 'commands'>,
  { membershipPlan }: RolloutState,
  changes: readonly PveConfigChange[],
): Promise<SettingsKeptOnClusterJoin | null> {
  if (membershipPlan === null || membershipPlan.joiningNodes.length === 0) return null
  const read = (node: string) => readPveNodeSettings(run.session, node)
  const cluster = await read(membershipPlan.peer.host)
  const config = changes.find(({ node }) => node === cluster.node)?.after ?? cluster.config
  const plan = planSettingsKeptOnClusterJoin(
    { ...cluster, config },
    await mapConcurrently(membershipPlan.joiningNodes, ({ host }) => read(host)),
  )
  for (const [node, storages] of plan.addedStorages) {
    const detail = `${node} keeps its storage ${storages.map(({ id }) => id).join(', ')} in the cluster, restricted to the nodes that have it`
    if (storages.length > 0) run.report({ kind: 'waiting', detail })
  }
  return plan
}

function toFailure(objections: readonly PveConfigProblem[], nodes: readonly string[]): FailureError {
  return failed('cluster-config-unsafe', unique(nodes).join(', '), {
    what: objections.map(({ what }) => what).join('; '),
    now: 'no step was started',
    next: adviseOnPveConfigProblems(objections),
  })
}

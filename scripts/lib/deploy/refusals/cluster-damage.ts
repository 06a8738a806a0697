/** Refuses a run that would destroy anything in a Proxmox VE cluster, or write configuration that its API rejects. */
import { failed } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  pveConfigFileNames,
  type PveConfigChange,
  type PveConfigProblem,
} from '../../proxmox/cluster/config/config-files.ts'
import {
  checkNewCephStorages,
  checkStoragePoolsExist,
  listGuestVolumes,
} from '../../proxmox/cluster/config/storage-changes.ts'
import { findPveConfigConflicts, checkWithPveParsers } from '../../proxmox/cluster/config/conflicts.ts'
import type { ReadBackCheck } from '../../proxmox/cluster/config/api-read-back.ts'
import { findRenamedRealmUsers } from '../../proxmox/cluster/config/realms.ts'
import { parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { planJoinSettings, readPveNodeSettings, type JoinSettings } from '../../proxmox/cluster/join-settings.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { findDeployedPveConfigConflicts, planPveConfigChanges, type PlannedConfigChange } from './config-changes.ts'
import { checkBackupKeys } from './backup-keys.ts'
import { findDefaultSelfBackups } from './self-backups.ts'
import { checkBackups, isLossAccepted, warnAboutUnmountedFolders } from './backups.ts'
import { findStorageLosses } from '../../proxmox/cluster/config/storage-losses.ts'
import { adviseOnPveConfigProblems } from '../../proxmox/cluster/config/config-advice.ts'

interface ConfigCheckResult {
  readonly objections: readonly PveConfigProblem[]
  readonly readBacks: readonly ReadBackCheck[]
}

/**
 * Returns the rollout state extended with the join plan and the read-back checks for its steps. Throws a FailureError
 * (exit 4) unless --accept-loss names each loss.
 */
export async function refuseClusterDamage(run: DeploymentRun, state: RolloutState): Promise<RolloutState> {
  const changes = await planPveConfigChanges(run.session, state)
  const checked = await mapConcurrently(changes, (change) => checkChange(run, change))
  const backups = await mapConcurrently(changes, (change) => checkBackups(run, change))
  const keyLosses = await mapConcurrently(changes, (change) => checkBackupKeys(run, change))
  const joins = await checkJoins(run, state, changes)
  const all = [
    ...checked.flatMap(({ objections }) => objections),
    ...backups.flatMap(({ losses }) => losses),
    ...changes.flatMap(({ after }) => findDefaultSelfBackups(run.target, after['storage.cfg'])),
    ...keyLosses.flat(),
    ...(joins?.objections ?? []),
  ]
  const unaccepted = all.filter(({ accept }) => !isLossAccepted(run, accept))
  reportWarningsOnce(run, [
    ...findDeployedPveConfigConflicts(state).map(({ what, fix }) => `${what}; ${fix}`),
    ...all.filter((item) => !unaccepted.includes(item)).map(({ what }) => `${what} (accepted with --accept-loss)`),
  ])
  if (unaccepted.length > 0) {
    const nodes = unique([...changes.map(({ node }) => node), ...(joins?.addedStorages.keys() ?? [])])
    throw failed('cluster-config-unsafe', nodes.join(', '), {
      what: unaccepted.map(({ what }) => what).join('; '),
      now: 'no step was started',
      next: adviseOnPveConfigProblems(unaccepted),
    })
  }
  const { membershipPlan } = state
  return {
    ...state,
    readBacks: checked.flatMap(({ readBacks }) => readBacks),
    pruning: backups.map(({ pruning }) => pruning),
    membershipPlan: membershipPlan === null || joins === null ? membershipPlan : { ...membershipPlan, joinPlan: joins },
  }
}

async function checkChange(run: DeploymentRun, change: PlannedConfigChange): Promise<ConfigCheckResult> {
  const { session } = run
  const { before, after, managedEntries, node, nodes, members } = change
  const changed = pveConfigFileNames.filter((name) => before[name] !== after[name])
  if (changed.length === 0) return { objections: [], readBacks: [] }
  const existing = findPveConfigConflicts(before, managedEntries).map(({ what }) => what)
  const conflicts = findPveConfigConflicts(after, managedEntries).filter(({ what }) => !existing.includes(what))
  // Proxmox VE's parsers are skipped if conflicts were found. They would report the same conflicts, but without naming
  // the conflicting entry.
  const parsed = conflicts.length > 0 ? null : await checkWithPveParsers(session, change, members)
  const verdicts = parsed === null ? [] : [parsed, await checkStoragePoolsExist(session, change, nodes)]
  verdicts.push(await checkNewCephStorages(session, change, change.joined))
  for (const { warnings } of verdicts) reportWarningsOnce(run, warnings)
  const objections = [...conflicts, ...findRenamedRealmUsers(change), ...verdicts.flatMap((each) => each.objections)]
  const cutOff = changesStorages(change) ? findStorageLosses(change, await listGuestVolumes(session, node)) : []
  await warnAboutUnmountedFolders(run, change)
  const readBacks = changed.map((file) => ({ file, names: parsed === null ? [] : (managedEntries[file] ?? []) }))
  return { objections: [...objections, ...cutOff], readBacks }
}

/** Whether an existing storage is changed or removed. */
function changesStorages({ before, after }: PveConfigChange): boolean {
  const storages = parsePveStorageCfg(after['storage.cfg'])
  return [...parsePveStorageCfg(before['storage.cfg'])].some(([id, { text }]) => storages.get(id)?.text !== text)
}

async function checkJoins(
  run: DeploymentRun,
  { membershipPlan }: RolloutState,
  changes: readonly PveConfigChange[],
): Promise<JoinSettings | null> {
  if (membershipPlan === null || membershipPlan.joiningNodes.length === 0) return null
  const read = (node: string) => readPveNodeSettings(run.session, node)
  const cluster = await read(membershipPlan.peer.host)
  const config = changes.find(({ node }) => node === cluster.node)?.after ?? cluster.config
  const joining = await mapConcurrently(membershipPlan.joiningNodes, ({ host }) => read(host))
  const plan = planJoinSettings({ ...cluster, config }, joining)
  for (const [node, storages] of plan.addedStorages) {
    const detail = `${node} keeps its storage ${storages.map(({ id }) => id).join(', ')} in the cluster, restricted to the nodes that have it`
    if (storages.length > 0) run.report({ kind: 'waiting', detail })
  }
  return plan
}

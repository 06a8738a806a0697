/** Restores guests one at a time, in the lab's order. A failure stops only the guests that need the failed one. */
import { refused, FailureError, type Failure } from '../../failure.ts'
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { estimateRunDuration } from '../../hosts/operations/durations.ts'
import type { OperationRecord } from '../../hosts/operations/operation.ts'
import { createOperationRunner } from '../../hosts/operations/runner.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { RecoveryRecord } from '../../hosts/client/recovery.ts'
import { readBackupConfig } from '../../proxmox/backups.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { refuseOpenWork } from '../../hosts/open-work/rules.ts'
import { needsRestore, type GuestWhereabouts } from './survey-guests.ts'
import type { RestoreContext } from './request.ts'
import {
  checkRestoreStorages,
  isPartialConfig,
  isPartialVolume,
  listLeftoverVolumes,
  readGuestConfig,
  refuseSurvivingVolumes,
  type RestoreSpace,
} from './restore-volumes.ts'
import { chooseBackup, type ChosenBackup } from './choose-backup.ts'
import {
  discardEarlierAttempt,
  protectBackup,
  restoreBackup,
  planRenamingReplicas,
  type GuestRestore,
  type RestoreOperation,
} from './restore-backup.ts'
import { completeConfig, listGaps, startGuest } from './start-guest.ts'
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { describeReplacedGuest, isRestoredGuest } from '../../proxmox/guests/identity.ts'
import { isStartedByHa } from '../../proxmox/guests/guest-references.ts'
import { restoreReferences, selectReferencesToRestore } from './destroyed-guest.ts'
import { isRestored, isWritingDisks } from '../../hosts/state/guest-state.ts'
import { placeReturningDisks, spreadDisks } from './returning-disks.ts'

export interface GuestRestoreOutcome {
  readonly guest: string
  readonly vmid: number
  /** "unchecked" is for a dry run, if the guest's storages come only with the run. */
  readonly outcome: 'planned' | 'unchecked' | 'restored' | 'already-restored' | 'empty' | 'incomplete' | 'failed'
  /** `createdAt` is in ISO 8601. */
  readonly backup: { readonly volume: string; readonly createdAt: string; readonly sizeBytes: number } | null
  readonly space: readonly RestoreSpace[]
  readonly lacks: readonly string[]
  readonly operations: readonly {
    readonly kind: string
    readonly title: string
    readonly outcome: OperationRecord['status']
  }[]
  /** Only if the outcome is "planned". */
  readonly estimate?: DurationEstimate
  readonly failure: Failure | null
}

/**
 * `all` are the lab's guests, and `names` those to restore. Only a guest's backup tells where its disks were, so a guest
 * that finds a storage offline is tried again after the storage servers. Throws only if another run takes the lease.
 */
export async function restoreGuests(
  context: RestoreContext,
  all: readonly GuestWhereabouts[],
  names: readonly string[],
): Promise<readonly GuestRestoreOutcome[]> {
  const missing = new Map(all.filter(needsRestore).map(({ guest }) => [guest.name, guest]))
  const outcomes: GuestRestoreOutcome[] = []
  let awaitsServer = false
  const queue = all.filter(({ guest }) => names.includes(guest.name))
  const isServer = ({ guest }: GuestWhereabouts) => guest.serves !== undefined && missing.has(guest.name)
  // Servers may need each other in a cycle.
  const retriesLeft = new Map(queue.map((found) => [found, queue.filter(isServer).length]))
  for (let found = queue.shift(); found !== undefined; found = queue.shift()) {
    const result = await restoreGuest(context, found, missing)
    const { after = [] } = found.guest
    const awaited = queue.findLastIndex((each) =>
      result.failure?.code === 'guest-dependency-missing'
        ? after.includes(each.guest.name)
        : isStorageOffline(result) && isServer(each),
    )
    if (awaited >= 0 && retriesLeft.get(found)! > 0) {
      retriesLeft.set(found, retriesLeft.get(found)! - 1)
      queue.splice(awaited + 1, 0, found)
      continue
    }
    const outcome: GuestRestoreOutcome =
      awaitsServer && isStorageOffline(result) ? { ...result, outcome: 'unchecked', failure: null } : result
    if (outcome.failure === null) missing.delete(outcome.guest)
    awaitsServer ||= outcome.outcome === 'planned' && found.guest.serves !== undefined
    outcomes.push(outcome)
  }
  return outcomes
}

function isStorageOffline({ failure }: GuestRestoreOutcome): boolean {
  return failure?.code === 'storage-unavailable' || failure?.code === 'backup-storage-unreadable'
}

export function createGuestOutcome(
  { guest }: GuestWhereabouts,
  outcome: GuestRestoreOutcome['outcome'],
): GuestRestoreOutcome {
  const { name, vmid } = guest
  return { guest: name, vmid, outcome, backup: null, space: [], lacks: [], operations: [], failure: null }
}

async function restoreGuest(
  context: RestoreContext,
  found: GuestWhereabouts,
  missing: ReadonlyMap<string, OrderedGuest>,
): Promise<GuestRestoreOutcome> {
  const { name, after = [] } = found.guest
  if (isAlreadyRestored(context, found)) return createGuestOutcome(found, 'already-restored')
  const runner = createOperationRunner()
  let outcome = createGuestOutcome(found, context.apply ? 'restored' : 'planned')
  // A restore that has begun is finished, so that the guest runs again.
  const checkForStop = () => refuseIfStopped(context, name)
  try {
    checkForStop()
    const needed = after.filter((each) => missing.has(each))
    refuseMissingDependencies(name, needed)
    const offline = [...missing.values()].flatMap(({ serves = [] }) => serves)
    const plan = await planGuestRestore(context, found, offline)
    outcome = { ...outcome, backup: plan.backup && describeBackup(plan.backup), space: plan.space, lacks: plan.gaps }
    const scope = { subject: name, hosts: [name], when: 'before-rollout' } as const
    const operations = plan.operations.map((each) => ({ ...each, ...scope }))
    checkForStop()
    runner.setPlan(operations)
    if (context.apply) await runner.run(operations, context)
    else outcome = { ...outcome, estimate: estimateRunDuration(operations) }
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    const failure = { ...error.failure, now: describeState(name, runner.listRecords()) }
    outcome = { ...outcome, outcome: failure.code === 'guest-incomplete' ? 'incomplete' : 'failed', failure }
  }
  const notable = runner
    .listRecords()
    .filter(({ isRoutine }) => isRoutine !== true)
    .map(({ kind, title, done, status }) => ({ kind, title: status === 'done' ? done : title, outcome: status }))
  return { ...outcome, operations: notable }
}

function describeBackup({ id, createdAt, sizeBytes }: ChosenBackup): GuestRestoreOutcome['backup'] {
  return { volume: id, createdAt: new Date(createdAt * 1000).toISOString(), sizeBytes }
}

/** Lets the same command run again after some of its guests have failed. */
function isAlreadyRestored({ backup }: RestoreContext, found: GuestWhereabouts): boolean {
  const record = found.state?.recovery
  if (needsRestore(found) || found.replaced !== undefined || record === undefined) return false
  return backup === undefined ? record.backup !== undefined || isRestored(found.state) : backup === record.backup
}

function refuseMissingDependencies(name: string, needed: readonly string[]): void {
  if (needed.length === 0) return
  const next = `bring ${needed.join(', ')} back first, and run again`
  throw refused('guest-dependency-missing', name, { what: `${name} needs ${needed.join(', ')}`, next })
}

function describeState(name: string, records: readonly OperationRecord[]): string {
  if (records.length === 0) return `nothing was changed for ${name}`
  const hasDisks = records.every(({ kind, status }) => kind !== 'restore-guest' || status === 'done')
  return hasDisks
    ? `the backup of ${name} has been restored, and the next run continues from there`
    : `${name} is not restored yet, and its backups are intact`
}

export interface GuestRestorePlan {
  /** Null if an earlier run has restored it. */
  readonly backup: ChosenBackup | null
  readonly space: readonly RestoreSpace[]
  readonly gaps: readonly string[]
  readonly operations: readonly RestoreOperation[]
}

/** Plans what is left to do, or throws a FailureError. Changes nothing. `offline` is as for `chooseBackup`. */
export async function planGuestRestore(
  context: RestoreContext,
  found: GuestWhereabouts,
  offline: readonly string[],
): Promise<GuestRestorePlan> {
  const { state } = found
  const guest = { ...found.guest, node: found.node ?? found.guest.node }
  refuseUnreachableNode(context, found, guest.node)
  if (found.node === null) return await planFromBackup(context, found, offline)
  if (found.replaced !== undefined) throw refused('guest-exists', guest.name, describeReplacedGuest(found.replaced))

  const current = await readGuestConfig(context.commands, guest)
  if (current === null || (state?.kind !== 'restoring' && state?.kind !== 'returning')) {
    const next = `to look into a backup, restore it under another VMID in the web interface; to check it, run "quorate restore-test ${guest.name}"`
    const what = `${guest.node} has a guest with VMID ${guest.vmid}, and a restore never overwrites one`
    throw refused('guest-exists', guest.name, { what, next })
  }
  const record = state.recovery
  const isRestoring = isWritingDisks(state)
  if (isRestoring && isPartialConfig(current)) return await planFromBackup(context, found, offline)
  refuseOpenWork(context.openWork, { ...context, hosts: [guest.node], guest: guest.name })
  const config =
    record.backup === undefined ? current : await readBackupConfig(context.commands, guest.node, record.backup)
  refuseOtherGuest(guest, current, config)
  const restore = { guest, config, record }
  const operations = isRestoring ? [completeConfig(restore)] : []
  if (state.kind === 'returning' && guest.tool === 'qm') operations.push(spreadDisks(guest))
  operations.push(...planStart(restore, found))
  return { backup: null, space: [], gaps: await listGaps(context, restore), operations }
}

/** The guest of an unfinished restore may have been destroyed since. */
function refuseOtherGuest(
  guest: OrderedGuest,
  current: readonly GuestConfigSetting[],
  saved: readonly GuestConfigSetting[],
): void {
  if (isRestoredGuest(guest, current, saved)) return
  throw refused('guest-exists', guest.name, {
    what: `the guest with VMID ${guest.vmid} on ${guest.node} is not the one that was restored, and a restore never overwrites one`,
    next: `free that VMID and run again, or give ${guest.name} another VMID to create it without its data`,
  })
}

function planStart(restore: GuestRestore, { destruction, state }: GuestWhereabouts): readonly RestoreOperation[] {
  const references = destruction === undefined ? [] : [restoreReferences(restore, destruction)]
  return [...references, startGuest(restore, destruction !== undefined || state?.kind === 'returning')]
}

function refuseUnreachableNode({ nodes }: RestoreContext, found: GuestWhereabouts, node: string): void {
  if (nodes.includes(node)) return
  const { name } = found.guest
  const isLost = found.node === null
  const what = `${name} ${isLost ? 'belongs' : 'is not missing, but'} on ${node}, which does not answer`
  const other = isLost ? `change "node" in guests/${name}.yaml` : `run "quorate replace ${node}" if it is lost for good`
  throw refused('host-unreachable', name, { what, next: `bring ${node} back online, or ${other}` })
}

async function planFromBackup(
  context: RestoreContext,
  found: GuestWhereabouts,
  offline: readonly string[],
): Promise<GuestRestorePlan> {
  const { guest: lost, state, destruction } = found
  const earlier = state?.recovery
  const isChosen = context.backup !== undefined || context.beforeMs !== undefined
  // An attempt that was interrupted may have recorded the guest's references as restored.
  const finalBackup = (state?.kind === 'returning' ? state.destruction.record : destruction)?.backup
  const search =
    isChosen || finalBackup === undefined ? context : { ...context, backup: finalBackup, onAnyStorage: true }
  const listLeftovers = async (candidate: OrderedGuest) =>
    (await listLeftoverVolumes(context, candidate)).filter((volume) => !isPartialVolume(earlier, volume))
  const backup = await chooseBackup(search, lost, offline).catch(async (error: unknown) => {
    if (error instanceof FailureError && error.failure.code === 'backup-not-found' && search === context)
      refuseSurvivingVolumes(lost, null, await listLeftovers(lost))
    throw error
  })
  // Only the backup's node may be able to read it. The deployment then migrates the guest.
  const guest = { ...lost, node: backup.node }
  refuseOpenWork(context.openWork, { ...context, hosts: [guest.node], guest: guest.name })
  const followsLab = finalBackup !== undefined && context.storage === undefined
  const { config, storage } = followsLab
    ? await placeReturningDisks(context, guest, backup.config)
    : { config: backup.config, storage: context.storage }
  // The storages must be online before the survivors are listed, or those would later count as partial volumes.
  const space = await checkRestoreStorages({ commands: context.commands, storage }, guest, { ...backup, config })
  const leftovers = await listLeftovers(guest)
  if (!context.beside.includes(guest.name)) refuseSurvivingVolumes(guest, backup, leftovers)
  const others = leftovers.filter(({ node }) => node === guest.node).map(({ id }) => id)
  const resource = await new Cluster(context, guest.node).readHaResource(guest.vmid)
  const returnsToHa = isStartedByHa(destruction && selectReferencesToRestore(context.target, guest, destruction))
  const record: RecoveryRecord = {
    state: 'restoring',
    isRebuild: earlier?.isRebuild === true && earlier.state !== 'done',
    backup: backup.id,
    pausesHa: (resource?.ha ?? 'ignored') !== 'ignored' || earlier?.pausesHa === true || returnsToHa,
    target: { node: guest.node, storages: space.map((each) => each.storage), others },
  }
  const restore = { guest, config, record, storage }
  const operations = backup.isProtected ? [] : [protectBackup(guest, backup)]
  if (earlier?.state === 'restoring') operations.push(discardEarlierAttempt(guest, earlier))
  operations.push(...(await planRenamingReplicas(context, guest, leftovers)))
  operations.push(restoreBackup(restore, backup, space), completeConfig(restore))
  if (followsLab && storage !== undefined) operations.push(spreadDisks(guest))
  operations.push(...planStart(restore, found))
  return { backup, space, gaps: await listGaps(context, restore), operations }
}

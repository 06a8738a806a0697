/** Plans what is left to do for one lost guest. Changes nothing, and throws a FailureError to refuse. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { refused, FailureError } from '../../failure.ts'
import type { RecoveryRecord } from '../../hosts/client/recovery.ts'
import { readBackupConfig } from '../../proxmox/backups.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { chooseBackup, type ChosenBackup } from './choose-backup.ts'
import { discardEarlierAttempt, protectBackup, restoreBackup, type RestoreOperation } from './restore-backup.ts'
import type { RestoreContext } from './restore-context.ts'
import {
  checkRestoreStorages,
  isPartialConfig,
  isPartialVolume,
  listLeftoverVolumes,
  readGuestConfig,
  refuseSurvivingVolumes,
  type RestoreSpace,
} from './restore-volumes.ts'
import { completeConfig, listGaps, startGuest } from './start-guest.ts'
import { planRenamingReplicas } from './stale-replicas.ts'
import { refuseOpenWork } from '../../hosts/open-work/rules.ts'

export interface GuestWhereabouts {
  readonly guest: OrderedGuest
  /** The node that has a guest with its VMID, or null. */
  readonly node: string | null
  readonly record: RecoveryRecord | undefined
}

export interface GuestRestorePlan {
  /** Null if an earlier run has restored it. */
  readonly backup: ChosenBackup | null
  readonly space: readonly RestoreSpace[]
  readonly gaps: readonly string[]
  readonly operations: readonly RestoreOperation[]
}

/** `offline` is as for `chooseBackup`. */
export async function planGuestRestore(
  context: RestoreContext,
  found: GuestWhereabouts,
  offline: readonly string[],
): Promise<GuestRestorePlan> {
  const { record } = found
  const guest = { ...found.guest, node: found.node ?? found.guest.node }
  refuseUnreachableNode(context, found, guest.node)
  if (found.node === null) return await planFromBackup(context, found, offline)
  const current = await readGuestConfig(context.commands, guest)
  if (current === null || (record?.state !== 'restoring' && record?.state !== 'stopped')) {
    const next = `to look into a backup, restore it under another VMID in the web interface; to check it, run "quorate restore-test ${guest.name}"`
    throw refused('guest-exists', guest.name, {
      what: `${guest.node} has a guest with VMID ${guest.vmid}, and a restore never overwrites one`,
      next,
    })
  }
  const isRestoring = record.state === 'restoring'
  if (isRestoring && isPartialConfig(current)) return await planFromBackup(context, found, offline)
  refuseOpenWork(context.openWork, { ...context, hosts: [guest.node], guest: guest.name })
  const config =
    record.backup === undefined ? current : await readBackupConfig(context.commands, guest.node, record.backup)
  const operations = [
    ...(isRestoring ? [completeConfig(guest, config, record)] : []),
    startGuest(guest, config, record),
  ]
  return { backup: null, space: [], gaps: await listGaps(context, guest, config, record), operations }
}

function refuseUnreachableNode({ nodes }: RestoreContext, found: GuestWhereabouts, node: string): void {
  if (nodes.includes(node)) return
  const { name } = found.guest
  const [what, other] =
    found.node === null
      ? [`${name} belongs on ${node}, which does not answer`, `change "node" in guests/${name}.yaml`]
      : [
          `${name} is not missing, but on ${node}, which does not answer`,
          `run "quorate replace ${node}" if it is lost for good`,
        ]
  throw refused('host-unreachable', name, { what, next: `bring ${node} back online, or ${other}` })
}

async function planFromBackup(
  context: RestoreContext,
  { guest: lost, record: earlier }: GuestWhereabouts,
  offline: readonly string[],
): Promise<GuestRestorePlan> {
  const backup = await chooseBackup(context, lost, offline).catch(async (error: unknown) => {
    if (error instanceof FailureError && error.failure.code === 'backup-not-found')
      refuseSurvivingVolumes(lost, null, await listLeftovers(lost))
    throw error
  })
  // Only the backup's node may be able to read it. The deployment then migrates the guest.
  const guest = { ...lost, node: backup.node }
  refuseOpenWork(context.openWork, { ...context, hosts: [guest.node], guest: guest.name })
  // The storages must be online before the survivors are listed, or those would later count as partial volumes.
  const space = await checkRestoreStorages(context, guest, backup)
  const leftovers = await listLeftovers(guest)
  if (!context.beside.includes(guest.name)) refuseSurvivingVolumes(guest, backup, leftovers)
  const others = leftovers.flatMap(({ node, id }) => (node === guest.node ? [id] : []))
  const resource = await new Cluster(context, guest.node).readHaResource(guest.vmid)
  const record: RecoveryRecord = {
    state: 'restoring',
    isRebuild: earlier?.isRebuild === true && earlier.state !== 'done',
    backup: backup.id,
    pausesHa: (resource?.ha ?? 'ignored') !== 'ignored' || earlier?.pausesHa === true,
    target: { node: guest.node, storages: space.map(({ storage }) => storage), others },
  }
  const operations = [
    ...(backup.isProtected ? [] : [protectBackup(guest, backup)]),
    ...(earlier?.state === 'restoring' ? [discardEarlierAttempt(guest, earlier)] : []),
    ...(await planRenamingReplicas(context, guest, leftovers)),
    restoreBackup(guest, backup, space, record),
    completeConfig(guest, backup.config, record),
    startGuest(guest, backup.config, record),
  ]
  return { backup, space, gaps: await listGaps(context, guest, backup.config, record), operations }

  async function listLeftovers(candidate: OrderedGuest) {
    return (await listLeftoverVolumes(context, candidate)).filter((volume) => !isPartialVolume(earlier, volume))
  }
}

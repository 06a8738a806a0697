/** The operations that bring a guest's disks and configuration back. They leave it stopped. */
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { FailureError } from '../../failure.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import { transferTime, typicalTime } from '../../rollout/typical-times.ts'
import { recordStartedRelocation } from '../../hosts/client/proxmox-guests.ts'
import { writeRecoveryRecords, type RecoveryRecord } from '../../hosts/client/recovery.ts'
import { requireCommandSuccess, runOrFail } from '../../hosts/command-runner.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import type { Operation } from '../../hosts/operations/operation.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { formatProtectCommand, formatRestoreCommand } from '../../proxmox/restore-command.ts'
import { queryPveBwlimitArgs } from '../../proxmox/limits.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { indexCoManagedFiles } from '../../hosts/state/setting-drift.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { ChosenBackup } from './choose-backup.ts'
import type { RestoreContext } from './request.ts'
import { removePartialRestore, type RestoreSpace, type LeftoverVolume } from './restore-volumes.ts'

export type RestoreOperation = Omit<Operation<RestoreContext>, 'subject' | 'hosts' | 'when'>

export interface GuestRestore {
  readonly guest: OrderedGuest
  /** That of its backup. */
  readonly config: readonly GuestConfigSetting[]
  readonly record: RecoveryRecord
  /** The storage for all its disks. Absent if each goes to the one that `config` names. */
  readonly storage?: string | undefined
}

const progressIntervalMs = 20_000

/** A backup that cannot be protected is restored anyway, because a read-only storage is not pruned either. */
export function protectBackup({ name }: OrderedGuest, { id, node, storage }: ChosenBackup): RestoreOperation {
  return {
    kind: 'protect-backup',
    title: 'protect the backup from pruning',
    done: 'protected the backup from pruning',
    duration: typicalTime('hostCommands'),
    async run({ commands, report, reportProgress }) {
      const { exit, stdout } = await commands.run(node, formatProtectCommand(node, storage, id))
      if (exit !== 0) {
        const reason = truncateOutput(stdout.trim(), 200)
        report({ kind: 'warning', detail: `${id} could not be protected from pruning: ${reason}` })
        return 'tolerated-failure'
      }

      reportProgress(name, `${id} is now protected from pruning`)
      return {}
    },
  }
}

export function discardEarlierAttempt(guest: OrderedGuest, record: RecoveryRecord): RestoreOperation {
  return {
    kind: 'remove-partial-restore',
    title: 'remove what an interrupted restore has written',
    done: 'removed what an interrupted restore had written',
    duration: typicalTime('hostCommands'),
    run: async (context) => ((await removePartialRestore(context, guest, record)) ? {} : 'nothing-to-do'),
  }
}

/**
 * The replicas of a lost guest share no snapshot with the restored disks, so replication would fail, and a failover
 * would start the guest with their data.
 */
export async function planRenamingReplicas(
  { commands, clock, target }: Pick<RestoreContext, 'commands' | 'clock' | 'target'>,
  guest: OrderedGuest,
  leftovers: readonly LeftoverVolume[],
): Promise<readonly RestoreOperation[]> {
  const replicas = leftovers.filter(({ node }) => node !== guest.node)
  if (replicas.length === 0) return []
  const files = await readPmxcfsFiles(commands, guest.node, ['storage.cfg', 'replication.cfg'])
  const isReplicated =
    files.get('replication.cfg')?.includes(`local: ${guest.vmid}-`) === true ||
    [...indexCoManagedFiles(Object.values(target.hosts))].some(
      ([path, { entries }]) => isConfigOfGuest(path, guest.vmid) && entries?.['copies'] !== undefined,
    )
  const storages = parsePveSectionsById(files.get('storage.cfg') ?? '')
  const renames: { node: string; from: string; to: string }[] = []
  for (const { node, id } of replicas) {
    const storage = storages.get(id.split(':')[0] ?? '')
    if (!isReplicated || storage?.type !== 'zfspool') continue
    const name = id.split(/[:/]/).at(-1)
    const to = `${storage.get('pool')}/quorate-rescued-${Math.floor(clock.now() / 1000)}-${name}`
    renames.push({ node, from: `${storage.get('pool')}/${name}`, to })
  }
  if (renames.length === 0) return []
  const names = renames.map(({ node, to }) => `${to} on ${node}`).join(', ')
  const run = async () => {
    for (const { node, from, to } of renames) {
      await runOrFail(commands, node, ['zfs', 'rename', from, to], `renaming ${from}`)
      if (!/\/(vm|base)-[^/]+$/.test(from)) continue
      // A thick zvol would keep the space reserved that its new replica needs.
      await runOrFail(commands, node, ['zfs', 'set', 'refreservation=none', to], `removing the reservation of ${to}`)
    }
  }
  const titles = { title: `keep its old replicas as ${names}`, done: `kept its old replicas as ${names}` }
  return [{ kind: 'rename-replicas', ...titles, duration: typicalTime('hostCommands'), run }]
}

/** `record` has the state "restoring", and is written before the first volume. */
export function restoreBackup(restore: GuestRestore, backup: ChosenBackup, space: RestoreSpace[]): RestoreOperation {
  const { guest, record } = restore
  const { name, node, vmid } = guest
  return {
    kind: 'restore-guest',
    title: `restore on ${node}`,
    done: `restored on ${node}`,
    duration: transferTime('restore', name),
    async run(context) {
      const { session, commands, target } = context
      await writeRecoveryRecords(session, node, [[vmid, record]])
      if ((target.guests?.[name]?.node ?? node) !== node)
        await recordStartedRelocation(session, node, { vmid, isMove: true, names: [] })
      // HA would start the guest as soon as it exists.
      if (record.pausesHa === true) await new Cluster(context, node).setHaState(vmid, 'ignored', { isRestore: true })
      const limit = await queryPveBwlimitArgs(commands, node)
      // A restore from Proxmox Backup Server ignores the limit (pve-container 6.1.10, Create.pm; qemu-server 9.2.6).
      const speed = backup.isBackupServer
        ? "as fast as the backup server's traffic control allows"
        : `at up to ${Math.round(Number(limit[1]) / 1024)} MB/s (datacenter.bandwidth)`
      context.reportProgress(name, `restoring ${backup.id} on ${node}, ${speed}`)
      const args = [...formatRestoreCommand(guest, backup.id, restore.config, restore.storage), ...limit]
      const result = await commands.run(node, args, createProgressReporter(context, guest, space))
      const isTaken = result.stdout.includes(`${vmid} already exists`)
      if (result.exit !== 0 && (isTaken || (await removePartialRestore(context, guest, record))))
        await writeRecoveryRecords(session, node, [[vmid, { ...record, state: 'missing' }]])
      requireCommandSuccess(node, `restoring ${backup.id}`, result)
    },
  }
}

/** "pct restore" prints no progress, so this watches the storages fill. */
function createProgressReporter(
  { commands, clock, reportProgress }: RestoreContext,
  { name, node }: OrderedGuest,
  space: readonly RestoreSpace[],
): () => Promise<void> {
  let due = clock.now() + progressIntervalMs
  return async () => {
    if (clock.now() < due) return
    due = clock.now() + progressIntervalMs
    const storages = await listNodeStorages(commands, node).catch((error: unknown) => {
      if (!(error instanceof FailureError) || error.exit === 5) throw error
      return []
    })
    for (const { storage, freeBytes, neededBytes } of space) {
      const written = freeBytes - (storages.find(({ id }) => id === storage)?.freeBytes ?? Number.NaN)
      const detail = `${formatGibibytes(written)} of at most ${formatGibibytes(neededBytes)} written to ${storage}`
      if (written >= 0) reportProgress(name, detail)
    }
  }
}

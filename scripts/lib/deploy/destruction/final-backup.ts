/** Makes the last backup of a stopped guest, and checks that a revert could restore it. */
import type { PveSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { backupKeyPath } from '../../../../renderers/shared/model/backups.ts'
import { longJobHours, timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { DeploymentRun, LockedRun } from '../../engine/run.ts'
import { refused, type FailureError } from '../../failure.ts'
import { requireCommandSuccess } from '../../hosts/command-runner.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'
import type { CommandResult } from '../../hosts/probe-failure.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import { abbreviateFingerprint, fingerprintLabKey } from '../../proxmox/backup-keys.ts'
import { readBackupConfig } from '../../proxmox/backups.ts'
import { runVzdump } from '../../proxmox/guests/back-up-guest.ts'
import { discardArchive, findArchiveProblem } from '../../proxmox/guests/backup/check-archive.ts'
import { findServerBackupProblem, queryReadableFormatArgs } from '../../proxmox/guests/backup/check-server-backup.ts'
import { formatProtectCommand, listDisks } from '../../proxmox/restore-command.ts'
import {
  listNodeStorages,
  listStorageVolumes,
  readStorageConfig,
  type PveNodeStorage,
  type PveStorageVolume,
} from '../../proxmox/storages.ts'
import { listOwnVolumes, type DoomedGuest } from './doomed-guest.ts'

/** Unix time in seconds. Undefined if the guest gets no final backup. */
export async function findTimeAfterLastBackup(run: DeploymentRun, guest: DoomedGuest): Promise<number | undefined> {
  if (guest.backupStorage === undefined) return undefined
  const backups = await listGuestBackups(run, guest, guest.backupStorage)
  return Math.max(0, ...backups.map(({ createdAt }) => createdAt)) + 1
}

/** Returns the volume ID. Prunes nothing. */
export async function createFinalBackup(run: DeploymentRun, guest: DoomedGuest, storage: string): Promise<string> {
  const { commands } = run
  const earlier = new Set((await listGuestBackups(run, guest, storage)).map(({ id }) => id))

  // Proxmox Backup Server compresses backups itself. By default, a container's backup leaves out /tmp and /var/tmp.
  const isServer = isBackupServer(await listNodeStorages(commands, guest.node), storage)
  const format = isServer ? await queryReadableFormatArgs(commands, guest.node) : ['--compress', 'zstd']
  const notes = ['--notes-template', `Final backup of ${guest.name}, which quorate restores after a revert`]
  const options = ['--mode', 'stop', '--stdexcludes', '0', ...format, ...notes]
  const log = await runVzdump(commands, guest, storage, options)
  // proxmox-backup-client skips such a file, and succeeds (proxmox-backup 3.2.4, pxar/create.rs).
  const [skipped] = /failed to open file: .*access denied/.exec(log) ?? []
  if (skipped !== undefined) throw unusableBackupError(guest, `its log says "${skipped}"`)

  const added = (await listGuestBackups(run, guest, storage)).filter(({ id }) => !earlier.has(id))
  const [newest] = added.toSorted((a, b) => b.createdAt - a.createdAt)
  if (newest === undefined) throw unusableBackupError(guest, `"${storage}" does not list it`)
  return newest.id
}

export function isBackupServer(storages: readonly PveNodeStorage[], storage: string): boolean {
  return storages.some(({ id, type }) => id === storage && type === 'pbs')
}

/**
 * Protects the backup from pruning, writes it to the disk, and reads it back. Throws a FailureError unless a revert could
 * restore it, even after a power cut.
 */
export async function secureFinalBackup(run: LockedRun, guest: DoomedGuest, volume: string): Promise<void> {
  const { commands } = run
  const { node } = guest
  const storage = volume.split(':')[0]!
  await protectBackup(run, guest, storage, volume)

  const backup = (await listGuestBackups(run, guest, storage)).find(({ id }) => id === volume)
  if (backup?.isProtected !== true) throw unusableBackupError(guest, `${volume} is not listed as protected`)
  if (backup.isUnfinished === true || backup.hasFailedVerification)
    throw unusableBackupError(guest, `${volume} is incomplete or damaged`)
  refuseOtherKey(run, guest, storage, backup)

  // The node decrypts the configuration with the storage's key.
  const saved = listDisks(await readBackupConfig(commands, node, volume)).filter(({ isInBackup }) => isInBackup)
  const missing = listOwnVolumes(guest).find(({ source }) => !saved.some((disk) => disk.source === source))
  if (missing !== undefined) throw unusableBackupError(guest, `${volume} lacks ${missing.key}`)

  const section = (await readStorageConfig(commands, node)).get(storage)
  if (section?.type === 'pbs') return await readBackFromServer(run, guest, section, volume)

  const problem = await findArchiveProblem(commands, node, volume)
  if (problem === null) return

  // As the guest's newest backup, it would be chosen for a restore, and would displace a good one when a job prunes.
  await discardArchive(commands, node, volume)
  throw unusableBackupError(guest, problem)
}

/** A damaged backup stays, because later ones reuse its chunks until a verification has found the damage. */
async function readBackFromServer(
  run: LockedRun,
  guest: DoomedGuest,
  storage: PveSection,
  volume: string,
): Promise<void> {
  const { commands } = run
  const { name, node } = guest
  run.report({ kind: 'guest', host: name, detail: `reading its final backup back from ${storage.id}` })
  const problem = await findServerBackupProblem(commands, node, storage, volume)
  if (problem === null) return

  await commands.run(node, formatProtectCommand(node, storage.id, volume, { isProtected: false }))
  const next = `check the connection from ${node} to the backup server, verify that backup on the server so that no later one reuses damaged data, and deploy again`
  throw unusableBackupError(guest, problem, next)
}

/** A server that verifies new backups locks each one until it has read it (proxmox-backup 3.2.4, verify_after_complete). */
async function protectBackup(
  run: LockedRun,
  { name, node }: DoomedGuest,
  storage: string,
  volume: string,
): Promise<void> {
  const { commands, clock } = run
  const isLocked = ({ exit, stdout }: CommandResult) => exit !== 0 && /unable to acquire\b.*\block\b/.test(stdout)

  let awaited = `${volume} to be protected`
  const result = await pollUntil(clock, {
    awaited: () => awaited,
    poll: () => commands.run(node, formatProtectCommand(node, storage, volume)),
    isDone: (each) => !isLocked(each),
    deadline: clock.now() + longJobHours * 3_600_000 * timeoutFactor(commands, node),
    pauseMs: doublingPauses(2000, 30_000),
    async beforePause() {
      awaited = `the backup server to verify ${volume}`
      refuseIfStopped(run, name)
      await run.keepLease()
    },
  })
  requireCommandSuccess(node, `protecting ${volume}`, result)
}

/** The nodes' key may be lost with the nodes, so the backup must be readable with the key in git. */
function refuseOtherKey(run: DeploymentRun, guest: DoomedGuest, storage: string, backup: PveStorageVolume): void {
  const files = Object.values(run.target.hosts).map((bundle) => findBundleFile(bundle, backupKeyPath(storage)))
  const file = files.find((each) => each !== null)
  const key = file === undefined ? null : fingerprintLabKey(run.target, file, run.secrets)
  if (key === null || backup.keyFingerprint === key) return

  throw unusableBackupError(guest, `${backup.id} is not encrypted with the lab's key ${abbreviateFingerprint(key)}`)
}

function listGuestBackups({ commands }: DeploymentRun, { node, vmid }: DoomedGuest, storage: string) {
  return listStorageVolumes(commands, node, storage, { content: 'backup', vmid })
}

function unusableBackupError(
  { name, node }: DoomedGuest,
  why: string,
  next = `check the storage, its permissions and its key on ${node}, and deploy again`,
): FailureError {
  return refused('backup-unusable', name, { what: `the final backup of ${name} cannot be relied on: ${why}`, next })
}

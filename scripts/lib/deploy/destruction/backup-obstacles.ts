/** Finds the reasons why a guest's final backup would fail, or would lack data. */
import { isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { asFailure } from '../../failure.ts'
import { queryTransferLimit } from '../../proxmox/limits.ts'
import { findStorageProblem } from '../../proxmox/storage-problem.ts'
import {
  isStorageOnRootFileSystem,
  listStorageVolumes,
  type PveNodeStorage,
  type StorageConfig,
} from '../../proxmox/storages.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { surveyBackupContents } from './backup-gaps.ts'
import type { DoomedGuest, Obstacle } from './doomed-guest.ts'
import { isBackupServer } from './final-backup.ts'
import { findVmStartObstacles } from './vm-start-obstacles.ts'
import { describeGaps, findLabTransferLimit, findLackOfTime, formatWaiver } from './obstacle-rules.ts'

/** `storages` are those that the guest's node has by the time of the backup, and `sections` is storage.cfg. */
export async function findBackupObstacles(
  run: DeploymentRun,
  guest: DoomedGuest,
  storages: readonly PveNodeStorage[],
  sections: StorageConfig,
): Promise<readonly Obstacle[]> {
  const { backupStorage: storage, finalBackup } = guest
  if (storage === undefined) return []

  const unusable = await findUnusableStorage(run, guest, storage, storages, sections)
  const isOnServer = isBackupServer(storages, storage)
  const contents = await surveyBackupContents(run, guest, sections, isOnServer).catch(asFailure)
  if (contents instanceof Error) {
    if (contents.exit === 5 || contents.failure.code !== 'command-failed') throw contents
    const what = `it is not known whether its final backup would be complete: ${contents.failure.what}`
    return [...unusable, { what, next: `fix that error; ${ifOnlyTooSlow}; or ${formatWaiver(guest)}` }]
  }

  const obstacles = [...describeGaps(guest, contents.gaps), ...unusable]
  if (finalBackup !== undefined) return obstacles
  return [
    ...obstacles,
    ...(unusable.length > 0 ? [] : await findProtectionLimit(run, guest, storage, sections)),
    ...(await queryLackOfTime(run, guest, contents.bytes, isOnServer)),
    ...(guest.tool === 'qm' ? await findVmStartObstacles(run.commands, guest) : []),
  ]
}

async function findUnusableStorage(
  { commands }: DeploymentRun,
  { name, node }: DoomedGuest,
  storage: string,
  storages: readonly PveNodeStorage[],
  sections: StorageConfig,
): Promise<readonly Obstacle[]> {
  const problem = findStorageProblem(storages, `the final backup of ${name}`, { node, storage, content: 'backup' })
  if (problem !== null) return [{ what: problem.what, next: problem.fix }]

  // The backup would disappear below the share as soon as that is mounted.
  const section = sections.get(storage)
  if (section === undefined || !isSharedStorageSection(section)) return []
  if (!(await isStorageOnRootFileSystem(commands, node, section))) return []
  const next = `mount it at ${section.value('path')}, and write  mountpoint: true  for it in services/proxmox.yaml`
  return [{ what: `the shared storage "${storage}" for its final backup is not mounted on ${node}`, next }]
}

/** A negative limit is none (pve-storage 9.1.7, update_volume_attribute). */
async function findProtectionLimit(
  { commands }: DeploymentRun,
  { node, vmid }: DoomedGuest,
  storage: string,
  sections: StorageConfig,
): Promise<readonly Obstacle[]> {
  const limit = Number(sections.get(storage)?.get('max-protected-backups') ?? -1)
  if (limit < 0) return []

  const backups = await listStorageVolumes(commands, node, storage, { content: 'backup', vmid })
  if (backups.filter(({ isProtected }) => isProtected).length < limit) return []
  const what = `its final backup could not be protected: "${storage}" allows ${pluralize(limit, 'protected backup')} for each guest`
  const next = `remove the protection from one of its backups, or raise max-protected-backups of "${storage}" in an earlier deployment`
  return [{ what, next }]
}

async function queryLackOfTime(
  run: DeploymentRun,
  { node, tool }: DoomedGuest,
  bytes: number,
  isOnServer: boolean,
): Promise<readonly Obstacle[]> {
  const { commands, clock, target, stopAt = Infinity } = run
  if (bytes === 0) return []

  return findLackOfTime({
    tool,
    bytes,
    isOnServer,
    // The steps come first, and may change the limit.
    kibPerSecond: findLabTransferLimit(target, node) ?? (await queryTransferLimit(commands, node)),
    timeoutFactor: timeoutFactor(commands, node),
    runMinutes: Math.max(0, Math.ceil((stopAt - clock.now()) / 60_000)),
  })
}

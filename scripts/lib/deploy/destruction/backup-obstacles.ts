/** Finds the reasons why a guest's final backup would fail, or would lack data. */
import { isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { listDisks } from '../../proxmox/restore-command.ts'
import { findStorageProblem } from '../../proxmox/storage-problem.ts'
import { isStorageOnRootFileSystem, type PveNodeStorage, type StorageConfig } from '../../proxmox/storages.ts'
import { listOwnVolumes, type DoomedGuest, type Obstacle } from './doomed-guest.ts'

/** `storages` are those that the guest's node has by the time of the backup, and `sections` is storage.cfg. */
export async function findBackupObstacles(
  run: DeploymentRun,
  guest: DoomedGuest,
  storages: readonly PveNodeStorage[],
  sections: StorageConfig,
): Promise<readonly Obstacle[]> {
  return [...(await findDataWithoutBackup(run, guest)), ...(await findUnusableStorage(run, guest, storages, sections))]
}

async function findDataWithoutBackup({ session }: DeploymentRun, guest: DoomedGuest): Promise<readonly Obstacle[]> {
  const { backupStorage, node, tool, config } = guest
  if (backupStorage === undefined) return []

  const missing = [
    ...listVolumesWithoutBackup(guest).map(({ key, source }) => `${key} (${source})`),
    ...[...config.snapshots.keys()].map((snapshot) => `the snapshot "${snapshot}"`),
    ...(config.values.has('vmstate') ? ['the memory of the hibernated VM'] : []),
  ]
  if (tool === 'pct') {
    const path = '/etc/vzdump.conf'
    const { texts } = await inspectFilesOnHost(node, session, [], [path])
    if (/^exclude-path\s*:\s*\S/m.test(texts[path] ?? '')) missing.push(`the files that ${path} on ${node} excludes`)
  }

  if (missing.length === 0) return []
  const next = `include that in the backups or delete it, or write  finalBackup: false  to destroy ${guest.name} without any backup`
  return [{ what: `its final backup would lack ${formatTruncatedList(missing, 6)}`, next }]
}

/** The guest's own volumes that are excluded from backups, unused, or only part of a pending change. */
function listVolumesWithoutBackup(guest: DoomedGuest): readonly { readonly key: string; readonly source: string }[] {
  const included = listDisks(guest.config.current).filter(({ isInBackup }) => isInBackup)
  return listOwnVolumes(guest).filter(({ source }) => !included.some((disk) => disk.source === source))
}

async function findUnusableStorage(
  { commands }: DeploymentRun,
  { name, node, backupStorage: storage }: DoomedGuest,
  storages: readonly PveNodeStorage[],
  sections: StorageConfig,
): Promise<readonly Obstacle[]> {
  if (storage === undefined) return []

  const problem = findStorageProblem(storages, `the final backup of ${name}`, { node, storage, content: 'backup' })
  if (problem !== null) return [{ what: problem.what, next: problem.fix }]

  // The backup would disappear below the share as soon as that is mounted.
  const section = sections.get(storage)
  if (section === undefined || !isSharedStorageSection(section)) return []
  if (!(await isStorageOnRootFileSystem(commands, node, section))) return []
  const next = `mount it at ${section.value('path')}, and write  mountpoint: true  for it in services/proxmox.yaml`
  return [{ what: `the shared storage "${storage}" for its final backup is not mounted on ${node}`, next }]
}

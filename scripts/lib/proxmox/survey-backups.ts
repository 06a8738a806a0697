/** Lists all backups for a report, with few calls of Proxmox VE's programs. What a file does not tell is left to those. */
import { nullForFailure } from '../failure.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { listBackups, type BackupCatalog, type StoredBackup } from './backups.ts'
import type { PveQueryRunner } from './pvesh.ts'
import { listNodeStorages, prefetchStorages, readStorageConfig, type StoragePrefetch } from './storages.ts'

const typesWithFolder = ['dir', 'nfs', 'cifs', 'cephfs', 'btrfs']

const isEmptyScript = 'files=$(ls -A "${QUORATE_ROOT-}$1") && [ -z "$files" ]'

/** Arguments: a folder, and logs in it. vzdump writes the name among the first lines (pve-container 6.1.10, qemu-server 9.2.6). */
const printNamesScript = 'cd "${QUORATE_ROOT-}$1" && shift && grep -sHE -m 1 "^[0-9: -]+INFO: (CT|VM) Name: " -- "$@"'

/** Starts what `surveyBackups` needs from these nodes, with one process on each. The first one reads the shared storages. */
export function prefetchBackups(commands: PveQueryRunner, nodes: readonly string[]): PveQueryRunner {
  const wanted = nodes.map((node, index): [string, StoragePrefetch] => [
    node,
    { volumesOf: index === 0 ? 'backups' : 'unshared-backups', images: [] },
  ])
  return prefetchStorages(commands, new Map(wanted))
}

/** `commands` should be cached, because the report also needs each node's list of all storages. */
export async function surveyBackups(commands: PveQueryRunner, nodes: readonly string[]): Promise<BackupCatalog> {
  const catalog = await listBackups(commands, nodes, undefined, {
    // A storage that hangs can make the full list fail, although it holds no backups.
    list: async (node) =>
      (await listNodeStorages(commands, node).catch(nullForFailure))?.filter(({ content }) =>
        content.includes('backup'),
      ) ?? (await listNodeStorages(commands, node, 'backup')),

    isEmpty: async (node, storage) => (await runInBackupFolder(commands, node, storage, isEmptyScript))?.exit === 0,
  })

  const places = Map.groupBy(catalog.backups, ({ node, storage }) => `${node} ${storage}`)
  const names = new Map((await mapConcurrently([...places.values()], (each) => readLoggedNames(commands, each))).flat())
  const addName = (backup: StoredBackup) => {
    const loggedName = names.get(backup)
    return loggedName === undefined ? backup : { ...backup, loggedName }
  }
  return { ...catalog, backups: catalog.backups.map(addName) }
}

/** `backups` are those of one storage on one node, newest first. Reads only the newest log of each guest. */
async function readLoggedNames(
  commands: PveQueryRunner,
  backups: readonly StoredBackup[],
): Promise<readonly (readonly [StoredBackup, string])[]> {
  const byLog = new Map<string, StoredBackup>()
  for (const [newest] of Map.groupBy(backups, ({ vmid }) => vmid).values()) {
    const stem = /:backup\/(vzdump-[\w-]+)\./.exec(newest?.id ?? '')?.[1]
    if (newest !== undefined && stem !== undefined) byLog.set(`${stem}.log`, newest)
  }

  const [first] = byLog.values()
  if (first === undefined) return []
  const reply = await runInBackupFolder(commands, first.node, first.storage, printNamesScript, [...byLog.keys()])
  return [...(reply?.stdout ?? '').matchAll(/^([^:\n]+):.* Name: (\S+)\n/gm)].flatMap(([, log = '', name = '']) => {
    const backup = byLog.get(log)
    return backup === undefined ? [] : [[backup, name] as const]
  })
}

/** The script gets the folder as its first argument. Null if the storage has no such folder, or the node does not answer. */
async function runInBackupFolder(
  commands: PveQueryRunner,
  node: string,
  id: string,
  script: string,
  args: readonly string[] = [],
): Promise<Awaited<ReturnType<PveQueryRunner['query']>> | null> {
  const storages = await readStorageConfig(commands, node).catch(nullForFailure)
  const storage = storages?.get(id)
  const hasFolder = storage !== undefined && typesWithFolder.includes(storage.type) && !storage.get('content-dirs')
  // "local" exists even if storage.cfg lacks it.
  const isDefault = id === 'local' && storages !== null && storage === undefined
  if (!hasFolder && !isDefault) return null

  const path = storage === undefined ? '/var/lib/vz' : storage.value('path') || `/mnt/pve/${id}`
  return await commands.query(node, ['sh', '-c', script, 'sh', `${path}/dump`, ...args]).catch(nullForFailure)
}

/** Checks whether a run takes away a key that existing backups need. */
import { describeBackupPlace, parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import {
  backupKeyPath,
  parseBackupKeyPath,
  replacedBackupKeyPath,
} from '../../../../renderers/shared/model/backup-key.ts'
import type { PveConfigChange, PveConfigProblem } from '../../proxmox/cluster/config/config-files.ts'
import { abbreviateFingerprint, fingerprintLabKey, queryBackupKeys, readsBackup } from '../../proxmox/backup-keys.ts'
import { listBackupsOnStorage } from '../../proxmox/backups.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { findBundleFileByPath } from '../../hosts/state/bundle-lookup.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { PlannedPveConfigChange } from '../config-changes.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'

/** Fingerprints by storage ID. */
type Keys = ReadonlyMap<string, string>

export async function checkBackupKeys(
  run: Pick<DeploymentRun, 'target' | 'progress' | 'secrets' | 'report' | 'commands'>,
  change: PlannedPveConfigChange,
): Promise<readonly PveConfigProblem[]> {
  const { node, before, after, managedEntries } = change
  const written = change.storageSecrets.flatMap((file) => {
    const id = parseBackupKeyPath(file.path)
    return id === undefined ? [] : [[id, fingerprintLabKey(run.target, file, run.secrets)] as const]
  })
  const servers = [...parsePveStorageCfg(after['storage.cfg']).values()].filter(({ type }) => type === 'pbs')
  if (written.length === 0 && (servers.length === 0 || before['storage.cfg'] === after['storage.cfg'])) return []
  const { commands } = run
  const keys = await queryBackupKeys(commands, node)
  const unknown = written.flatMap(([id, key]) => (key === null ? [`"${id}"`] : []))
  const isInLab = (id: string) =>
    Object.values(run.target.hosts).some((bundle) => findBundleFileByPath(bundle, backupKeyPath(id)) !== null)
  reportDeploymentWarningsOnce(run, [
    ...(unknown.length === 0 || keys.size === 0
      ? []
      : [
          `without the secrets, quorate cannot tell whether the key of ${unknown.join(', ')} replaces one that backups need`,
        ]),
    ...servers
      .filter(({ id }) => managedEntries['storage.cfg']?.includes(id) === true && keys.has(id) && !isInLab(id))
      .map(
        ({ id }) =>
          `backups on "${id}" are encrypted with ${backupKeyPath(id)}, which a rebuild would not install; write  encrypted: true  and keep that key as the secret proxmox.storage.${id}.key`,
      ),
  ])
  if (unknown.length > 0) return []
  const newKeys = new Map([...keys, ...written.map(([id, key]) => [id, key ?? ''] as const)])
  const losses: PveConfigProblem[] = []
  for (const [id, key] of findDroppedKeys(change, keys, newKeys)) {
    const need = await describeNeed(commands, change, id, key)
    if (need === null) continue
    const isReplaced = newKeys.get(id) !== key
    losses.push({
      what: `the encryption key ${abbreviateFingerprint(key)} of "${id}" would ${isReplaced ? 'be replaced' : 'no longer belong to a storage'}, but ${need}; the nodes would keep it only as ${isReplaced ? replacedBackupKeyPath(key) : backupKeyPath(id)}`,
      fix: `keep the old key in the lab, as "Use an existing key" and "Replace a key" in quorate's docs/backups.md show`,
      accept: `key@${id}`,
    })
  }
  return losses
}

/**
 * Returns the keys that are overwritten, or whose storage is removed while its place stays in use. A key is not dropped if another
 * storage in its place has it, and neither is the key of a place that the cluster no longer uses.
 */
function findDroppedKeys(
  { before, after }: Pick<PveConfigChange, 'before' | 'after'>,
  keys: Keys,
  newKeys: Keys,
): Keys {
  const oldStorages = parsePveStorageCfg(before['storage.cfg'])
  const storages = [...parsePveStorageCfg(after['storage.cfg']).values()]
  return new Map(
    [...keys].filter(([id, key]) => {
      const old = oldStorages.get(id)
      const heirs = storages.filter(
        (each) => old !== undefined && describeBackupPlace(each) === describeBackupPlace(old),
      )
      if (heirs.some((heir) => newKeys.get(heir.id) === key)) return false
      const isRemoved = old?.type === 'pbs' && !storages.some((each) => each.id === id)
      return newKeys.get(id) !== key || (isRemoved && heirs.length > 0)
    }),
  )
}

/** Returns null if no backup needs the key. Protected backups count too. */
async function describeNeed(
  commands: PveQueryRunner,
  { before, after, joined }: PlannedPveConfigChange,
  id: string,
  key: string,
): Promise<string | null> {
  const [old, next] = [before, after].map((files) => parsePveStorageCfg(files['storage.cfg']).get(id))
  const backups =
    old === undefined ? 'the nodes do not have the storage yet' : await listBackupsOnStorage(commands, joined, old)
  if (typeof backups === 'string') return `backups may need it, and they cannot be listed (${backups})`
  const needing = backups.filter(
    (backup) =>
      backup.isUnfinished === true || (backup.keyFingerprint !== undefined && readsBackup(key, backup) !== 'no'),
  )
  const newest = needing.toSorted((a, b) => b.createdAt - a.createdAt)[0]
  if (newest !== undefined) return `it is needed for ${pluralize(needing.length, 'backup')}, such as ${newest.id}`
  const isMoved = old !== undefined && next !== undefined && describeBackupPlace(old) !== describeBackupPlace(next)
  return isMoved ? `backups in ${describeBackupPlace(next)} may need it, and they cannot be listed yet` : null
}

/** Finds the encryption keys that a change of the cluster's configuration would drop while backups need them. */
import { describeBackupPlace, parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { PveConfigProblem, PveConfigChange } from '../../proxmox/cluster/config/config-files.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { backupKeyPath, parseBackupKeyPath, replacedBackupKeyPath } from '../../../../renderers/shared/model/backups.ts'
import { abbreviateFingerprint, fingerprintLabKey, queryBackupKeys, readsBackup } from '../../proxmox/backup-keys.ts'
import { listBackupsOnStorage } from '../../proxmox/backups.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import { pluralize } from '../../../../renderers/shared/words.ts'
import type { Hosts } from '../../hosts/hosts.ts'
import type { PlannedConfigChange } from './config-changes.ts'

/** Fingerprints by storage ID. */
type Keys = ReadonlyMap<string, string>

export async function checkBackupKeys(run: DeploymentRun, change: PlannedConfigChange): Promise<PveConfigProblem[]> {
  const { node, before, after, managedEntries } = change
  const written = change.storageSecrets.flatMap((file) => {
    const id = parseBackupKeyPath(file.path)
    return id === undefined ? [] : [[id, fingerprintLabKey(run.target, file, run.secrets)] as const]
  })
  const servers = [...parsePveStorageCfg(after['storage.cfg']).values()].filter(({ type }) => type === 'pbs')
  if (written.length === 0 && (servers.length === 0 || before['storage.cfg'] === after['storage.cfg'])) return []
  const keys = await queryBackupKeys(run.commands, node)
  const unknown = written.flatMap(([id, key]) => (key === null ? [`"${id}"`] : []))
  const isInLab = (id: string) =>
    Object.values(run.target.hosts).some((bundle) => findBundleFile(bundle, backupKeyPath(id)) !== null)
  if (unknown.length > 0 && keys.size > 0)
    reportWarningsOnce(run, [
      `without the secrets, quorate cannot tell whether the key of ${unknown.join(', ')} replaces one that backups need`,
    ])
  for (const { id } of servers)
    if (managedEntries['storage.cfg']?.includes(id) === true && keys.has(id) && !isInLab(id))
      reportWarningsOnce(run, [
        `backups on "${id}" are encrypted with ${backupKeyPath(id)}, which a rebuild would not install; write  encrypted: true  and keep that key as the secret proxmox.storage.${id}.key`,
      ])
  if (unknown.length > 0) return []
  const newKeys = new Map([...keys, ...written.map(([id, key]) => [id, key ?? ''] as const)])
  const losses: PveConfigProblem[] = []
  for (const [id, key] of findDroppedKeys(change, keys, newKeys)) {
    const need = await describeNeed(run, change, id, key)
    if (need === null) continue
    const isReplaced = newKeys.get(id) !== key
    losses.push({
      what: `the encryption key ${abbreviateFingerprint(key)} of "${id}" would ${isReplaced ? 'be replaced' : 'no longer belong to a storage'}, but ${need}; the nodes would keep it only as ${isReplaced ? replacedBackupKeyPath(key) : backupKeyPath(id)}`,
      fix: `keep the old key in the lab, as "Use an existing key" and "Replace a key" in quorate's docs/guides/storage-and-backups.md show`,
      accept: `key@${id}`,
    })
  }
  return losses
}

/**
 * Returns the keys that are overwritten, or whose storage is removed while its place stays in use. A key is not dropped if another
 * storage in its place has it, and neither is the key of a place that the cluster no longer uses.
 */
function findDroppedKeys({ before, after }: PveConfigChange, keys: Keys, newKeys: Keys): Keys {
  const oldStorages = parsePveStorageCfg(before['storage.cfg'])
  const storages = [...parsePveStorageCfg(after['storage.cfg']).values()]
  const dropped = new Map<string, string>()
  for (const [id, key] of keys) {
    const old = oldStorages.get(id)
    const heirs = storages.filter((each) => old !== undefined && describeBackupPlace(each) === describeBackupPlace(old))
    if (heirs.some((heir) => newKeys.get(heir.id) === key)) continue
    const isRemoved = old?.type === 'pbs' && !storages.some((each) => each.id === id)
    if (newKeys.get(id) !== key || (isRemoved && heirs.length > 0)) dropped.set(id, key)
  }
  return dropped
}

/** Returns null if no backup needs the key. Protected backups count too. */
async function describeNeed(run: Hosts, change: PlannedConfigChange, id: string, key: string): Promise<string | null> {
  const { before, after, joined } = change
  const [old, next] = [before, after].map((files) => parsePveStorageCfg(files['storage.cfg']).get(id))
  const backups =
    old === undefined ? 'the nodes do not have the storage yet' : await listBackupsOnStorage(run.commands, joined, old)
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

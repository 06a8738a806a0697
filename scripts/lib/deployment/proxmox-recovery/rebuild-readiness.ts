/** Finds what would be lost together with all nodes. Changes nothing. */
import {
  parsePveSectionsById,
  type PveConfigFileSection,
} from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { describeBackupPlace, isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { backupKeyPath } from '../../../../renderers/shared/model/backup-key.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { FailureError } from '../../failure.ts'
import { fingerprintLabKey, queryBackupKeys, readsBackup } from '../proxmox/backup-keys.ts'
import { listBackups, type StoredBackup } from '../proxmox/backups.ts'
import type { PveQueryRunner } from '../proxmox/pvesh.ts'
import { readStorageConfig } from '../proxmox/read-files.ts'
import { isStorageOnRootFileSystem } from '../proxmox/storage-folders.ts'
import { findBundleFileByPath } from '../state/bundle-lookup.ts'
import type { HostFacts } from '../state/facts.ts'

export interface RebuildReadiness {
  /** A backup does not count if it has failed verification, or if the repository lacks its key. */
  readonly withoutRecentBackup: readonly string[]
  /** The guests whose recent backups are all on the nodes or on one of their guests. */
  readonly backedUpOnlyInLab: readonly string[]
  /** The storages whose encryption key is not known to be a secret of the lab. */
  readonly keysOnlyOnNodes: readonly string[]
  /** The keys that backups of the lab's guests need, and that the repository lacks. Absent if there are none. */
  readonly missingKeys?: readonly MissingBackupKey[]
  /** What could not be read, in words. */
  readonly unreadable: readonly string[]
}

interface MissingBackupKey {
  readonly storage: string
  readonly fingerprint: string
  /** The guests whose newest backup needs the key. Empty if only older backups do. */
  readonly guests: readonly string[]
}

/** Returns null if the secrets cannot be decrypted. */
export type SecretsReader = () => Promise<SecretValueProvider | null>

type NodeFacts = Pick<HostFacts, 'host' | 'managed'>
type Storages = ReadonlyMap<string, PveConfigFileSection>

/** Allows for a weekly job that the lab does not manage. */
const defaultMaxAgeHours = 180

/** Null if the lab has no guests, or no node has answered. `now` is in milliseconds. */
export async function queryRebuildReadiness(
  commands: PveQueryRunner,
  target: LabRendering,
  facts: readonly NodeFacts[],
  now: number,
  readSecrets?: SecretsReader,
): Promise<RebuildReadiness | null> {
  const { guestOrder: guests = [], hosts } = target
  const nodes = facts.map(({ host }) => host)
  const bundle = hosts[nodes[0] ?? '']
  if (bundle === undefined || guests.length === 0) return null
  try {
    const [{ backups, unreadable }, storages] = await Promise.all([
      listBackups(commands, nodes),
      readStorageConfig(commands, bundle.host),
    ])
    const labServers = new Set([
      ...Object.values(hosts).flatMap(({ host, way }) => [host, ...way.addresses]),
      ...guests.flatMap(({ addresses }) => addresses),
      'localhost',
      '127.0.0.1',
    ])
    const outside = new Set<string>()
    for (const [id, storage] of storages) {
      const isOwnCeph = storage.type === 'cephfs' && storage.get('monhost') === undefined
      const isServedByLab =
        isOwnCeph || labServers.has(storage.value('server')) || guests.some(({ serves }) => serves?.includes(id))
      if (
        isSharedStorageSection(storage) &&
        !isServedByLab &&
        !(await isStorageOnRootFileSystem(commands, bundle.host, storage))
      )
        outside.add(id)
    }
    const hasServer = [...storages.values()].some(({ type }) => type === 'pbs')
    const nodeKeys = hasServer ? await queryBackupKeys(commands, bundle.host) : new Map<string, string>()
    // A storage that is not deployed yet may have an earlier key.
    const entries = Object.values(findBundleFileByPath(bundle, '/etc/pve/storage.cfg')?.entries ?? {})
    const known = new Map([...parsePveSectionsById(entries.join('\n')), ...storages])
    const labKeys = await findLabKeys(target, facts, known, nodeKeys, readSecrets)
    const isInLab = createKeyLookup(known, labKeys)
    const recent = guests.map((guest) => {
      const since = now / 1000 - (guest.backup?.maxAgeHours ?? defaultMaxAgeHours) * 3600
      const own = backups.filter(({ vmid, isUnfinished }) => vmid === guest.vmid && isUnfinished !== true)
      const found = own.filter((each) => each.createdAt >= since && !each.hasFailedVerification && isInLab(each))
      return { ...guest, own, found }
    })
    const onlyInLab = recent.filter(
      ({ found }) => found.length > 0 && !found.some(({ storage }) => outside.has(storage)),
    )
    // The server of the backups cannot back itself up, and the other guests already show what its loss would cost.
    const isExcused = ({ backup, serves = [] }: (typeof recent)[number]) =>
      backup === undefined && onlyInLab.some((other) => serves.includes(other.backup?.storage ?? ''))
    const missingKeys = listMissingKeys(recent, isInLab)
    return {
      withoutRecentBackup: recent.filter((each) => each.found.length === 0 && !isExcused(each)).map(({ name }) => name),
      backedUpOnlyInLab: onlyInLab.map(({ name }) => name),
      keysOnlyOnNodes: [...storages.values()]
        .filter(({ id, type, get }) => {
          const key = nodeKeys.get(id)
          if (key === undefined) return get('encryption-key') !== undefined && !labKeys.has(id)
          return type === 'pbs' && !isInLab({ storage: id, keyFingerprint: key })
        })
        .map(({ id }) => id),
      ...(missingKeys.length > 0 && { missingKeys }),
      unreadable: unreadable.map(({ node, why }) => `${node}: ${why}`),
    }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { withoutRecentBackup: [], backedUpOnlyInLab: [], keysOnlyOnNodes: [], unreadable: [error.failure.what] }
  }
}

/**
 * Returns the fingerprints of the repository's keys by storage ID. A key that is deployed and intact is the one on the
 * nodes, so the secrets are read only for the others.
 */
async function findLabKeys(
  target: LabRendering,
  facts: readonly NodeFacts[],
  storages: Storages,
  nodeKeys: ReadonlyMap<string, string>,
  readSecrets: SecretsReader | undefined,
): Promise<ReadonlyMap<string, string>> {
  const bundle = target.hosts[facts[0]?.host ?? '']
  const deployed = facts.flatMap(({ managed }) => managed).filter(({ intact }) => intact === 'yes')
  const keys = new Map<string, string>()
  for (const id of storages.keys()) {
    const file = bundle === undefined ? null : findBundleFileByPath(bundle, backupKeyPath(id))
    if (file === null) continue
    const isDeployed = deployed.some(({ path, renderHash }) => path === file.path && renderHash === file.renderHash)
    const key = isDeployed ? nodeKeys.get(id) : fingerprintLabKey(target, file, (await readSecrets?.()) ?? null)
    if (key != null) keys.set(id, key)
  }
  return keys
}

type KeyLookup = (backup: Pick<StoredBackup, 'storage' | 'keyFingerprint'>) => boolean

/** Returns whether the repository reads a backup, through any storage in its place. */
function createKeyLookup(storages: Storages, labKeys: ReadonlyMap<string, string>): KeyLookup {
  const places = new Map([...storages].map(([id, storage]) => [id, describeBackupPlace(storage)]))
  return (backup) => {
    const keys = [...labKeys].filter(([id]) => places.get(id) === places.get(backup.storage)).map(([, key]) => key)
    return [undefined, ...keys].some((key) => readsBackup(key, backup) === 'yes')
  }
}

/** `own` are a guest's backups, newest first. */
function listMissingKeys(
  guests: readonly { readonly name: string; readonly own: readonly StoredBackup[] }[],
  isInLab: KeyLookup,
): readonly MissingBackupKey[] {
  const missing = new Map<string, MissingBackupKey>()
  for (const { name, own } of guests) {
    for (const backup of own.filter((each) => !isInLab(each))) {
      const { storage, keyFingerprint: fingerprint = '' } = backup
      const known = missing.get(fingerprint) ?? { storage, fingerprint, guests: [] }
      missing.set(fingerprint, backup === own[0] ? { ...known, guests: [...known.guests, name] } : known)
    }
  }
  return [...missing.values()]
}

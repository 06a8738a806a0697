/** Finds what would be lost together with all nodes. Changes nothing. */
import {
  parsePveSectionsById,
  type PveConfigFileSection,
} from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { describeBackupPlace, isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { backupKeyPath } from '../../../../renderers/shared/model/backup-key.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { asFailure } from '../../failure.ts'
import { fingerprintLabKey, queryBackupKeys, readsBackup } from '../../proxmox/backup-keys.ts'
import { findUnlistedStorages, listBackups, type StoredBackup } from '../../proxmox/backups.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { readStorageConfig, isStorageOnRootFileSystem } from '../../proxmox/storages.ts'
import { findBundleFileByPath } from '../../hosts/state/bundle-lookup.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import type { BackupEvidence, BackupRating, BackupState } from './rate-backups.ts'

/** The lists of names have only the lab's guests. */
export interface RebuildReadiness {
  /** A backup does not count if it has failed verification, or if the repository lacks its key. */
  readonly withoutRecentBackup: readonly string[]
  /** The guests whose recent backups are all on the nodes or on one of their guests. */
  readonly backedUpOnlyInLab: readonly string[]
  /** The guests whose backups may be on a storage in `unreadable`. Absent if there are none. */
  readonly withUnknownBackups?: readonly string[]
  /** The guests outside the lab that are not known to have a recent backup outside it. Absent if there are none. */
  readonly notInLab?: readonly { readonly name: string; readonly vmid: number; readonly backupState: BackupState }[]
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
type KeyLookup = BackupEvidence['hasKey']
type Storages = ReadonlyMap<string, PveConfigFileSection>

export interface RebuildEvidence extends BackupEvidence, Pick<RebuildReadiness, 'keysOnlyOnNodes'> {
  /** Whether an enabled storage or a node has failed to answer. */
  readonly hasFailedQuery: boolean
}

interface RatedGuest extends Pick<OrderedGuest, 'name' | 'vmid' | 'backup' | 'serves'> {
  readonly isInLab: boolean
  readonly rating: BackupRating
}

/** `facts` are those of the nodes that have answered. */
export async function queryRebuildEvidence(
  commands: PveQueryRunner,
  target: LabRendering,
  facts: readonly NodeFacts[],
  absentNodes: readonly string[],
  readSecrets?: SecretsReader,
): Promise<RebuildEvidence> {
  const nodes = facts.map(({ host }) => host)
  const bundle = target.hosts[nodes[0] ?? '']
  let backups: readonly StoredBackup[] = []
  const knowNothingElse = (why: string): RebuildEvidence => {
    const unlisted = [{ storage: null, why }]
    return { backups, unlisted, locations: new Map(), hasKey: () => true, keysOnlyOnNodes: [], hasFailedQuery: true }
  }
  if (bundle === undefined) return knowNothingElse('no node answers')
  try {
    const catalog = await listBackups(commands, nodes)
    backups = catalog.backups
    const storages = await readStorageConfig(commands, bundle.host)
    const hasServer = [...storages.values()].some(({ type }) => type === 'pbs')
    const nodeKeys = hasServer ? await queryBackupKeys(commands, bundle.host) : new Map<string, string>()
    // A storage that is not deployed yet may have an earlier key.
    const entries = Object.values(findBundleFileByPath(bundle, '/etc/pve/storage.cfg')?.entries ?? {})
    const known = new Map([...parsePveSectionsById(entries.join('\n')), ...storages])
    const labKeys = await findLabKeys(target, facts, known, nodeKeys, readSecrets)
    const hasKey = createKeyLookup(known, labKeys)
    const jobStorages = new Set(target.guestOrder?.flatMap(({ backup }) => backup?.storage ?? []))
    const undeployed = [...jobStorages].filter((id) => !storages.has(id))
    return {
      backups,
      unlisted: [
        ...(await findUnlistedStorages(commands, catalog, nodes, absentNodes)),
        ...undeployed.map((storage) => ({ storage, why: `"${storage}" is not defined on the nodes` })),
      ],
      locations: await locateStorages(commands, target, bundle.host, storages),
      hasKey,
      keysOnlyOnNodes: [...storages.values()]
        .filter(({ id, type, get }) => {
          const key = nodeKeys.get(id)
          if (key === undefined) return get('encryption-key') !== undefined && !labKeys.has(id)
          return type === 'pbs' && !hasKey({ storage: id, keyFingerprint: key })
        })
        .map(({ id }) => id),
      hasFailedQuery: catalog.unreadable.length > 0,
    }
  } catch (error) {
    return knowNothingElse(asFailure(error).failure.what)
  }
}

/** Summarizes the same ratings that the table of guests shows, so the two cannot disagree. */
export function assessRebuildReadiness(
  guests: readonly RatedGuest[],
  { unlisted, hasKey, keysOnlyOnNodes, hasFailedQuery }: RebuildEvidence,
): RebuildReadiness {
  const labGuests = guests.filter(({ isInLab }) => isInLab)
  const select = (...states: readonly BackupState[]) => labGuests.filter(({ rating }) => states.includes(rating.state))
  const toNames = (selected: readonly RatedGuest[]) => selected.map(({ name }) => name)
  const [onlyInLab, unknown] = [select('only-in-lab'), select('unknown')]
  // The server of the backups cannot back itself up, and the other guests already show what its loss would cost.
  const isExcused = ({ backup, serves = [] }: RatedGuest) =>
    backup === undefined && onlyInLab.some((other) => serves.includes(other.backup?.storage ?? ''))
  const notInLab = guests
    .filter(({ isInLab, rating }) => !isInLab && rating.state !== 'recent')
    .map(({ name, vmid, rating }) => ({ name, vmid, backupState: rating.state }))
  const missingKeys = listMissingKeys(labGuests, hasKey)
  // A storage that is disabled on purpose matters only if an answer depends on it.
  const isUnlistedRelevant = hasFailedQuery || guests.some(({ rating }) => rating.state === 'unknown')
  return {
    withoutRecentBackup: toNames(select('none', 'not-recent').filter((each) => !isExcused(each))),
    backedUpOnlyInLab: toNames(onlyInLab),
    ...(unknown.length > 0 && { withUnknownBackups: toNames(unknown) }),
    ...(notInLab.length > 0 && { notInLab }),
    keysOnlyOnNodes,
    ...(missingKeys.length > 0 && { missingKeys }),
    unreadable: isUnlistedRelevant ? unlisted.map(({ why }) => why) : [],
  }
}

async function locateStorages(
  commands: PveQueryRunner,
  { hosts, guestOrder: guests = [] }: LabRendering,
  node: string,
  storages: Storages,
): Promise<BackupEvidence['locations']> {
  const labServers = new Set([
    ...Object.values(hosts).flatMap(({ host, way }) => [host, ...way.addresses]),
    ...guests.flatMap(({ addresses }) => addresses),
    'localhost',
    '127.0.0.1',
  ])
  const locations = new Map<string, 'inside' | 'outside'>()
  for (const [id, storage] of storages) {
    const isOwnCeph = storage.type === 'cephfs' && storage.get('monhost') === undefined
    const isServedByLab =
      isOwnCeph || labServers.has(storage.value('server')) || guests.some(({ serves }) => serves?.includes(id))
    if (!isSharedStorageSection(storage) || isServedByLab) locations.set(id, 'inside')
    else if (!(await isStorageOnRootFileSystem(commands, node, storage))) locations.set(id, 'outside')
  }
  return locations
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

/** Returns whether the repository reads a backup, through any storage in its place. */
function createKeyLookup(storages: Storages, labKeys: ReadonlyMap<string, string>): KeyLookup {
  const places = new Map([...storages].map(([id, storage]) => [id, describeBackupPlace(storage)]))
  return (backup) => {
    const keys = [...labKeys].filter(([id]) => places.get(id) === places.get(backup.storage)).map(([, key]) => key)
    return [undefined, ...keys].some((key) => readsBackup(key, backup) === 'yes')
  }
}

function listMissingKeys(guests: readonly RatedGuest[], hasKey: KeyLookup): readonly MissingBackupKey[] {
  const missing = new Map<string, MissingBackupKey>()
  for (const { name, rating } of guests) {
    const { own } = rating
    for (const backup of own.filter((each) => !hasKey(each))) {
      const { storage, keyFingerprint: fingerprint = '' } = backup
      const known = missing.get(fingerprint) ?? { storage, fingerprint, guests: [] }
      missing.set(fingerprint, backup === own[0] ? { ...known, guests: [...known.guests, name] } : known)
    }
  }
  return [...missing.values()]
}

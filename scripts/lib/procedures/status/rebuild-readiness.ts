/** Rates the guests' backups, and finds what would be lost together with all nodes. Changes nothing. */
import { parsePveSectionsById, type PveSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { describeBackupPlace, isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { backupKeyPath } from '../../../../renderers/shared/model/backups.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { SecretValueProvider } from '../../bundle/fill-placeholders.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { asFailure } from '../../failure.ts'
import { fingerprintLabKey, queryBackupKeys, readsBackup } from '../../proxmox/backup-keys.ts'
import { findUnlistedStorages, type StoredBackup, type UnlistedStorage } from '../../proxmox/backups.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { readStorageConfig, isStorageOnRootFileSystem } from '../../proxmox/storages.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import type { LiveGuest } from '../../hosts/state/host-problems.ts'
import { unique, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { surveyBackups } from '../../proxmox/survey-backups.ts'

/** The lists of names have only the lab's guests. */
export interface RebuildReadiness {
  /** A backup does not count if it has failed verification, or if the repository lacks its key. */
  readonly withoutRecentBackup: readonly string[]
  /** The guests whose recent backups are all on the nodes or on one of their guests. */
  readonly backedUpOnlyInLab: readonly string[]
  /** The guests whose backups may be on a storage in `unreadable`. Absent if there are none. */
  readonly withUnknownBackups?: readonly string[]
  /** The guests that have backups, and also mounts or disks that those leave out. Absent if there are none. */
  readonly withExcludedData?: readonly string[]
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

export interface BackupEvidence extends Pick<RebuildReadiness, 'keysOnlyOnNodes'> {
  /** Newest first. */
  readonly backups: readonly StoredBackup[]
  readonly unlisted: readonly UnlistedStorage[]
  /** Whether each storage would be lost with the nodes. Lacks a storage for which that is uncertain. */
  readonly locations: ReadonlyMap<string, 'inside' | 'outside'>
  /** Whether the repository has the key that the backup needs. */
  readonly hasKey: (backup: Pick<StoredBackup, 'storage' | 'keyFingerprint'>) => boolean
  /** Whether an enabled storage or a node has failed to answer. */
  readonly hasFailedQuery: boolean
}

interface EvidenceQuery {
  readonly commands: PveQueryRunner
  readonly target: LabRendering
  /** Those of the nodes that have answered. */
  readonly facts: readonly HostFacts[]
  readonly absentNodes: readonly string[]
  readonly readSecrets: SecretsReader | undefined
}

/** Returns null if the secrets cannot be decrypted. */
export type SecretsReader = () => Promise<SecretValueProvider | null>
type KeyLookup = BackupEvidence['hasKey']
type Locations = BackupEvidence['locations']
type Fingerprints = ReadonlyMap<string, string>
type Storages = ReadonlyMap<string, PveSection>

export async function queryBackupEvidence(query: EvidenceQuery): Promise<BackupEvidence> {
  const { commands, target, facts, absentNodes } = query
  const nodes = facts.map(({ host }) => host)
  const bundle = target.hosts[nodes[0] ?? '']
  let backups: readonly StoredBackup[] = []
  const knowNothingElse = (why: string): BackupEvidence => {
    const unlisted = [{ storage: null, why }]
    return { backups, unlisted, locations: new Map(), hasKey: () => true, keysOnlyOnNodes: [], hasFailedQuery: true }
  }
  if (bundle === undefined) return knowNothingElse('no node answers')
  try {
    const catalog = await surveyBackups(commands, nodes)
    backups = catalog.backups
    const storages = await readStorageConfig(commands, bundle.host)
    const hasServer = [...storages.values()].some(({ type }) => type === 'pbs')
    const nodeKeys = hasServer ? await queryBackupKeys(commands, bundle.host) : new Map<string, string>()
    // A storage that is not deployed yet may have an earlier key.
    const entries = Object.values(findBundleFile(bundle, '/etc/pve/storage.cfg')?.entries ?? {})
    const known = new Map([...parsePveSectionsById(entries.join('\n')), ...storages])
    const labKeys = await findLabKeys(query, known, nodeKeys)
    const hasKey = createKeyLookup(known, labKeys)
    const unlisted = [...(await findUnlistedStorages(commands, catalog, nodes, absentNodes))]
    for (const storage of unique(target.guestOrder?.flatMap(({ backup }) => backup?.storage ?? [])))
      if (!storages.has(storage)) unlisted.push({ storage, why: `"${storage}" is not defined on the nodes` })
    const locations = await locateStorages(query, bundle.host, storages)
    const lacksLabKey = ({ id, type, get }: PveSection) => {
      const key = nodeKeys.get(id)
      if (key === undefined) return get('encryption-key') !== undefined && !labKeys.has(id)
      return type === 'pbs' && !hasKey({ storage: id, keyFingerprint: key })
    }
    const keysOnlyOnNodes = [...storages.values()].filter(lacksLabKey).map(({ id }) => id)
    return { backups, unlisted, locations, hasKey, keysOnlyOnNodes, hasFailedQuery: catalog.unreadable.length > 0 }
  } catch (error) {
    return knowNothingElse(asFailure(error).failure.what)
  }
}

async function locateStorages(query: EvidenceQuery, node: string, storages: Storages): Promise<Locations> {
  const { hosts, guestOrder: guests = [] } = query.target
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
    else if (!(await isStorageOnRootFileSystem(query.commands, node, storage))) locations.set(id, 'outside')
  }
  return locations
}

/**
 * Returns the fingerprints of the repository's keys by storage ID. A key that is deployed and intact is the one on the
 * nodes, so the secrets are read only for the others.
 */
async function findLabKeys(query: EvidenceQuery, storages: Storages, nodeKeys: Fingerprints): Promise<Fingerprints> {
  const { target, facts, readSecrets } = query
  const bundle = target.hosts[facts[0]?.host ?? '']
  const deployed = facts.flatMap(({ managed }) => managed).filter(({ intact }) => intact === 'yes')
  const keys = new Map<string, string>()
  for (const id of storages.keys()) {
    const file = bundle === undefined ? null : findBundleFile(bundle, backupKeyPath(id))
    if (file === null) continue
    const isDeployed = deployed.some(({ path, renderHash }) => path === file.path && renderHash === file.renderHash)
    const key = isDeployed ? nodeKeys.get(id) : fingerprintLabKey(target, file, (await readSecrets?.()) ?? null)
    if (key != null) keys.set(id, key)
  }
  return keys
}

/** Returns whether the repository reads a backup, through any storage in its place. */
function createKeyLookup(storages: Storages, labKeys: Fingerprints): KeyLookup {
  const places = new Map([...storages].map(([id, storage]) => [id, describeBackupPlace(storage)]))
  return (backup) => {
    const keys = [...labKeys].filter(([id]) => places.get(id) === places.get(backup.storage)).map(([, key]) => key)
    return [undefined, ...keys].some((key) => readsBackup(key, backup) === 'yes')
  }
}

/**
 * - recent: a recent, usable backup is outside the lab
 * - only-in-lab: there are such backups, but they would be lost with the nodes
 * - not-recent: its backups are old, have failed verification or need a key that the repository lacks
 * - unknown: a storage that could not be listed may change the answer
 */
export type BackupState = 'recent' | 'only-in-lab' | 'not-recent' | 'none' | 'unknown'

export interface BackupRating extends Pick<LiveGuest, 'overdueOn' | 'mayHaveOtherBackups'> {
  readonly state: BackupState
  /** Newest first. */
  readonly own: readonly StoredBackup[]
}

/** Allows for a weekly job that the lab does not manage. */
const defaultMaxAgeHours = 180

/**
 * Judges a guest's backups once, for every line of `status` that mentions them. `own` is the result of
 * `findGuestBackups`. `now` is in milliseconds.
 */
export function rateBackups(
  { backup: job }: Pick<OrderedGuest, 'backup'>,
  own: readonly StoredBackup[],
  { unlisted, locations, hasKey }: BackupEvidence,
  now: number,
): BackupRating {
  const since = now / 1000 - (job?.maxAgeHours ?? defaultMaxAgeHours) * 3600
  const recent = own.filter((each) => each.createdAt >= since && !each.hasFailedVerification)
  const usable = recent.filter(hasKey)
  const findState = (): BackupState => {
    if (usable.some(({ storage }) => locations.get(storage) === 'outside')) return 'recent'
    if (unlisted.some(({ storage }) => usable.length === 0 || locations.get(storage ?? '') !== 'inside'))
      return 'unknown'
    return usable.length > 0 ? 'only-in-lab' : own.length > 0 ? 'not-recent' : 'none'
  }
  const mayBeOnJobStorage = ({ storage }: Pick<UnlistedStorage, 'storage'>) =>
    storage === null || storage === job?.storage
  return {
    state: findState(),
    own,
    overdueOn: job === undefined || [...recent, ...unlisted].some(mayBeOnJobStorage) ? null : job.storage,
    mayHaveOtherBackups: ![...own, ...unlisted].every(mayBeOnJobStorage),
  }
}

interface RatedGuest extends Pick<OrderedGuest, 'name' | 'vmid' | 'backup' | 'serves'> {
  readonly isInLab: boolean
  readonly rating: BackupRating
  readonly excludedData?: readonly string[]
}

/** Summarizes the same ratings that the table of guests shows, so the two cannot disagree. */
export function assessRebuildReadiness(guests: readonly RatedGuest[], evidence: BackupEvidence): RebuildReadiness {
  const { unlisted, hasKey, keysOnlyOnNodes, hasFailedQuery } = evidence
  const labGuests = guests.filter(({ isInLab }) => isInLab)
  const select = (...states: readonly BackupState[]) => labGuests.filter(({ rating }) => states.includes(rating.state))
  const toNames = (selected: readonly RatedGuest[]) => selected.map(({ name }) => name)
  const onlyInLab = select('only-in-lab')
  // The server of the backups cannot back itself up, and the other guests already show what its loss would cost.
  const isExcused = ({ backup, serves = [] }: RatedGuest) =>
    backup === undefined && onlyInLab.some((other) => serves.includes(other.backup?.storage ?? ''))
  const hasExcludedData = ({ rating, excludedData }: RatedGuest) => rating.own.length > 0 && excludedData !== undefined
  const notInLab = guests
    .filter(({ isInLab, rating }) => !isInLab && rating.state !== 'recent')
    .map(({ name, vmid, rating }) => ({ name, vmid, backupState: rating.state }))
  // A storage that is disabled on purpose matters only if an answer depends on it.
  const isUnlistedRelevant = hasFailedQuery || guests.some(({ rating }) => rating.state === 'unknown')
  return omitUndefined({
    withoutRecentBackup: toNames(select('none', 'not-recent').filter((each) => !isExcused(each))),
    backedUpOnlyInLab: toNames(onlyInLab),
    withUnknownBackups: unlessEmpty(toNames(select('unknown'))),
    withExcludedData: unlessEmpty(toNames(labGuests.filter(hasExcludedData))),
    notInLab: unlessEmpty(notInLab),
    keysOnlyOnNodes,
    missingKeys: unlessEmpty(listMissingKeys(labGuests, hasKey)),
    unreadable: isUnlistedRelevant ? unlisted.map(({ why }) => why) : [],
  })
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

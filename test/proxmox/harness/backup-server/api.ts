/**
 * The datastore API of the backup server's test double. Paths in comments are in proxmox-backup 3.2.4, and a function
 * without a path is in src/api2/admin/datastore.rs. "backup" and "download" replace the server's chunk protocols.
 */
import {
  checkPrivileges,
  hasPrivilege,
  isOwner,
  Refusal,
  type BackupAccounts,
  type RequiredPrivileges,
} from './access.ts'
import { selectTimesToKeep } from './prune.ts'

export interface Snapshot {
  /** Seconds since the epoch. */
  readonly time: number
  /** Of the encryption key. The files are stored unencrypted, and only this value is compared. */
  readonly fingerprint: string | null
  readonly files: Readonly<Record<string, Buffer>>
  notes: string
  isProtected: boolean
}

export interface BackupGroup {
  owner: string
  snapshots: Snapshot[]
}

export interface BackupServerState {
  readonly timeZone: string
  readonly accounts: BackupAccounts
  /** Keyed by "DATASTORE" or "DATASTORE/NAMESPACE", and then by the group's name, such as "ct/110". */
  readonly places: ReadonlyMap<string, Map<string, BackupGroup>>
}

export interface DatastoreRequest {
  readonly state: BackupServerState
  readonly account: string
  readonly datastore: string
  readonly params: URLSearchParams
  readonly body: Buffer
}

const noSuchFolder = 'ENOENT: No such file or directory'
const canInspect: RequiredPrivileges = { all: ['Audit'], owned: ['Backup'] }
const canAnnotate: RequiredPrivileges = { all: ['Modify'], owned: ['Backup'] }
const canRemove: RequiredPrivileges = { all: ['Modify'], owned: ['Prune'] }

const placeName = ({ datastore, params }: DatastoreRequest) => [datastore, params.get('ns')].filter(Boolean).join('/')
const groupName = ({ params }: DatastoreRequest) => `${params.get('backup-type')}/${params.get('backup-id')}`

/** A privilege in one namespace is enough to see the datastore (get_datastore_list). */
export function listDatastores({ accounts, places }: BackupServerState, account: string): readonly string[] {
  const visible = [...places.keys()].filter((place) =>
    hasPrivilege(accounts, account, place, ['Audit', 'Backup', 'Modify', 'Read']),
  )
  return [...new Set(visible.map((place) => place.replace(/\/.*/, '')))]
}

/** An account with privileges only in a namespace sees a size of zero (status). */
function readStatus({ state, account, datastore }: DatastoreRequest) {
  if (!listDatastores(state, account).includes(datastore)) throw new Refusal('permission check failed', 403)
  const gibibyte = hasPrivilege(state.accounts, account, datastore, ['Audit', 'Backup']) ? 2 ** 30 : 0
  return { total: 100 * gibibyte, used: gibibyte, avail: 99 * gibibyte }
}

function checkOwner(account: string, { owner }: BackupGroup): void {
  if (!isOwner(account, owner)) throw new Refusal(`backup owner check failed (${account} != ${owner})`)
}

/** check_privs_and_load_store */
function openGroup(request: DatastoreRequest, required: RequiredPrivileges): BackupGroup {
  const { state, account } = request
  const scope = checkPrivileges(state.accounts, account, placeName(request), required)
  const group = state.places.get(placeName(request))?.get(groupName(request))
  if (group === undefined) throw new Refusal(noSuchFolder)
  if (scope === 'owned') checkOwner(account, group)
  return group
}

function openSnapshot(request: DatastoreRequest, required: RequiredPrivileges): Snapshot {
  const wanted = Number(request.params.get('backup-time'))
  const snapshot = openGroup(request, required).snapshots.find(({ time }) => time === wanted)
  if (snapshot === undefined) throw new Refusal(`snapshot ${groupName(request)}/${formatTime(wanted)} does not exist.`)
  return snapshot
}

export function formatTime(time: number): string {
  return new Date(time * 1000).toISOString().replace('.000', '')
}

function describeSnapshot(group: string, { time, isProtected }: Snapshot) {
  const [type, id] = group.split('/')
  return { 'backup-type': type, 'backup-id': id, 'backup-time': time, protected: isProtected }
}

function describeFiles({ files, fingerprint }: Snapshot) {
  const mode = fingerprint === null ? 'none' : 'encrypt'
  return Object.entries(files).map(([filename, { length }]) => ({ filename, size: length, 'crypt-mode': mode }))
}

/**
 * Lists one namespace, without those below it. Without Datastore.Audit, the groups of other owners are silently left
 * out. A missing namespace is an error only if no ID is given (list_snapshots_blocking).
 */
function listSnapshots(request: DatastoreRequest) {
  const { state, account, params } = request
  const scope = checkPrivileges(state.accounts, account, placeName(request), canInspect)
  const groups = state.places.get(placeName(request))
  const id = params.get('backup-id')
  if (groups === undefined && id === null) throw new Refusal(noSuchFolder)
  return [...(groups ?? [])]
    .filter(
      ([name, { owner }]) => (id === null || name.endsWith(`/${id}`)) && (scope === 'all' || isOwner(account, owner)),
    )
    .flatMap(([name, { owner, snapshots }]) =>
      snapshots.map((snapshot) => ({
        ...describeSnapshot(name, snapshot),
        owner,
        files: describeFiles(snapshot),
        size: describeFiles(snapshot).reduce((sum, { size }) => sum + size, 0),
        fingerprint: snapshot.fingerprint ?? undefined,
        comment: snapshot.notes === '' ? undefined : snapshot.notes.split('\n')[0],
      })),
    )
}

/**
 * The namespace must exist, and only the owner may add to a group, whatever the role. The key may differ from that of
 * the previous backup (src/api2/backup/mod.rs, upgrade_to_backup_protocol). The first backup decides the owner
 * (pbs-datastore/src/datastore.rs, create_locked_backup_group).
 */
function storeBackup(request: DatastoreRequest): void {
  const { state, account, params, body } = request
  const place = placeName(request)
  if (!hasPrivilege(state.accounts, account, place, ['Backup']))
    throw new Refusal(`missing permissions 'Datastore.Backup' on '/datastore/${place}'`, 403)
  const groups = state.places.get(place)
  if (groups === undefined) throw new Refusal('namespace not found', 404)
  const group = groups.get(groupName(request)) ?? { owner: account, snapshots: [] }
  checkOwner(account, group)
  const time = Number(params.get('backup-time'))
  if (group.snapshots.some((earlier) => earlier.time >= time))
    throw new Refusal('backup timestamp is older than last backup.')
  // The body is the files, one after the other.
  const files: Record<string, Buffer> = {}
  let offset = 0
  for (const [name, size] of Object.entries(JSON.parse(params.get('sizes') ?? '') as Record<string, number>)) {
    files[name] = body.subarray(offset, offset + size)
    offset += size
  }
  group.snapshots.push({ time, fingerprint: params.get('fingerprint'), files, notes: '', isProtected: false })
  groups.set(groupName(request), group)
}

/**
 * Needs Datastore.Read, or Datastore.Backup and ownership (src/api2/reader/mod.rs, upgrade_to_backup_reader_protocol).
 * An encrypted backup needs its own key, and an unencrypted one opens with any. The real client compares the keys
 * itself (pbs-datastore/src/manifest.rs, from_data and check_fingerprint).
 */
function downloadFile(request: DatastoreRequest): Buffer {
  const { fingerprint, files } = openSnapshot(request, { all: ['Read'], owned: ['Backup'] })
  const [provided, name] = [request.params.get('fingerprint'), request.params.get('file') ?? '']
  if (fingerprint !== null && provided !== fingerprint) {
    // Messages show the first 8 bytes (pbs-api-types/src/crypto.rs, Fingerprint).
    const needed = fingerprint.slice(0, 23)
    throw new Refusal(
      provided === null
        ? `missing key - manifest was created with key ${needed}`
        : `wrong key - unable to verify signature since manifest's key ${needed} does not match provided key ${provided.slice(0, 23)}`,
    )
  }
  const file = files[name]
  if (file === undefined) throw new Refusal(`manifest does not contain file '${name}'`)
  return file
}

/** Even a dry run needs the privilege. Backups count whatever their key is (prune). */
function pruneGroup(request: DatastoreRequest) {
  const group = openGroup(request, canRemove)
  const before = group.snapshots.toSorted((a, b) => a.time - b.time)
  const times = before.filter(({ isProtected }) => !isProtected).map(({ time }) => time)
  const kept = selectTimesToKeep(times, request.params, request.state.timeZone)
  const after = before.filter(({ time, isProtected }) => isProtected || kept.includes(time))
  if (!request.params.has('dry-run')) group.snapshots = after
  return before.map((snapshot) => ({
    ...describeSnapshot(groupName(request), snapshot),
    keep: after.includes(snapshot),
  }))
}

/** The group keeps its owner even if it is empty (delete_snapshot; pbs-datastore/src/backup_info.rs, destroy). */
function forgetSnapshot(request: DatastoreRequest): void {
  const [group, snapshot] = [openGroup(request, canRemove), openSnapshot(request, canRemove)]
  if (snapshot.isProtected) throw new Refusal('cannot remove protected snapshot')
  group.snapshots = group.snapshots.filter((other) => other !== snapshot)
}

/** Keyed by the method and the last part of the path. A handler returns a file, or the reply's data. */
export const datastoreEndpoints: Readonly<Record<string, (request: DatastoreRequest) => unknown>> = {
  'GET status': readStatus,
  'GET snapshots': listSnapshots,
  'DELETE snapshots': forgetSnapshot,
  'POST backup': storeBackup,
  'GET download': downloadFile,
  'POST prune': pruneGroup,
  // list_snapshot_files
  'GET files': (request) => describeFiles(openSnapshot(request, { all: ['Audit', 'Read'], owned: ['Backup'] })),
  // upload_backup_log; the log is discarded.
  'POST upload-backup-log': (request) => {
    openSnapshot(request, { all: [], owned: ['Backup'] })
  },
  // get_notes and set_notes
  'GET notes': (request) => openSnapshot(request, canInspect).notes,
  'PUT notes': (request) => {
    openSnapshot(request, canAnnotate).notes = request.params.get('notes') ?? ''
  },
  // get_protection and set_protection
  'GET protected': (request) => openSnapshot(request, canInspect).isProtected,
  'PUT protected': (request) => {
    openSnapshot(request, canAnnotate).isProtected = request.params.get('protected') === '1'
  },
}

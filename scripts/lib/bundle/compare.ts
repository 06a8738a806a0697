/** Compares two renderings file by file. */
import { isGuestConfigPath, wildcardNodeInGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { compareStringsByCodeUnit, unique } from '../../../renderers/shared/collections.ts'
import type { FileChange } from './file-change.ts'
import { indexHostBundleFilesByPath, type HostBundleFileEntry } from './file-index.ts'
import type { HostConfigBundle, LabRendering } from './rendering.ts'

/** Whether the host has recorded that quorate created the file. */
type CreatedFileLookup = (host: string, path: string) => boolean

/**
 * Lists the changes from `before` to `after`, sorted by host and path. Files are identified by path. A file that moves
 * to another service part counts as "changed" even if its bytes are the same, because the new part's units now depend
 * on the file. The change is attributed to the new part. Without `wasCreated`, quorate is assumed to have created all files.
 */
export function listRenderedFileChanges(
  before: Pick<LabRendering, 'hosts'>,
  after: Pick<LabRendering, 'hosts'>,
  wasCreated?: CreatedFileLookup,
): readonly FileChange[] {
  const hosts = unique([...Object.keys(before.hosts), ...Object.keys(after.hosts)]).toSorted(compareStringsByCodeUnit)
  const services = new Set(Object.values(after.hosts).flatMap((bundle) => Object.keys(bundle.services)))
  const changes = hosts.flatMap((host) =>
    compareBundles(host, findBundle(before.hosts, host), findBundle(after.hosts, host), services, wasCreated),
  )
  return changes.some(isGuestConfigRemoval) ? dropMigratedGuests(changes, after) : changes
}

function isGuestConfigRemoval({ path, kind }: FileChange): boolean {
  return kind === 'removed' && isGuestConfigPath(path)
}

/** A guest configuration that moves to another host does not count as removed. */
function dropMigratedGuests(
  changes: readonly FileChange[],
  { hosts }: Pick<LabRendering, 'hosts'>,
): readonly FileChange[] {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const guestConfigs = new Set(
    files.flatMap(({ path }) => (isGuestConfigPath(path) ? [wildcardNodeInGuestConfigPath(path)] : [])),
  )
  return changes.filter(
    (change) => !isGuestConfigRemoval(change) || !guestConfigs.has(wildcardNodeInGuestConfigPath(change.path)),
  )
}

function compareBundles(
  host: string,
  before: HostConfigBundle | undefined,
  after: HostConfigBundle | undefined,
  services: ReadonlySet<string>,
  wasCreated: CreatedFileLookup | undefined,
): FileChange[] {
  const next = indexHostBundleFilesByPath(after)
  const old = followMigrations(indexHostBundleFilesByPath(before), next)
  const paths = unique([...old.keys(), ...next.keys()]).toSorted(compareStringsByCodeUnit)
  return paths.flatMap((path) => {
    const [oldValue, newValue] = [old.get(path), next.get(path)]
    const change = compareFile(host, path, oldValue, newValue)
    if (change === null) return []
    if (oldValue === undefined || newValue !== undefined) return [change]
    return [{ ...change, ...describeRemoval(oldValue, after, services, wasCreated?.(host, path)) }]
  })
}

/** `isCreated` is undefined if it is unknown whether quorate created the file. */
function describeRemoval(
  entry: HostBundleFileEntry,
  after: HostConfigBundle | undefined,
  services: ReadonlySet<string>,
  isCreated: boolean | undefined,
): Pick<FileChange, 'stays' | 'leftover'> {
  if (!staysOnHost(entry, after, services)) return {}
  const { removal } = entry.file
  const isHostManaged = after !== undefined && after.leaves !== true && after.os !== 'other'
  if (removal === undefined || !isHostManaged) return { stays: true }
  if (removal === 'manual' || isCreated === false) return { stays: true, leftover: 'certain' }
  return isCreated === true ? {} : { leftover: 'possible' }
}

/** Re-keys the old files so that the configuration of a migrated guest is found under its new path. */
function followMigrations(
  old: ReadonlyMap<string, HostBundleFileEntry>,
  next: ReadonlyMap<string, HostBundleFileEntry>,
): ReadonlyMap<string, HostBundleFileEntry> {
  const moved = [...next.keys()].flatMap((path) => {
    const id = old.has(path) ? path : wildcardNodeInGuestConfigPath(path)
    return id === path ? [] : [[id, path] as const]
  })
  if (moved.length === 0) return old
  const newPaths = new Map(moved)
  return new Map([...old].map(([path, placed]) => [newPaths.get(wildcardNodeInGuestConfigPath(path)) ?? path, placed]))
}

/**
 * Whether a file that is no longer rendered remains on its host. `services` are the lab's services after the change.
 */
function staysOnHost(
  { file, part, service }: HostBundleFileEntry,
  after: HostConfigBundle | undefined,
  services: ReadonlySet<string>,
): boolean {
  if (after?.os === 'other' || isStorageKeyStillNeeded(file.path, after)) return true
  if (file.own?.by === 'keys' && file.own.goes !== undefined) return true
  if (file.stays === true && file.removal === 'manual') return true
  // If the service part still exists, the service itself is not being removed. Only one of its items is, such as a key
  // or an address.
  if (file.stays === undefined || after?.parts.some(({ id }) => id === part) === true) return false
  return file.stays === true || after === undefined || after.leaves === true || !services.has(service)
}

/** A storage needs its key or password for as long as it is defined, and backups need their encryption key for longer. */
function isStorageKeyStillNeeded(path: string, after: HostConfigBundle | undefined): boolean {
  const [, id, extension] = /^\/etc\/pve\/priv\/(?:ceph|storage)\/(.+)\.(\w+)$/.exec(path) ?? []
  if (id === undefined) return false
  const storages = indexHostBundleFilesByPath(after).get('/etc/pve/storage.cfg')?.file.entries ?? {}
  return extension === 'enc' || Object.hasOwn(storages, id)
}

function compareFile(
  host: string,
  path: string,
  old: HostBundleFileEntry | undefined,
  next: HostBundleFileEntry | undefined,
): FileChange | null {
  const placed = next ?? old
  if (placed === undefined) return null
  const same = old?.file.renderHash === next?.file.renderHash && old?.part === next?.part && !hasChangedKey(old, next)
  if (same) return null
  return {
    host,
    path,
    service: placed.service,
    part: placed.part,
    kind: old === undefined ? 'new' : next === undefined ? 'removed' : 'changed',
    before: old?.file.renderHash ?? null,
    after: next?.file.renderHash ?? null,
    contentBefore: old?.file.content ?? null,
    contentAfter: next?.file.content ?? null,
  }
}

/**
 * Detects that a host has generated a new key. The file's text does not show this, because only the manifests record
 * the public key.
 */
function hasChangedKey(old: HostBundleFileEntry | undefined, next: HostBundleFileEntry | undefined): boolean {
  const [oldValue = {}, newValue = {}] = [old?.file.secrets, next?.file.secrets]
  return Object.keys(newValue).some((id) => oldValue[id] !== newValue[id])
}

function findBundle(hosts: LabRendering['hosts'], host: string): HostConfigBundle | undefined {
  return Object.hasOwn(hosts, host) ? hosts[host] : undefined
}

/** Compares two renderings file by file, and finds a bundle's files by path. */
import { isGuestConfigPath, withWildcardNode } from '../../../renderers/shared/guests/config-path.ts'
import { unique, getOwn } from '../../../renderers/shared/collections.ts'
import { listPathsWithNewActions } from './item-actions.ts'
import type { Sha256, HostConfigBundle, LabRendering, FileManifest } from './rendering.ts'

export interface FileChange {
  readonly host: string
  readonly path: string
  readonly service: string
  readonly part: string
  readonly kind: 'new' | 'changed' | 'removed'
  /** Only set for a removed file. The file remains on the host, which may need it, but quorate no longer manages it. */
  readonly stays?: true
  /**
   * Only set for a user's essential file that is removed from a host that remains in the lab.
   * "certain": the file stays, and is still in effect.
   * "possible": the file is removed only if quorate created it, and the host was not asked.
   */
  readonly leftover?: 'certain' | 'possible'
  /** Set on one file of a custom item whose `onChange` actions differ. It is written even if it is up to date. */
  readonly hasNewActions?: true
  /** The file's renderHash before or after the change. Null if the file does not exist at that point. */
  readonly before: Sha256 | null
  readonly after: Sha256 | null
  /**
   * The content digest before or after the change. Null if the file does not exist at that point. Both digests are
   * equal if only the mode, the owner or a secret differs.
   */
  readonly contentBefore: Sha256 | null
  readonly contentAfter: Sha256 | null
}

/** Whether the host has recorded that quorate created the file. */
type CreatedFileLookup = (host: string, path: string) => boolean

type Bundles = Pick<LabRendering, 'hosts'>

/**
 * Lists the changes from `before` to `after`, sorted by host and path. Files are identified by path. A file that moves
 * to another service part counts as "changed" even if its bytes are the same, because the new part's units now depend
 * on the file. The change is attributed to the new part. Without `wasCreated`, quorate is assumed to have created all files.
 */
export function listRenderedFileChanges(
  before: Bundles,
  after: Bundles,
  wasCreated?: CreatedFileLookup,
): readonly FileChange[] {
  const services = new Set(Object.values(after.hosts).flatMap((bundle) => Object.keys(bundle.services)))
  const changes: FileChange[] = []
  for (const host of unique([...Object.keys(before.hosts), ...Object.keys(after.hosts)]).toSorted()) {
    const bundle = getOwn(after.hosts, host)
    const next = indexFiles(bundle)
    const old = followMigrations(indexFiles(getOwn(before.hosts, host)), next)
    const withNewActions = listPathsWithNewActions(getOwn(before.hosts, host), bundle)
    for (const path of unique([...old.keys(), ...next.keys()]).toSorted()) {
      const change = compareFile(host, path, old.get(path), next.get(path), withNewActions.includes(path))
      if (change === null) continue
      if (change.kind !== 'removed' || !staysOnHost(old.get(path)!, bundle, services)) changes.push(change)
      else changes.push({ ...change, ...describeRemoval(old.get(path)!, bundle, wasCreated?.(host, path)) })
    }
  }
  return changes.some(isGuestConfigRemoval) ? dropMigratedGuests(changes, after) : changes
}

function compareFile(
  host: string,
  path: string,
  old: BundleFile | undefined,
  next: BundleFile | undefined,
  hasNewActions: boolean,
): FileChange | null {
  const placed = (next ?? old)!
  // If a host has generated a new key, the file's text does not show it, because only manifests record the public key.
  const hasNewKey = Object.entries(next?.file.secrets ?? {}).some(([id, value]) => old?.file.secrets?.[id] !== value)
  const isSame = old?.file.renderHash === next?.file.renderHash && old?.part === next?.part
  if (isSame && !hasNewKey && !hasNewActions) return null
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
    ...(hasNewActions && { hasNewActions }),
  }
}

/** Whether the file stays the same, and is only written so that its item's new actions run. */
export function changesOnlyActions({ hasNewActions, before, after }: FileChange): boolean {
  return hasNewActions === true && before === after
}

/** Re-keys the old files so that the configuration of a migrated guest is found under its new path. */
function followMigrations(old: FileIndex, next: FileIndex): FileIndex {
  const newPaths = new Map<string, string>()
  for (const path of next.keys()) {
    const id = old.has(path) ? path : withWildcardNode(path)
    if (id !== path) newPaths.set(id, path)
  }
  if (newPaths.size === 0) return old
  return new Map([...old].map(([path, placed]) => [newPaths.get(withWildcardNode(path)) ?? path, placed]))
}

function isGuestConfigRemoval({ path, kind }: FileChange): boolean {
  return kind === 'removed' && isGuestConfigPath(path)
}

/** A guest configuration that moves to another host does not count as removed. */
function dropMigratedGuests(changes: readonly FileChange[], { hosts }: Bundles): readonly FileChange[] {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const guestId = ({ path }: { readonly path: string }) => withWildcardNode(path)
  const remaining = new Set(files.filter(({ path }) => isGuestConfigPath(path)).map(guestId))
  return changes.filter((change) => !isGuestConfigRemoval(change) || !remaining.has(guestId(change)))
}

/**
 * Whether a file that is no longer rendered remains on its host. `services` are the lab's services after the change.
 */
function staysOnHost(entry: BundleFile, after: HostConfigBundle | undefined, services: ReadonlySet<string>): boolean {
  const { file, part, service } = entry
  if (after?.os === 'other' || isStorageKeyStillNeeded(file.path, after)) return true
  if (file.own?.by === 'keys' && file.own.goes !== undefined) return true
  if (file.stays === true && file.removal === 'manual') return true
  // If the service part still exists, the service itself is not being removed. Only one of its items is, such as a key
  // or an address.
  if (file.stays === undefined || after?.parts.some(({ id }) => id === part) === true) return false
  if (file.stays === true || after === undefined || after.leaves === true) return true
  return file.stays === 'unless-taken-out' && !services.has(service) && !isPveAccessFile(file)
}

const pveAccessFilePattern =
  /^\/etc\/pve\/(?:(?:user|domains|priv\/token|priv\/quorate-tokens|priv\/quorate-domains)\.cfg$|priv\/realm\/)/

/** Whether the file is only about who can log in to Proxmox VE. root@pam needs none of the lab's entries. */
function isPveAccessFile({ path, from }: FileManifest): boolean {
  if (path === '/etc/pve/jobs.cfg') return from.every((origin) => origin.path[0] === 'realms')
  return pveAccessFilePattern.test(path)
}

/** A storage needs its key or password for as long as it is defined, and backups need their encryption key for longer. */
function isStorageKeyStillNeeded(path: string, after: HostConfigBundle | undefined): boolean {
  const [, id, extension] = /^\/etc\/pve\/priv\/(?:ceph|storage)\/(.+)\.(\w+)$/.exec(path) ?? []
  if (id === undefined) return false
  const storages = indexFiles(after).get('/etc/pve/storage.cfg')?.file.entries ?? {}
  return extension === 'enc' || Object.hasOwn(storages, id)
}

/** For a file that `staysOnHost`. `isCreated` is undefined if it is unknown whether quorate created the file. */
function describeRemoval({ file }: BundleFile, after?: HostConfigBundle, isCreated?: boolean): Partial<FileChange> {
  const isHostManaged = after !== undefined && after.leaves !== true && after.os !== 'other'
  if (file.removal === undefined || !isHostManaged) return { stays: true }
  if (file.removal === 'manual' || isCreated === false) return { stays: true, leftover: 'certain' }
  return isCreated === true ? {} : { leftover: 'possible' }
}

export interface BundleFile {
  readonly file: FileManifest
  readonly service: string
  readonly part: string
}

type FileIndex = ReadonlyMap<string, BundleFile>

/** Returns an empty map if there is no bundle. */
function indexFiles(bundle: HostConfigBundle | undefined): FileIndex {
  const files = new Map<string, BundleFile>()
  for (const part of bundle?.parts ?? [])
    for (const file of part.files) files.set(file.path, { file, service: part.service, part: part.id })
  return files
}

/**
 * Caches the file index of large bundles, meaning those with more than `maxUncachedFiles` files. This is safe because
 * bundles are immutable. Caching thousands of small bundles would cost too much memory for the time it saves.
 */
const indexCache = new WeakMap<HostConfigBundle, FileIndex>()
const maxUncachedFiles = 64

export function findFileInHostBundle(bundle: HostConfigBundle | undefined, path: string): BundleFile | undefined {
  if (bundle === undefined) return undefined
  const files = indexCache.get(bundle) ?? indexFiles(bundle)
  if (files.size > maxUncachedFiles) indexCache.set(bundle, files)
  return files.get(path)
}

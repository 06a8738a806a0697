/** Compares two renderings file by file. */
import { compareCodeUnits } from './canonical.ts'
import type { FileChange } from './file-change.ts'
import { nodeIndependentPath } from './guest-config.ts'
import { bundleFilesByPath, type BundleFile } from './file-index.ts'
import type { Bundle, Rendering } from './rendering.ts'

/**
 * Lists the changes from `before` to `after`, sorted by host and path. Files are identified by path. A file that moves
 * to another part counts as "changed" and belongs to the new part, even if its bytes are the same, because the new
 * part's units now depend on it.
 */
export function compareRenderings(
  before: Pick<Rendering, 'hosts'>,
  after: Pick<Rendering, 'hosts'>,
): readonly FileChange[] {
  const hosts = [...new Set([...Object.keys(before.hosts), ...Object.keys(after.hosts)])].toSorted(compareCodeUnits)
  const services = new Set(Object.values(after.hosts).flatMap((bundle) => Object.keys(bundle.services)))
  const changes = hosts.flatMap((host) =>
    compareBundles(host, findBundle(before.hosts, host), findBundle(after.hosts, host), services),
  )
  return changes.some(isGuestConfigRemoval) ? dropMigratedGuests(changes, after) : changes
}

function isGuestConfigRemoval({ path, kind }: FileChange): boolean {
  return kind === 'removed' && nodeIndependentPath(path) !== path
}

/** A guest configuration that moves to another host does not count as removed. */
function dropMigratedGuests(
  changes: readonly FileChange[],
  { hosts }: Pick<Rendering, 'hosts'>,
): readonly FileChange[] {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const guestConfigs = new Set(
    files.flatMap(({ path }) => (nodeIndependentPath(path) === path ? [] : [nodeIndependentPath(path)])),
  )
  return changes.filter(
    (change) => !isGuestConfigRemoval(change) || !guestConfigs.has(nodeIndependentPath(change.path)),
  )
}

function compareBundles(
  host: string,
  before: Bundle | undefined,
  after: Bundle | undefined,
  services: ReadonlySet<string>,
): FileChange[] {
  const next = bundleFilesByPath(after)
  const old = followMigrations(bundleFilesByPath(before), next)
  const paths = [...new Set([...old.keys(), ...next.keys()])].toSorted(compareCodeUnits)
  return paths.flatMap((path) => {
    const [was, is] = [old.get(path), next.get(path)]
    const change = compareFile(host, path, was, is)
    if (change === null) return []
    return was !== undefined && is === undefined && staysOnHost(was, after, services)
      ? [{ ...change, stays: true }]
      : [change]
  })
}

/** Re-keys the old files so that the configuration of a migrated guest is found under its new path. */
function followMigrations(
  old: ReadonlyMap<string, BundleFile>,
  next: ReadonlyMap<string, BundleFile>,
): ReadonlyMap<string, BundleFile> {
  const moved = [...next.keys()].flatMap((path) => {
    const id = path.startsWith('/etc/pve/nodes/') && !old.has(path) ? nodeIndependentPath(path) : path
    return id === path ? [] : [[id, path] as const]
  })
  if (moved.length === 0) return old
  const newPaths = new Map(moved)
  return new Map([...old].map(([path, placed]) => [newPaths.get(nodeIndependentPath(path)) ?? path, placed]))
}

/**
 * Whether a file that is no longer rendered remains on its host. `services` are the lab's services after the change.
 */
function staysOnHost(
  { file, part, service }: BundleFile,
  after: Bundle | undefined,
  services: ReadonlySet<string>,
): boolean {
  if (file.own?.by === 'keys' && file.own.goes !== undefined) return true
  // If the part still exists, only one of its items was removed, such as a key or an address.
  if (file.stays === undefined || after?.parts.some(({ id }) => id === part) === true) return false
  return file.stays === true || after === undefined || after.leaves === true || !services.has(service)
}

function compareFile(
  host: string,
  path: string,
  old: BundleFile | undefined,
  next: BundleFile | undefined,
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
 * Detects a new key that was generated on its host. Only manifests record its public half, so the file's text does not
 * change.
 */
function hasChangedKey(old: BundleFile | undefined, next: BundleFile | undefined): boolean {
  const [was = {}, is = {}] = [old?.file.secrets, next?.file.secrets]
  return Object.keys(is).some((id) => was[id] !== is[id])
}

function findBundle(hosts: Rendering['hosts'], host: string): Bundle | undefined {
  return Object.hasOwn(hosts, host) ? hosts[host] : undefined
}

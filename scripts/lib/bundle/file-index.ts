/** Indexes a bundle's files by path for fast repeated lookups. */
import type { HostConfigBundle, ManagedFileMetadata } from './rendering.ts'

export interface HostBundleFileEntry {
  readonly file: ManagedFileMetadata
  readonly service: string
  readonly part: string
}

/** Returns an empty map if there is no bundle. */
export function indexHostBundleFilesByPath(
  bundle: HostConfigBundle | undefined,
): ReadonlyMap<string, HostBundleFileEntry> {
  const files = new Map<string, HostBundleFileEntry>()
  for (const part of bundle?.parts ?? []) {
    for (const file of part.files) files.set(file.path, { file, service: part.service, part: part.id })
  }
  return files
}

/**
 * Caches the file index of large bundles, meaning those with more than `maxUncachedFiles` files. This is safe because
 * bundles are immutable. Caching thousands of small bundles would cost too much memory for the time it saves.
 */
const indexCache = new WeakMap<HostConfigBundle, ReadonlyMap<string, HostBundleFileEntry>>()
const maxUncachedFiles = 64

export function findFileInHostBundle(
  bundle: HostConfigBundle | undefined,
  path: string,
): HostBundleFileEntry | undefined {
  if (bundle === undefined) return undefined
  const files = indexCache.get(bundle) ?? indexHostBundleFilesByPath(bundle)
  if (files.size > maxUncachedFiles) indexCache.set(bundle, files)
  return files.get(path)
}

/** Indexes a bundle's files by path for fast repeated lookups. */
import type { Bundle, FileManifest } from './rendering.ts'

export interface BundleFile {
  readonly file: FileManifest
  readonly service: string
  readonly part: string
}

/** Returns an empty map if there is no bundle. */
export function bundleFilesByPath(bundle: Bundle | undefined): ReadonlyMap<string, BundleFile> {
  const files = new Map<string, BundleFile>()
  for (const part of bundle?.parts ?? []) {
    for (const file of part.files) files.set(file.path, { file, service: part.service, part: part.id })
  }
  return files
}

/**
 * Caches the index of bundles, which are immutable, with more than `maxUncachedFiles` files. Caching thousands of small
 * bundles would cost too much memory for the time it saves.
 */
const indexCache = new WeakMap<Bundle, ReadonlyMap<string, BundleFile>>()
const maxUncachedFiles = 64

export function findBundleFile(bundle: Bundle | undefined, path: string): BundleFile | undefined {
  if (bundle === undefined) return undefined
  const files = indexCache.get(bundle) ?? bundleFilesByPath(bundle)
  if (files.size > maxUncachedFiles) indexCache.set(bundle, files)
  return files.get(path)
}

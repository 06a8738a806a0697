/** Caches the listings of frequently polled folders, and reads a folder again only if it has changed. */
import { readdirSync, statSync } from 'node:fs'

/**
 * File timestamps are coarse, so a change within the same tick leaves a folder's mtime as it was. Only folders older
 * than this, which is more than one tick, are cached.
 */
const settledMs = 50

/** The returned function skips dot files, which are still being written. It returns no names for a missing folder. */
export function createCachedReaddir(): (folder: string) => readonly string[] {
  const cache = new Map<string, { readonly state: string; readonly names: readonly string[] }>()
  return (folder) => {
    const stat = statSync(folder, { throwIfNoEntry: false })
    if (stat === undefined) return []
    const state = `${stat.ino}:${stat.mtimeMs}`
    const last = cache.get(folder)
    if (last?.state === state) return last.names
    const names = readdirSync(folder).filter((name) => !name.startsWith('.'))
    if (Date.now() - stat.mtimeMs > settledMs) cache.set(folder, { state, names })
    else cache.delete(folder)
    return names
  }
}

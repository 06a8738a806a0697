/** Caches the listings of frequently polled folders, and reads a folder again only if it has changed. */
import { readdirSync, statSync } from 'node:fs'

/**
 * A folder is cached only if its mtime is older than this, which is more than one timestamp tick. File timestamps are
 * coarse, so a second change within the same tick would not change the mtime.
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

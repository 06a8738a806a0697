/** The entries of `directories`, in custom.yaml and in apps.yaml. */
import { compareStrings, omitUndefined } from './collections.ts'
import { normalizeOwner } from './model/owner.ts'
import type { ManagedFolder } from './model/part.ts'

type DirectoryEntry = string | { readonly path: string; readonly owner?: string | number; readonly mode?: string }

interface ResolvedDirectories {
  /** The plain paths, which must exist already. */
  readonly directories: readonly string[]
  /** Parents first. */
  readonly folders: readonly ManagedFolder[]
}

/** A relative path starts at `start`. A ".." stays, so that `check` refuses it. */
export function resolveDirectories(entries: readonly DirectoryEntry[] = [], start = ''): ResolvedDirectories {
  const toAbsolute = (path: string) => {
    const names = (path.startsWith('/') ? path : `${start}/${path}`).split('/')
    return `/${names.filter((name) => name !== '' && name !== '.').join('/')}`
  }

  const directories: string[] = []
  const folders: ManagedFolder[] = []
  for (const entry of entries) {
    if (typeof entry === 'string') directories.push(toAbsolute(entry))
    else {
      const owner = entry.owner === undefined ? undefined : normalizeOwner(entry.owner)
      folders.push(omitUndefined({ path: toAbsolute(entry.path), owner, mode: entry.mode }))
    }
  }
  return { directories, folders: folders.toSorted((a, b) => compareStrings(a.path, b.path)) }
}

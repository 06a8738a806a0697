/** Confines client paths to a host's own folders, even through symbolic links. */
import { lstat, realpath } from 'node:fs/promises'
import { basename, dirname, join, resolve, sep } from 'node:path'

/**
 * Resolves a client's path to a real path. Relative paths start at the first of `folders`, which must be real paths.
 * `follow` decides whether a symbolic link in the last component is followed, and is false for exclusive creation.
 * Throws EACCES for a path outside `folders`, and ENOENT if the parent is missing.
 */
export async function confinePath(path: string, folders: readonly string[], follow: boolean): Promise<string> {
  const wanted = resolve(folders[0] ?? '/', path)
  if (folders.includes(wanted)) return wanted
  const real =
    (follow ? await realpathIfExists(wanted) : null) ??
    join(await confinedRealpath(dirname(wanted), folders), basename(wanted))
  if (!isInside(real, folders)) throw outsideError(path)
  return real
}

async function confinedRealpath(folder: string, folders: readonly string[]): Promise<string> {
  // Check that the folder is allowed first, so that ENOENT does not reveal which folders exist outside the host's own.
  if (!isInside(folder, folders)) throw outsideError(folder)
  return realpath(folder)
}

async function realpathIfExists(path: string): Promise<string | null> {
  try {
    return await realpath(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    // Reject a dangling link, because creating the file would follow it.
    const isLink = await lstat(path).then(
      (entry) => entry.isSymbolicLink(),
      () => false,
    )
    if (isLink) throw outsideError(path)
    return null
  }
}

function isInside(path: string, folders: readonly string[]): boolean {
  return folders.some((folder) => path === folder || path.startsWith(folder + sep))
}

function outsideError(path: string): Error {
  return Object.assign(new Error(`${path} is outside of the host's folder`), { code: 'EACCES' })
}

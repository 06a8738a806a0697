/**
 * Changes a machine's files from outside. Symbolic links are never followed out of the root, because a link in an image
 * may point to a file on this machine.
 */
import { chmod, mkdir, readdir, realpath, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { failed } from '../../failure.ts'
import type { MachineFile } from './initial-files.ts'

/**
 * Overwrites existing files. Throws a FailureError (exit 4) if a parent directory resolves to a path outside `root`.
 */
export async function writeFilesIntoMachineRootfs(root: string, files: readonly MachineFile[]): Promise<void> {
  for (const { path, content, mode } of files) {
    const target = join(await ensureDirectoryInside(root, dirname(path)), basename(path))
    await rm(target, { force: true })
    await writeFile(target, content)
    await chmod(target, mode)
  }
}

/**
 * A name that ends in * matches by prefix. Throws a FailureError (exit 4) if a parent directory resolves to a path
 * outside `root`.
 */
export async function removePathsFromMachineRootfs(root: string, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const directory = await ensureDirectoryInside(root, dirname(path))
    const name = basename(path)
    const matches = (entry: string) => (name.endsWith('*') ? entry.startsWith(name.slice(0, -1)) : entry === name)
    for (const entry of (await readdir(directory)).filter(matches))
      await rm(join(directory, entry), { recursive: true })
  }
}

/** Creates the directory if it is missing, and returns its real path. */
async function ensureDirectoryInside(root: string, path: string): Promise<string> {
  const realRoot = await realpath(root)
  let directory = realRoot
  for (const name of path.split('/').filter((segment) => segment !== '')) {
    await mkdir(join(directory, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error
    })
    directory = await realpath(join(directory, name)).catch(() => '')
    if (!directory.startsWith(`${realRoot}/`))
      throw failed('unsafe-path', 'rehearse', {
        what: `${path} passes through a symbolic link that points outside the image`,
        now: 'no real host was touched',
        next: 'replace the link in the image with a directory or a relative link',
      })
  }
  return directory
}

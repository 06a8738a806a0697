/** Changes a machine's files from outside. A symbolic link in an image may point to a file of this machine, so none is followed out of the root. */
import { chmod, mkdir, readdir, realpath, rm, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { FailureError } from '../../failure.ts'
import type { BareFile } from './as-installed.ts'

/** Replaces what is at their paths. Throws a FailureError (exit 4) if a directory on the way leads out of `root`. */
export async function writeFiles(root: string, files: readonly BareFile[]): Promise<void> {
  for (const { path, content, mode } of files) {
    const target = join(await directoryIn(root, dirname(path)), basename(path))
    await rm(target, { force: true })
    await writeFile(target, content)
    await chmod(target, mode)
  }
}

/** A name that ends in * is a prefix. Throws like `writeFiles`. */
export async function removePaths(root: string, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const directory = await directoryIn(root, dirname(path))
    const name = basename(path)
    const matches = (entry: string) => (name.endsWith('*') ? entry.startsWith(name.slice(0, -1)) : entry === name)
    for (const entry of (await readdir(directory)).filter(matches))
      await rm(join(directory, entry), { recursive: true })
  }
}

/** Creates it if it is missing, and returns its real path. */
async function directoryIn(root: string, path: string): Promise<string> {
  const top = await realpath(root)
  let directory = top
  for (const name of path.split('/').filter((each) => each !== '')) {
    await mkdir(join(directory, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error
    })
    directory = await realpath(join(directory, name)).catch(() => '')
    if (!directory.startsWith(`${top}/`)) throw leadsOutside(path)
  }
  return directory
}

function leadsOutside(path: string): FailureError {
  const what = `${path} is behind a symbolic link that leads out of the image`
  const next = 'replace the link in the image by a directory or a relative link'
  return new FailureError({ code: 'unsafe-path', what, where: 'rehearse', now: 'no real host was touched', next }, 4)
}

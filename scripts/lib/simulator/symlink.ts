import { mkdirSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** Creates the symbolic link `path` to `target` inside a simulated host's folder, unless `path` already exists. */
export function ensureSymlink(folder: string, path: string, target: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true })
  try {
    symlinkSync(target, join(folder, path))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}

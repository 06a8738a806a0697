/** Accesses the folder of a simulated host, whose programs can move or delete a file at any time. */
import { existsSync, readFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/**
 * The folder, relative to a host's root, where the simulated programs keep their state. It survives reboots, except for
 * the volatile parts that host.ts clears.
 */
export const simStateFolder = 'run/sim'

/** The real location of a path from the lab. As on a real host, ".." does not lead above the root. */
export function resolveHostPath(folder: string, path: string): string {
  return join(folder, join('/', path))
}

/** Returns null on ENOENT or EACCES. Only root can write to a pmxcfs tree that has no quorum. */
export function ignoreRaces<T>(operation: () => T): T | null {
  try {
    return operation()
  } catch (error) {
    if (['ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return null
    throw error
  }
}

/** Checks first, because most polled files are missing, and an exception is slow. */
export function readIfExists(file: string): string | null {
  return existsSync(file) ? ignoreRaces(() => readFileSync(file, 'utf8')) : null
}

/** Creates the symbolic link `path` to `target` inside a simulated host's folder, unless `path` already exists. */
export function ensureSymlink(folder: string, path: string, target: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true })
  try {
    symlinkSync(target, join(folder, path))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
  }
}

/** Skips empty lines. A missing file has no lines. */
export function readFileLines(file: string): readonly string[] {
  return (readIfExists(file) ?? '').split('\n').filter(Boolean)
}

export function writeFileLines(file: string, lines: readonly string[]): void {
  writeFileSync(file, lines.map((line) => `${line}\n`).join(''))
}

export function writeWithFolders(file: string, content: string | Uint8Array): void {
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, content)
}

/** File access that tolerates the programs of simulated hosts, which can move or delete a file at any time. */
import { existsSync, readFileSync } from 'node:fs'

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

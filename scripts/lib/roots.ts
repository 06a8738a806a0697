/** Locates the root folder of the quorate package and of the lab's repository. */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

/** The folder with quorate's own package.json. It contains the host script, the schema and the launcher. */
export const quoratePackageRoot = findAncestor(dirname(fileURLToPath(import.meta.url)), isQuoratePackage)

/**
 * Returns the absolute path of the nearest folder above the lab that has a .git or a package.json. Falls back to the
 * lab's parent folder.
 */
export function findRepoRoot(labFolder: string): string {
  const lab = resolve(labFolder)
  const isRepository = (folder: string) => existsSync(join(folder, '.git')) || existsSync(join(folder, 'package.json'))
  return findAncestor(dirname(lab), isRepository, dirname(lab))
}

function isQuoratePackage(folder: string): boolean {
  const file = join(folder, 'package.json')
  return existsSync(file) && (JSON.parse(readFileSync(file, 'utf8')) as { name?: unknown }).name === 'quorate'
}

function findAncestor(from: string, matches: (folder: string) => boolean, fallback?: string): string {
  for (let folder = from; ; folder = dirname(folder)) {
    if (matches(folder)) return folder
    if (folder !== dirname(folder)) continue
    if (fallback !== undefined) return fallback
    throw new Error(
      `quorate's package.json is not in any folder above ${from}, so the installation is damaged; reinstall quorate`,
    )
  }
}

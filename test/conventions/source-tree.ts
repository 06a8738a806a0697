/** Reads the repository's own files for the tests that check project conventions. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const repositoryRoot = fileURLToPath(new URL('../..', import.meta.url))

const ignoredNames = new Set(['.git', 'dist', 'node_modules', 'out', 'quorate-demo', 'quorate-site'])

/** `path` is relative to the repository, with "/" as the separator. */
export interface SourceFile {
  readonly path: string
  readonly text: string
}

/** Reads all files below a folder of the repository, sorted by path. */
export function readSourceTree(folder: string, pattern = /./): readonly SourceFile[] {
  return listPaths(folder)
    .filter((path) => pattern.test(path))
    .map((path) => ({ path, text: readFileSync(join(repositoryRoot, path), 'utf8') }))
}

function listPaths(folder: string): readonly string[] {
  return readdirSync(join(repositoryRoot, folder), { withFileTypes: true })
    .filter((entry) => !ignoredNames.has(entry.name) && !entry.name.endsWith('.tgz'))
    .flatMap((entry) => {
      const path = folder === '.' ? entry.name : `${folder}/${entry.name}`
      return entry.isDirectory() ? listPaths(path) : [path]
    })
    .toSorted()
}

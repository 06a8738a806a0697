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

/**
 * Reads the files below a folder of the repository, sorted by path. Throws if none matches, because a check of no files
 * would always pass.
 */
export function readSourceTree(folder: string, pattern = /./): readonly SourceFile[] {
  const paths = listPaths(folder).filter((path) => pattern.test(path))
  if (paths.length === 0) throw new Error(`no file below ${folder}/ matches ${pattern}`)
  return paths.map((path) => ({ path, text: readFileSync(join(repositoryRoot, path), 'utf8') }))
}

let scripts: readonly SourceFile[] | undefined

/** The path of the file below scripts/ that declares an export. Throws unless there is exactly one. */
export function findExportingFile(name: string): string {
  scripts ??= readSourceTree('scripts', /\.ts$/)
  const declaration = new RegExp(`^export (?:async )?(?:function|const|class) ${name}\\b`, 'm')
  const [file, ...others] = scripts.filter(({ text }) => declaration.test(text))
  if (file === undefined || others.length > 0) throw new Error(`exactly one file below scripts/ must export ${name}`)
  return file.path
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

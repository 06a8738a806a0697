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
export function readSourceTree(folder: string, pattern = /./, root = repositoryRoot): readonly SourceFile[] {
  const paths = listPaths(root, folder).filter((path) => pattern.test(path))
  if (paths.length === 0) throw new Error(`no file below ${folder}/ matches ${pattern}`)
  return paths.map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }))
}

const modulesByRoot = new Map<string, readonly SourceFile[]>()

/** The path of the file below scripts/ or test/ that declares an export. Throws unless there is exactly one. */
export function findExportingFile(name: string, root = repositoryRoot): string {
  const modules =
    modulesByRoot.get(root) ?? ['scripts', 'test'].flatMap((folder) => readSourceTree(folder, /\.[jt]s$/, root))
  modulesByRoot.set(root, modules)
  const declaration = new RegExp(`^export (?:async )?(?:function|const|class) ${name}\\b`, 'm')
  const files = modules.filter(({ text }) => declaration.test(text))
  if (files[0] === undefined || files.length > 1)
    throw new Error(`one file of ${root} must export ${name}, but ${files.length} do`)
  return files[0].path
}

function listPaths(root: string, folder: string): readonly string[] {
  return readdirSync(join(root, folder), { withFileTypes: true })
    .filter((entry) => !ignoredNames.has(entry.name) && !entry.name.endsWith('.tgz'))
    .flatMap((entry) => {
      const path = folder === '.' ? entry.name : `${folder}/${entry.name}`
      return entry.isDirectory() ? listPaths(root, path) : [path]
    })
    .toSorted()
}

/** Finds files that import each other, directly or through other files. */
import { posix } from 'node:path'
import { parseImports } from './import-rules.ts'
import type { SourceFile } from './source-tree.ts'

/**
 * Returns cycles as "a.ts → b.ts → a.ts", at least one for each set of files that depend on each other. Imports of types
 * and re-exports count. Dynamic imports do not, because the command list loads each command with one.
 */
export function findImportCycles(files: readonly SourceFile[]): readonly string[] {
  const imports = new Map(files.map((file) => [file.path, listStaticImports(file)]))
  const visited = new Set<string>()
  const visit = (path: string, importers: readonly string[]): readonly string[] => {
    if (importers.includes(path)) return [[...importers.slice(importers.indexOf(path)), path].join(' → ')]
    if (visited.has(path)) return []
    visited.add(path)
    return (imports.get(path) ?? []).flatMap((target) => visit(target, [...importers, path]))
  }
  return files.flatMap(({ path }) => visit(path, []))
}

function listStaticImports({ path, text }: SourceFile): readonly string[] {
  const targets = parseImports(text).filter(({ target, isDynamic }) => target.startsWith('.') && !isDynamic)
  return [...new Set(targets.map(({ target }) => posix.join(posix.dirname(path), target)))]
}

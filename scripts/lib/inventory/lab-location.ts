import { existsSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import type { LabFolderAndSchemaPaths } from './inventory.ts'

/**
 * Locates a lab and its schema, given absolute paths. Uses the repository's own lab.schema.json if there is one, and
 * otherwise that of the installed package.
 */
export function resolveLabFolderAndSchemaPaths(labFolder: string, repoRoot: string): LabFolderAndSchemaPaths {
  const localSchema = join(repoRoot, 'lab.schema.json')
  const schema = existsSync(localSchema) ? localSchema : join(repoRoot, 'node_modules/quorate/lab.schema.json')
  const relativePosix = (from: string, to: string) => relative(from, to).split(sep).join('/')
  return { labPath: relativePosix(repoRoot, labFolder), schema: relativePosix(labFolder, schema) }
}

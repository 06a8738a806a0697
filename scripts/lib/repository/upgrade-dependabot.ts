/** Reads what a repository has for Dependabot to update, and decides what `upgrade` does with its settings. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join, posix, sep } from 'node:path'
import { asMap } from '../../../renderers/shared/collections.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import {
  dependabotPath,
  formatDependabotSettings,
  listComposeFolders,
  readUneditedAppFolders,
  suggestActionsEntry,
  suggestComposeEntry,
  toAppFolder,
  type SuggestedEdit,
} from './dependabot-settings.ts'
import { bundledGitHubWorkflowPaths } from './repository-files.ts'

interface DependabotUpgrade {
  /** Absent if the file stays as it is. */
  readonly text?: string
  readonly suggestedEdits: readonly SuggestedEdit[]
}

interface UpgradedLab {
  /** Relative to the repository. */
  readonly path: string
  /** Relative to the lab's folder. */
  readonly sourcePaths: readonly string[]
  readonly usesBundledWorkflows: boolean
}

/** Writes nothing. A file that the user has deleted is not restored. */
export function planDependabotUpgrade(repoRoot: string, lab: UpgradedLab): DependabotUpgrade {
  const file = [dependabotPath, '.github/dependabot.yaml'].find((path) => existsSync(join(repoRoot, path)))
  if (file === undefined) return { suggestedEdits: [] }

  const there = readFileSync(join(repoRoot, file), 'utf8')
  const bundled = bundledGitHubWorkflowPaths.filter((path) => path.startsWith('.github/workflows/'))
  const generatedWorkflows = lab.usesBundledWorkflows ? bundled : []
  const actions = { generatedWorkflows, hasOwnActions: hasOwnActions(repoRoot, generatedWorkflows) }
  // Two bots would each open a pull request for the same image.
  const composeFolders = usesRenovate(repoRoot) ? [] : listComposeFolders(lab.sourcePaths)
  const appFolder = toAppFolder(lab.path)

  const listed = file === dependabotPath ? readUneditedAppFolders(there, bundled) : null
  if (listed === null) {
    const inRepository = composeFolders.map((folder) => posix.join(lab.path, folder))
    const edits = [suggestComposeEntry(there, appFolder, inRepository), suggestActionsEntry(there, actions)]
    return { suggestedEdits: edits.flatMap((edit) => (edit === null ? [] : { file, ...edit })) }
  }

  const ofOtherLabs = listed.filter((folder) => folder !== appFolder && existsSync(join(repoRoot, folder)))
  const appFolders = composeFolders.length > 0 ? [...ofOtherLabs, appFolder] : ofOtherLabs
  const lineEnd = there.includes('\r\n') ? '\r\n' : '\n'
  const text = formatDependabotSettings({ ...actions, appFolders }).replaceAll('\n', lineEnd)
  return { ...(text !== there && { text }), suggestedEdits: [] }
}

function hasOwnActions(repoRoot: string, generatedWorkflows: readonly string[]): boolean {
  return globSync('.github/workflows/*.{yml,yaml}', { cwd: repoRoot })
    .filter((path) => !generatedWorkflows.includes(path.replaceAll(sep, '/')))
    .some((path) => /^[^#\n]*\buses:\s*\S+@/m.test(readFileSync(join(repoRoot, path), 'utf8')))
}

function usesRenovate(repoRoot: string): boolean {
  const patterns = ['{,.github/,.gitlab/}renovate.{json,json5,jsonc}', '.renovaterc{,.json,.json5,.jsonc}']
  if (globSync(patterns, { cwd: repoRoot }).length > 0) return true

  const packageFile = join(repoRoot, 'package.json')
  return existsSync(packageFile) && 'renovate' in asMap(parseYaml(readFileSync(packageFile, 'utf8')).value)
}
